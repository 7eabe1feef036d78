package stages

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"time"
)

// State is the progress of a stage.
type State string

// The states. Their values are shown to users.
const (
	InProgress State = "in_progress"
	Complete   State = "complete"
	// Skipped means that the package waits for a merged interrupt that another package runs.
	Skipped State = "skipped"
	// Erroring means that the stage failed and has no retries left.
	Erroring State = "erroring"
)

// Host is the state of one NodeWright's packages on a host. It is a value: no function of this package modifies a Host
// that is passed to it.
type Host struct {
	// Records are sorted by name, then by version. A package without a record has not started or is uninstalled.
	Records []Record
	// Interruption is the current interrupt, or nil.
	Interruption *Interruption
}

// Interrupting reports whether an interrupt has started and not finished.
func (h Host) Interrupting() bool { return h.Interruption != nil && h.Interruption.Running }

// Record is the state of one version of a package on the host.
type Record struct {
	Name, Version string
	Stage         Stage
	State         State
	// Running is true if a task of this stage has started and not finished.
	Running bool
	// InterruptPending is true if the package's own interrupt still has to run.
	InterruptPending bool
	// Config holds the hashes of the configuration that the config stage ran with or will run with. It is valid only if
	// Configured is true.
	Config     map[string]string
	Configured bool
	// Changed lists the keys that changed since the last interrupt, sorted.
	Changed []string
	// Failures counts the consecutive failures of the stage. LastFailure is the time of the latest.
	Failures    int
	LastFailure time.Time
	// Bounds are the limits of the stage. They are set when it starts, and cleared when it completes or is reset.
	Bounds *Bounds `json:",omitempty"`
	// Fresh is true if a stage was requested again. Earlier results of that stage and the following ones are then
	// ignored.
	Fresh bool
	// Replaced is true if a lower version has started since, so the host is no longer as this version left it.
	Replaced bool `json:",omitempty"`
	// Epoch counts how often the record was reset to the start of a stage. A task of an earlier epoch must be stopped.
	Epoch int
	// Rerun is the ID of the last rerun request that was handled.
	Rerun string
	// EarlierReruns are the IDs before it, the newest last. A restore of etcd can bring their requests back.
	EarlierReruns []string `json:",omitempty"`
	// Reopen is the value of Package.Reopen at the last failure or start.
	Reopen string
}

// Interruption is an interrupt that has started.
type Interruption struct {
	Disruption Disruption
	// Members names the packages that share the interrupt. Carrier is the member whose interrupt runs.
	Members []string
	Carrier string
	// Epochs holds the epoch of each member's record when the interrupt started.
	Epochs map[string]int
	// Failures counts the consecutive failures. LastFailure is the time of the latest.
	Failures    int
	LastFailure time.Time
	// Bounds are the limits for all attempts together. A stored interrupt may lack them.
	Bounds *Bounds `json:",omitempty"`
	// Boot and Began are the boot ID and the uptime at which the timeout in Bounds started. The timeout restarts after
	// a reboot.
	Boot  string        `json:",omitempty"`
	Began time.Duration `json:",omitempty"`
	// Deadline is the wall-clock time at which the timeout expires, calculated when it started. It is used only for
	// display.
	Deadline time.Time `json:",omitzero"`
	// Running is true if the interrupt has started and not finished. Otherwise it waits for a retry or has failed
	// permanently.
	Running bool
	// Failed is true if the interrupt has failed permanently.
	Failed bool
}

func (h Host) clone() Host {
	h.Records = slices.Clone(h.Records)
	if h.Interruption != nil {
		copied := *h.Interruption
		h.Interruption = &copied
	}
	return h
}

// span returns the range of Records that belongs to a package.
func (h Host) span(name string) (from, to int) {
	from = sort.Search(len(h.Records), func(i int) bool { return h.Records[i].Name >= name })
	for to = from; to < len(h.Records) && h.Records[to].Name == name; {
		to++
	}
	return from, to
}

// RecordsOf returns the records of all versions of a package. The result shares memory with Records.
func (h Host) RecordsOf(name string) []Record {
	from, to := h.span(name)
	return h.Records[from:to:to]
}

// Record returns the record of a version of a package.
func (h Host) Record(name, version string) (Record, bool) {
	for _, r := range h.RecordsOf(name) {
		if r.Version == version {
			return r, true
		}
	}
	return Record{}, false
}

// put adds or replaces a record. The host must be a clone.
func (h *Host) put(r Record) {
	pos, found := slices.BinarySearchFunc(h.Records, r, func(a, b Record) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Version, b.Version))
	})
	if found {
		h.Records[pos] = r
	} else {
		h.Records = slices.Insert(h.Records, pos, r)
	}
}

// drop removes the matching records of a package. The host must be a clone.
func (h *Host) drop(name string, match func(Record) bool) {
	from, to := h.span(name)
	kept := slices.DeleteFunc(h.Records[from:to], match)
	h.Records = slices.Delete(h.Records, from+len(kept), to)
}

// markReplaced sets Replaced on all higher versions of the record's package. The host must be a clone.
func (h *Host) markReplaced(by Record) {
	records := h.RecordsOf(by.Name)
	for i, r := range records {
		if r.Version != by.Version && CompareVersions(r.Version, by.Version) > 0 {
			records[i].Replaced = true
		}
	}
}

// applied reports whether the version's files are on the host as its apply or upgrade stage left them.
func (r Record) applied() bool {
	return r.State == Complete || r.Stage != Apply && r.Stage != Upgrade
}

// uninstalling reports whether the version is being uninstalled.
func (r Record) uninstalling() bool { return r.Stage == Uninstall || r.Stage == UninstallInterrupt }

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
