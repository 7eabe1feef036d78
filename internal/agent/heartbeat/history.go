package heartbeat

import (
	"path/filepath"
	"slices"

	"github.com/fettle-dev/fettle/internal/statefile"
)

// historyFormat is the version of the on-disk format of holderHistory.
const historyFormat = 1

// maxAttempted limits the history of an agent that crashes at every start.
const maxAttempted = 8

// holderHistory lets the agent recognize its own Lease after a crash. An identity is added to Attempted before it is
// first sent to the API server, and becomes Confirmed after the write succeeded. Whichever identity the Lease has when
// the process dies, the next process finds it here.
type holderHistory struct {
	// Node is the node name that the identities belong to. After a host is renamed they do not apply, because the new
	// name's Lease has a different holder. A stored file may lack it.
	Node      string   `json:"node,omitempty"`
	Confirmed string   `json:"confirmed,omitempty"`
	Attempted []string `json:"attempted,omitempty"`
}

func (m holderHistory) predecessors() []string {
	if m.Confirmed == "" {
		return m.Attempted
	}
	return append([]string{m.Confirmed}, m.Attempted...)
}

func (m holderHistory) withAttempt(holder string) holderHistory {
	attempted := append(slices.Clone(m.Attempted), holder)
	if over := len(attempted) - maxAttempted; over > 0 {
		attempted = attempted[over:]
	}
	return holderHistory{Node: m.Node, Confirmed: m.Confirmed, Attempted: attempted}
}

func historyPath(stateDir string) string { return filepath.Join(stateDir, "lease-holder.json") }

// loadHistory reads the identities that were saved for the given node name.
func loadHistory(stateDir, node string) (holderHistory, error) {
	m := holderHistory{}
	err := statefile.Read(historyPath(stateDir), historyFormat, &m)
	if statefile.IsNotExist(err) {
		err = nil
	}
	if err != nil || m.Node != "" && m.Node != node {
		m = holderHistory{}
	}
	m.Node = node
	return m, err
}

// Predecessors returns the identities under which earlier agents on this host may hold the Lease of a node.
func Predecessors(stateDir, node string) ([]string, error) {
	m, err := loadHistory(stateDir, node)
	return m.predecessors(), err
}

func saveHistory(stateDir string, m holderHistory) error {
	return statefile.Write(historyPath(stateDir), historyFormat, m)
}
