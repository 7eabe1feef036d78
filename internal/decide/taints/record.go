package taints

import (
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// RecordAnnotation is the Node annotation that holds the ownership record. It is absent while no taint is owned.
const RecordAnnotation = "fettle.dev/taints"

// MaxRecord is the maximum size of the ownership record, in bytes. Kubernetes allows 256 KiB for all annotations of an
// object. It rejects every write that leaves a node above that size, even one that removes taints.
const MaxRecord = 160 << 10

// MaxNewNodeRecord is the maximum size of the record that a node is created with, in bytes. The admission check
// compares every entry with every taint, and a node that exceeds its cost limit could not join.
const MaxNewNodeRecord = 8 << 10

// Record maps each owned taint of a node to the rules that own it.
type Record map[ID][]types.UID

type recordEntry struct {
	Key    string             `json:"key"`
	Effect corev1.TaintEffect `json:"effect"`
	Rules  []types.UID        `json:"rules"`
}

// ReadRecord parses a node's ownership record. A malformed record is treated as empty: taints that are still required
// are adopted again, and the others stay because their owner is unknown. Entries for taints that no rule could own are
// ignored, because the controller cannot have written them.
//
// All other entries are trusted, even those of unknown rules. If a rule was deleted or its taints were edited while the
// controller was down, only the record identifies the old taints, so entries cannot be validated against the rules. The
// policy noderecords.fettle.dev in deploy/controller prevents other clients from writing entries.
func ReadRecord(node *corev1.Node) Record {
	var entries []recordEntry
	if json.Unmarshal([]byte(node.Annotations[RecordAnnotation]), &entries) != nil {
		return Record{}
	}
	record := make(Record, len(entries))
	for _, e := range entries {
		id := ID{Key: e.Key, Effect: e.Effect}
		if !ownable(id) {
			continue
		}
		record[id] = append(record[id], e.Rules...)
	}
	return record
}

// ownable reports whether a rule could list the taint: its key must have a prefix that Kubernetes does not reserve. The
// rule's CRD validates the same.
func ownable(id ID) bool {
	prefix, _, prefixed := strings.Cut(id.Key, "/")
	switch prefix {
	case "node.kubernetes.io", "node-role.kubernetes.io", "node.cloudprovider.kubernetes.io":
		return false
	}
	return prefixed
}

// HasOwner reports whether the rule owns any taint in the record.
func (r Record) HasOwner(uid types.UID) bool {
	for _, uids := range r {
		if slices.Contains(uids, uid) {
			return true
		}
	}
	return false
}

// encode returns the annotation value, or "" for an empty record. Equal records have the same encoding.
func (r Record) encode() string {
	if len(r) == 0 {
		return ""
	}
	entries := make([]recordEntry, 0, len(r))
	for id, uids := range r {
		uids = slices.Clone(uids)
		slices.Sort(uids)
		entries = append(entries, recordEntry{Key: id.Key, Effect: id.Effect, Rules: slices.Compact(uids)})
	}
	slices.SortFunc(entries, func(a, b recordEntry) int {
		return compareIDs(ID{a.Key, a.Effect}, ID{b.Key, b.Effect})
	})
	encoded, err := json.Marshal(entries)
	if err != nil { // unreachable: the value has only strings
		panic(err)
	}
	return string(encoded)
}

// entrySize returns the size in bytes of a record entry with the given number of rules.
func entrySize(id ID, rules int) int {
	const around, uid = len(`{"key":"","effect":"","rules":[]},`), len(`"00000000-0000-0000-0000-000000000000",`)
	return around + len(id.Key) + len(id.Effect) + rules*uid
}

// EvaluatedByAnnotation is the Node annotation that lists the UIDs of the rules that have evaluated the node. It
// includes only rules that treat new nodes differently: those with a limit or for.adding. It is written after the
// first evaluation and causes no further writes.
const EvaluatedByAnnotation = "fettle.dev/judged"

// readEvaluatedBy parses EvaluatedByAnnotation. A malformed value is treated as empty, so the node is new to every
// rule.
func readEvaluatedBy(node *corev1.Node) []types.UID {
	var uids []types.UID
	if value := node.Annotations[EvaluatedByAnnotation]; value == "" || json.Unmarshal([]byte(value), &uids) != nil {
		return nil
	}
	return uids
}

// encodeEvaluatedBy returns the annotation value, or "" for an empty set. Equal sets have the same encoding.
func encodeEvaluatedBy(uids []types.UID) string {
	if len(uids) == 0 {
		return ""
	}
	uids = slices.Clone(uids)
	slices.Sort(uids)
	encoded, err := json.Marshal(slices.Compact(uids))
	if err != nil { // unreachable: the value has only strings
		panic(err)
	}
	return string(encoded)
}
