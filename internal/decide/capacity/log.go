package capacity

import (
	"encoding/json"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// LogAnnotation on a Node has its Log. It is absent until the node's first outage.
	LogAnnotation = "fettle.dev/outages"
	// MaxLog limits the size of the annotation, in bytes.
	MaxLog = 2 << 10
	// MaxAge is how long an outage is kept after its end.
	MaxAge = maintenance.MaxAge
)

// Log lists the outages of one Node. Its times are Unix seconds by the controller's clock. Later releases must be able to read it.
type Log struct {
	// Entries do not overlap, and are sorted from oldest to newest.
	Entries []Entry `json:"entries"`
	// LostUntil is the time before which entries were dropped to meet MaxLog, or could not be read.
	LostUntil int64 `json:"lostUntil,omitempty"`
	// GPUs is the node's number of GPUs, for a leader that has never seen the node in service.
	GPUs int `json:"gpus,omitempty"`
}

// Entry is a time in which a node was out of service for one reason.
type Entry struct {
	From int64 `json:"from"`
	// To is 0 while the outage lasts.
	To int64 `json:"to,omitempty"`
	Why
	// Work names the NodeWright and its version, for RolloutFailed.
	Work string `json:"work,omitempty"`
}

// maxWork limits the length of Entry.Work, so that one name cannot push many entries out of the log.
const maxWork = 80

// FailedWork returns the value for Entry.Work, given the NodeWrights of a node.
func FailedWork(all []nodemeta.NodeWright) string {
	for i := range all {
		if w := &all[i]; w.Status == nodewrightv1alpha1.StatusErroring {
			return text.Truncate(text.Join(" ", w.Name, w.Version), maxWork)
		}
	}
	return ""
}

// ReadLog returns the log of a node. A malformed one has lost all entries until now.
func ReadLog(node *corev1.Node, now time.Time) Log {
	value := node.Annotations[LogAnnotation]
	if value == "" {
		return Log{}
	}
	var l Log
	if len(value) > MaxLog || json.Unmarshal([]byte(value), &l) != nil || !l.isValid() {
		return Log{LostUntil: now.Unix()}
	}
	return l
}

func (l Log) isValid() bool {
	end := int64(1)
	for i, e := range l.Entries {
		isOpen := e.To == 0 && i == len(l.Entries)-1
		inOrder := e.From >= end && (isOpen || e.To >= e.From)
		if !inOrder || !slices.Contains(Causes, e.Cause) || !validReason.MatchString(e.Reason) {
			return false
		}
		end = e.To
	}
	return true
}

// Current returns the reason of the outage that has not ended, if any.
func (l Log) Current() Why {
	if n := len(l.Entries); n > 0 && l.Entries[n-1].To == 0 {
		return l.Entries[n-1].Why
	}
	return Why{}
}

// previous returns the reason of the current outage, or of one that has ended in this second.
func (l Log) previous(now time.Time) Why {
	if n := len(l.Entries); n > 0 && l.Entries[n-1].To == now.Unix() {
		return l.Entries[n-1].Why
	}
	return l.Current()
}

// Record returns the annotation for a node's present state, or "" if it needs no change. A startup is not recorded, because that
// would add writes for every new node. failedWork is the result of FailedWork.
func (l Log) Record(why Why, failedWork string, gpus int, now time.Time) string {
	if why == l.Current() || why.Cause == Startup {
		return ""
	}
	l.GPUs = gpus
	l.Entries = slices.DeleteFunc(l.entriesWith(why, now.Unix()), func(e Entry) bool { return e.To != 0 && e.To < now.Add(-MaxAge).Unix() })
	if why == RolloutFailed {
		l.Entries[len(l.Entries)-1].Work = failedWork
	}
	for {
		encoded, _ := json.Marshal(l) // it has only strings and numbers
		if len(encoded) <= MaxLog {
			return string(encoded)
		}
		l.LostUntil = l.Entries[0].To
		l.Entries = l.Entries[1:]
	}
}

// entriesWith returns a copy of the entries in which the current outage has ended, and the next one, if any, has begun.
func (l Log) entriesWith(why Why, at int64) []Entry {
	entries := slices.Clone(l.Entries)
	isOut := why != Why{}
	if len(entries) > 0 {
		last := &entries[len(entries)-1]
		at = max(at, last.From, last.To) // the clock of an earlier leader can be ahead
		provisional := last.From == at || last.Why == unknownMaintenance || last.Why == agentSilent && why == NotReady
		switch {
		case last.To != 0:
		case isOut && provisional:
			*last = Entry{From: last.From, Why: why}
			return entries
		default:
			last.To = at
		}
	}
	if isOut {
		entries = append(entries, Entry{From: at, Why: why})
	}
	return entries
}
