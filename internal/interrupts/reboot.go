package interrupts

import (
	"strings"
	"time"
)

// Phase is the progress of a reboot.
type Phase string

const (
	// Intended means that the reboot has not been requested yet.
	Intended Phase = "Intended"
	// Asked means that the reboot was requested from logind, or was about to be when the process died.
	Asked Phase = "Asked"
	// Done means that the host has a new boot ID.
	Done Phase = "Done"
	// Failed means that the reboot did not happen in time. It may still happen.
	Failed Phase = "Failed"
)

// Cause identifies what triggered a reboot.
type Cause string

const (
	// Ours means that the reboot followed the agent's request.
	Ours Cause = "Ours"
	// External means that the host rebooted before the request, for example after a power failure. This also fulfills
	// the request.
	External Cause = "External"
)

// Reboot is the record of one request. It is stored on every change. The zero value means no request.
type Reboot struct {
	// ID identifies the request.
	ID string `json:"id"`
	// Admission is the admission that permits the reboot. A stored record may lack it.
	Admission string `json:"admission,omitempty"`
	// BootID is the host's boot ID when the intent was recorded.
	BootID string `json:"bootIDBefore"`
	// Userspace is Host.Userspace at the time of the request to logind.
	Userspace string `json:"userspaceBefore,omitempty"`
	Phase     Phase  `json:"phase"`
	Cause     Cause  `json:"cause,omitempty"`
	// Attempts counts the requests to logind. LastAttempt is the time of the last one.
	Attempts    int           `json:"asks,omitempty"`
	LastAttempt time.Duration `json:"lastAsk,omitempty"`
	// Began is when the intent was recorded. All times are uptimes, so clock changes do not affect them. They are
	// meaningless after the next boot, but by then the reboot is confirmed.
	Began time.Duration `json:"began"`
	// Error is why the reboot has not happened: logind's last rejection, an inhibitor, or a shutdown that hangs.
	Error string `json:"error,omitempty"`
}

// Host is the observed state of the host.
type Host struct {
	BootID string
	// Userspace identifies the current start of the host's systemd, or is "" if unknown. It changes with every boot,
	// and also when only userspace restarts: in a soft-reboot, or in a container.
	Userspace string
	// Uptime is the time since the boot, suspended time included (CLOCK_BOOTTIME).
	Uptime time.Duration
	// ShuttingDown is true if systemd or logind is shutting the host down.
	ShuttingDown bool
	// Inhibitors describes the programs that block a shutdown. It is empty if there are none.
	Inhibitors string
}

// Request describes a wanted reboot.
type Request struct {
	// Admission permits the reboot. Task distinguishes it from other reboots under that admission.
	Admission, Task string
	// Limit is the maximum time from the intent to the shutdown.
	Limit time.Duration
}

// ID identifies the request.
func (r Request) ID() string { return r.Admission + "/" + r.Task }

// Action is what the caller must do next.
type Action string

const (
	// Intend means to store the record and call Next again.
	Intend Action = "Intend"
	// RequestReboot means to store the record and then request the reboot from logind.
	RequestReboot Action = "RequestReboot"
	// Await means to call Next again after a while, or when the host announces its shutdown.
	Await Action = "Await"
	// Report means that the request has succeeded or failed. Store the record if it changed, and keep it so that the
	// request never runs again.
	Report Action = "Report"
)

const (
	// RetryInterval is the time between requests to logind while nothing happens. A requested shutdown is visible
	// within seconds.
	RetryInterval = 30 * time.Second
	// hangsAfter is the time after which a shutdown is reported as hanging. systemd gives a service 90 s to stop.
	hangsAfter = 5 * time.Minute
	// DefaultLimit applies if Request.Limit is not set.
	DefaultLimit = 2 * time.Hour
)

// Next returns the record to store and the next action for a request, given the stored record and the state of the
// host. The stored record may belong to another request.
func Next(record Reboot, want Request, host Host) (Reboot, Action) {
	if want.Limit <= 0 {
		want.Limit = DefaultLimit
	}
	record = record.Confirm(host)
	if record.Phase == Asked && host.ShuttingDown && host.Uptime-record.LastAttempt >= hangsAfter {
		record.Error = hangingMessage
	}
	switch {
	case record.ID != want.ID() && record.pending(host): // the earlier request cannot be canceled
		return record, Await
	case record.ID != want.ID(): // drop an earlier request that is no longer wanted
		return Reboot{ID: want.ID(), Admission: want.Admission, BootID: host.BootID, Phase: Intended, Began: host.Uptime}, Intend
	case record.Phase == Done, record.Phase == Failed:
		return record, Report
	case host.ShuttingDown && host.Uptime-record.Began < want.Limit:
		return record, Await
	case record.Phase == Asked && record.userspaceRestarted(host):
		record.Phase = Failed
		record.Error = "userspace restarted but the kernel did not: the host was soft-rebooted or is a container"
		return record, Report
	case host.Uptime-record.Began >= want.Limit:
		if record.Phase = Failed; host.ShuttingDown {
			record.Error = hangingMessage
		}
		return record, Report
	case host.Inhibitors != "":
		record.Error = "a shutdown inhibitor blocks the reboot, held by " + host.Inhibitors + "; see `systemd-inhibit --list`"
	case record.Phase == Intended, host.Uptime-record.LastAttempt >= RetryInterval:
		if record.Inhibited() {
			record.Error = ""
		}
		record.Phase, record.Attempts, record.LastAttempt, record.Userspace = Asked, record.Attempts+1, host.Uptime, host.Userspace
		return record, RequestReboot
	}
	return record, Await
}

// hangingMessage is the error for a shutdown that takes too long.
const hangingMessage = "the shutdown started but the host is still up; check `systemctl list-jobs` and `systemd-inhibit`"

// Confirm marks the reboot as done if the host has a new boot ID. This also applies to a reboot that is no longer
// wanted or has failed, because a delayed or hanging shutdown can still complete.
func (r Reboot) Confirm(host Host) Reboot {
	if r.Phase == "" || r.Phase == Done || r.BootID == host.BootID {
		return r
	}
	r.Cause = External
	if r.Attempts > 0 || r.Phase == Asked {
		r.Cause = Ours
	}
	r.Phase, r.Error = Done, ""
	return r
}

// Inhibited reports whether the reboot waits for an inhibitor and has not been requested yet.
func (r Reboot) Inhibited() bool { return r.Phase == Intended && r.Error != "" }

// Used reports whether an admission has used its reboot: the reboot was requested, with any result, or the host has
// rebooted. Another reboot needs another admission.
func (r Reboot) Used(admission string) bool {
	return r.Phase != "" && r.Phase != Intended && r.admission() == admission
}

// admission returns the admission of the record. For a stored record without one, it is taken from the ID.
func (r Reboot) admission() string {
	if r.Admission != "" {
		return r.Admission
	}
	before, _, _ := strings.Cut(r.ID, "/")
	return before
}

// pending reports whether the request to logind may still shut the host down.
func (r Reboot) pending(host Host) bool {
	return r.Phase == Asked && !r.userspaceRestarted(host) && (host.ShuttingDown || host.Uptime-r.LastAttempt < RetryInterval)
}

// userspaceRestarted reports whether systemd has restarted since the request. Repeating the request would have the same
// result.
func (r Reboot) userspaceRestarted(host Host) bool {
	return r.Userspace != "" && host.Userspace != "" && r.Userspace != host.Userspace
}
