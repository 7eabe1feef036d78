package fleet

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// NoteAnnotation on a Maintenance has the reason that a user gave for approving, releasing or cancelling it.
const NoteAnnotation = "fettle.dev/note"

// Maintenance summarizes a Maintenance.
type Maintenance struct {
	Name string `json:"name"`
	Node string `json:"node"`
	// Phase is empty until the controller has processed the Maintenance.
	Phase fettlev1alpha1.MaintenancePhase `json:"phase,omitempty"`
	// Open is true until the Maintenance has finished and its quarantine, if any, is released.
	Open bool `json:"open"`
	// Policy and Rule are empty unless it is a repair.
	Policy  string                 `json:"policy,omitempty"`
	Rule    string                 `json:"rule,omitempty"`
	Urgency fettlev1alpha1.Urgency `json:"urgency,omitempty"`
	// Reason is why the work was requested. Note is the value of NoteAnnotation.
	Reason string `json:"reason"`
	Note   string `json:"note,omitempty"`
	// RequestedBy is a user, repairpolicy/NAME, or client/NAME with the field manager that created the Maintenance.
	RequestedBy string `json:"requestedBy,omitempty"`
	// ReleasedBy is the user of the latest release, if that has a name.
	ReleasedBy string `json:"releasedBy,omitempty"`
	// Steps are the actions in the order in which they are tried, without those that a relapse skips.
	Steps    []fettlev1alpha1.StepAction `json:"steps"`
	Attempts []fettlev1alpha1.Attempt    `json:"attempts,omitempty"`
	// WaitingFor is what an unfinished Maintenance waits for, and Result why a finished one has ended. Message explains either.
	WaitingFor string `json:"waitingFor,omitempty"`
	Result     string `json:"result,omitempty"`
	Message    string `json:"message,omitempty"`

	// Fault is why a repair or a quarantine has the node, as it was before any step.
	Fault *fettlev1alpha1.Trigger `json:"fault,omitempty"`
	// FinishJobs is that of the repair's rule.
	FinishJobs bool `json:"finishJobs,omitempty"`
	// SafeToSwitchOff is present during a quarantine. Verifying is true while its node is verified after a release or a new part.
	SafeToSwitchOff Safety `json:"safeToSwitchOff,omitzero"`
	Verifying       bool   `json:"verifying,omitempty"`
	// These are as in the status of the Maintenance.
	Recheck        *fettlev1alpha1.Attempt      `json:"recheck,omitempty"`
	FailedReleases int32                        `json:"failedReleases,omitempty"`
	ChangedParts   []fettlev1alpha1.PartChange  `json:"changedParts,omitempty"`
	ReleaseReason  fettlev1alpha1.ReleaseReason `json:"releaseReason,omitempty"`
	EvictedPods    fettlev1alpha1.EvictedPods   `json:"evictedPods,omitzero"`
	// Forced is true if a user has ended the quarantine without its verification.
	Forced bool `json:"forced,omitempty"`
	// PartChanges describes ChangedParts. After a release, it also states if the faulty part is not among them.
	PartChanges string `json:"-"`

	Created time.Time `json:"created,omitzero"`
	// NotBefore and EvictAfter are as in the spec.
	NotBefore  time.Time `json:"notBefore,omitzero"`
	EvictAfter time.Time `json:"evictAfter,omitzero"`
	// Closed is when a repair that had to wait cordoned its node.
	Closed   time.Time `json:"closed,omitzero"`
	Started  time.Time `json:"started,omitzero"`
	Ended    time.Time `json:"ended,omitzero"`
	Released time.Time `json:"released,omitzero"`

	// overtaken is true if another repair is about to evict the jobs that this one waits for. Only ListMaintenances sets it.
	overtaken bool
}

// SummarizeMaintenance returns the summary of a Maintenance.
func SummarizeMaintenance(m *fettlev1alpha1.Maintenance) Maintenance {
	m, _ = maintenance.WithIdentity(m)
	s := &m.Status
	out := Maintenance{
		Name: m.Name, Node: m.Spec.NodeName, Phase: s.Phase, Open: IsOpen(m), Urgency: m.Spec.Urgency, Reason: m.Spec.Reason,
		Note: m.Annotations[NoteAnnotation], Steps: Steps(&m.Spec), Attempts: s.Attempts, Result: s.Reason, Message: s.Message,
		Created: m.CreationTimestamp.Time, Started: TimeOf(s.StartTime), Ended: TimeOf(s.EndTime), Released: TimeOf(s.ReleaseTime),
		RequestedBy: requester(m), ReleasedBy: releaser(m), Fault: maintenance.FaultOf(m), Recheck: s.Recheck, Closed: TimeOf(s.CloseTime),
		FailedReleases: s.FailedReleases, ChangedParts: s.ChangedParts, ReleaseReason: s.ReleaseReason, EvictedPods: s.EvictedPods,
		NotBefore: TimeOf(m.Spec.NotBefore), EvictAfter: TimeOf(m.Spec.EvictAfter),
	}
	if r := m.Spec.Repair; r != nil {
		out.Policy, out.Rule = r.Policy, r.Rule
		out.FinishJobs = r.FinishJobs
	}
	if m.Quarantines() {
		out.SafeToSwitchOff = SafetyOf(m)
		out.Verifying = IsVerifying(m) && (maintenance.ReleasePending(m) || len(s.ChangedParts) > 0)
	}
	if len(s.ChangedParts) > 0 || s.FailedReleases > 0 || s.ReleaseReason == fettlev1alpha1.ReleasedByUser {
		out.PartChanges = parts.DescribeChanges(s.Evidence, s.ChangedParts)
	}
	out.Forced = s.ReleaseReason == fettlev1alpha1.ReleasedByUser && IsForced(m) && !s.Recheck.Passed()
	if out.Verifying { // the message is about an earlier failure
		out.Message = ""
	}
	if w := s.WaitingFor; w != nil {
		out.WaitingFor, out.Message = w.Reason, w.Message
	}
	if m.Spec.Approved && out.NeedsApproval() { // the controller has not processed the approval yet
		out.WaitingFor, out.Message = "", ""
	}
	return out
}

// IsOpen reports whether a Maintenance has its node or waits for it.
func IsOpen(m *fettlev1alpha1.Maintenance) bool { return !m.Finished() || m.Quarantines() }

// Source returns POLICY/RULE for a repair, and "request" otherwise.
func (m *Maintenance) Source() string {
	if m.Policy == "" {
		return "request"
	}
	return m.Policy + "/" + m.Rule
}

// State returns the phase, and what the Maintenance waits for or why it has ended.
func (m *Maintenance) State() string {
	phase := cmp.Or(string(m.Phase), "Pending")
	switch reason := cmp.Or(m.Result, m.WaitingFor); {
	case m.Verifying:
		return phase + " (verifying)"
	case !m.Released.IsZero():
		return phase + " (" + m.Ending() + ")"
	case reason != "" && reason != phase:
		return phase + " (" + reason + ")"
	}
	return phase
}

var endings = map[fettlev1alpha1.ReleaseReason]string{
	fettlev1alpha1.ReleasedNodeDeleted:  "node deleted",
	fettlev1alpha1.ReleasedPartReplaced: "part replaced",
	fettlev1alpha1.ReleasedRecovered:    "recovered",
	fettlev1alpha1.ReleasedSilenced:     "silenced",
	fettlev1alpha1.ReleasedSuperseded:   "superseded",
}

// Ending returns how a quarantine has ended, or "" if none has.
func (m *Maintenance) Ending() string {
	switch {
	case m.Released.IsZero():
		return ""
	case m.Forced:
		return "released by force"
	}
	return cmp.Or(endings[m.ReleaseReason], "released")
}

// Took returns for how long the Maintenance has had its node, including its quarantine, or "" if it never had it.
func (m *Maintenance) Took(now time.Time) string {
	if m.Phase == fettlev1alpha1.MaintenanceQuarantined {
		return Age(cmp.Or(m.Closed, m.Started, m.Ended), cmp.Or(m.Released, now))
	}
	return Age(cmp.Or(m.Closed, m.Started), cmp.Or(m.Ended, now))
}

// Detail returns the message without the command that the controller suggests in it.
func (m *Maintenance) Detail() string { return reasons.WithoutCommands(m.Message) }

// Quarantines reports whether the Maintenance keeps its node in quarantine.
func (m *Maintenance) Quarantines() bool {
	return m.Open && m.Phase == fettlev1alpha1.MaintenanceQuarantined
}

// AwaitsJobs reports whether a repair with finishJobs waits for pods.
func (m *Maintenance) AwaitsJobs() bool {
	return m.FinishJobs && m.WaitingFor == planner.NonInterruptPodsRunning && !m.overtaken
}

// NeedsApproval reports whether a repair waits for a person to approve it.
func (m *Maintenance) NeedsApproval() bool {
	return slices.Contains([]planner.Reason{planner.Approval, planner.RolloutFailed, planner.CordonedByOthers}, planner.Reason(m.WaitingFor))
}

// slowVerification is how long a node may take to pass the verification after a hold before it is a problem. The controller sets
// no limit for that.
const slowVerification = 15 * time.Minute

// RequestedByAnnotation on a Maintenance names the user who created it. The client sets it, so it is no proof.
const RequestedByAnnotation = "fettle.dev/requested-by"

// requester returns the policy, the user or the client that asked for a Maintenance, or "".
func requester(m *fettlev1alpha1.Maintenance) string {
	if m.Spec.Repair != nil {
		return "repairpolicy/" + m.Spec.Repair.Policy
	}
	return cmp.Or(m.Annotations[RequestedByAnnotation], LastClient(m, "nodeName"))
}

// LastClient names the latest field manager of a field of the spec, or returns "". Kubernetes stores no user with an object.
func LastClient(object metav1.Object, field string) (name string) {
	var latest time.Time
	for _, entry := range object.GetManagedFields() {
		owns := entry.Subresource == "" && entry.FieldsV1 != nil && bytes.Contains(entry.FieldsV1.GetRawBytes(), []byte(`"f:`+field+`"`))
		if owns && !TimeOf(entry.Time).Before(latest) {
			name = "client/" + entry.Manager
			latest = TimeOf(entry.Time)
		}
	}
	return name
}
