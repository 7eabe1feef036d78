package plan

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/text"
)

// Limits of a HostWork status, in bytes and entries. They match the CRD.
const (
	maxWorkMessage    = 1024
	maxPackageMessage = 512
	maxTail           = 350 // step output within a message
	maxWork           = 64
	maxPackages       = 128
	maxServices       = 128
)

// HostStatus is the part of the status that applies to the host as a whole.
type HostStatus struct {
	BootID string
	// StateLost is true if the record of work on the host is damaged or missing.
	StateLost bool
	// Reason and Message explain why host work is not running. They are empty while it is.
	Reason, Message string
}

// Status returns the HostWork status. plan must be compiled from o, and progress is keyed by NodeWright name. Unchanged
// entries keep their times from prev, the previous status.
func (o CachedSpec) Status(hostStatus HostStatus, plan Plan, progress map[string]runner.Progress, prev fettlev1alpha1.HostWorkStatus, now time.Time) fettlev1alpha1.HostWorkStatus {
	out := fettlev1alpha1.HostWorkStatus{
		ObservedFormatVersion: o.FormatVersion, StateLost: hostStatus.StateLost, BootID: hostStatus.BootID,
		Reason: cmp.Or(hostStatus.Reason, o.Rejection.Reason), Message: truncateMessage(cmp.Or(hostStatus.Message, o.Rejection.Message), maxWorkMessage),
	}
	for _, w := range o.Work {
		at := slices.IndexFunc(plan.NodeWrights, func(n NodeWright) bool { return n.Name == w.Planned.NodeWright })
		if at < 0 || len(out.Work) == maxWork {
			continue
		}
		p := w.progressOf(plan.NodeWrights[at], progress[w.Planned.NodeWright])
		if w.isMaintenance() {
			w.adjustMaintenance(&p, plan.NodeWrights[at], hostStatus.BootID)
		}
		p.Since = apiTime(now)
		if at := slices.IndexFunc(prev.Work, func(o fettlev1alpha1.WorkProgress) bool { return o.NodeWright == p.NodeWright && o.UID == p.UID }); at >= 0 {
			if before := prev.Work[at]; before.Status == p.Status && before.Revision == p.Revision && !before.Since.IsZero() {
				p.Since = before.Since
			}
		}
		out.Work = append(out.Work, p)
	}
	out.Summary = o.Summary(out)
	return out
}

// summaries are the values of HostWorkStatus.Summary, the most important first.
var summaries = []v1alpha1.Status{
	v1alpha1.StatusErroring, v1alpha1.StatusBlocked, v1alpha1.StatusInProgress, fettlev1alpha1.SummaryVerifying,
	v1alpha1.StatusPaused, v1alpha1.StatusWaiting, v1alpha1.StatusDisabled, v1alpha1.StatusComplete,
}

// Summary returns one word for all work on the host.
func (o CachedSpec) Summary(s fettlev1alpha1.HostWorkStatus) string {
	present := map[v1alpha1.Status]bool{v1alpha1.StatusBlocked: s.Reason != ""}
	for _, p := range s.Work {
		status := p.Status
		if o.AwaitsVerification(p) {
			status = fettlev1alpha1.SummaryVerifying
		}
		present[status] = true
	}
	for _, status := range summaries {
		if present[status] {
			return string(status)
		}
	}
	return ""
}

// AwaitsVerification reports whether work is complete while its admission is open.
func (o CachedSpec) AwaitsVerification(p fettlev1alpha1.WorkProgress) bool {
	return p.Status == v1alpha1.StatusComplete &&
		slices.ContainsFunc(o.Work, func(w WorkItem) bool { return w.Planned.NodeWright == p.NodeWright && w.admissionOpen() })
}

// progressOf returns the status of one work item.
func (w WorkItem) progressOf(n NodeWright, p runner.Progress) fettlev1alpha1.WorkProgress {
	out := fettlev1alpha1.WorkProgress{
		NodeWright: w.Planned.NodeWright, UID: w.Planned.UID, Revision: w.Planned.Revision, AdmissionID: w.admissionID(),
		Packages: packagesOf(n, p), Interrupt: w.interruptOf(p),
	}
	var why string
	out.Status, out.Reason, why = w.statusOf(n, p)
	out.Message = truncateMessage(why, maxWorkMessage)
	waits := func(reason stages.Reason) bool {
		return n.State == Active && slices.ContainsFunc(p.Waits, func(wait stages.Wait) bool { return wait.Reason == reason })
	}
	out.NeedsDrain = waits(stages.NotDrained) && !w.Planned.Admission.Drained && len(p.Pulls) == 0
	out.NeedsAdmission = waits(stages.AdmissionUsed) || n.Reason == AdmissionUsed
	out.Ended = w.withdrawn() && len(p.Running) == 0 && !interruptRunning(p.Host.Interruption, out.Interrupt)
	return out
}

// withdrawn reports whether the admission was withdrawn. The controller then keeps the node cordoned until the agent
// reports that nothing runs. It does not wait after other outcomes, so reporting the end would waste a write.
func (w WorkItem) withdrawn() bool {
	return w.Planned.Admission != nil && w.Planned.Admission.Outcome == fettlev1alpha1.AdmissionWithdrawn
}

// interruptRunning reports whether an interrupt is running, or a reboot was requested that cannot be canceled. An
// interrupt that waits for a retry does not count.
func interruptRunning(i *stages.Interruption, out *fettlev1alpha1.InterruptProgress) bool {
	if i != nil {
		return i.Running
	}
	return out != nil && out.State == v1alpha1.State(stages.InProgress)
}

// statusOf returns the status of the item as a node status, and the reason if it is not progressing.
func (w WorkItem) statusOf(n NodeWright, p runner.Progress) (status v1alpha1.Status, reason, message string) {
	runs := len(p.Running) > 0
	switch n.State {
	case Complete:
		return v1alpha1.StatusComplete, "", ""
	case Gone:
		if runs {
			return v1alpha1.StatusInProgress, string(Gone), n.Message
		}
		return v1alpha1.StatusUnknown, string(Gone), n.Message
	}
	if !runs && failedPermanently(n.Work.Plan, p.Host) {
		reason, message = failureOf(n, p)
		return v1alpha1.StatusErroring, reason, message
	}
	if i := slices.IndexFunc(p.Pulls, func(pull runner.Pull) bool { return pull.Failed }); !runs && i >= 0 {
		reason, message = describePull(p.Pulls[i])
		return v1alpha1.StatusErroring, reason, message
	}
	if runs || n.State == Active {
		if reason, message = delayOf(n, p); n.Reason != "" || reason == "" {
			reason, message = n.Reason, n.Message
		}
		return v1alpha1.StatusInProgress, reason, message
	}
	statuses := map[State]v1alpha1.Status{Paused: v1alpha1.StatusPaused, Disabled: v1alpha1.StatusDisabled, Waiting: v1alpha1.StatusWaiting, NotAdmitted: v1alpha1.StatusWaiting}
	return cmp.Or(statuses[n.State], v1alpha1.StatusBlocked), cmp.Or(n.Reason, string(n.State)), n.Message
}

// failureOf returns the reason and message for the interrupt or stage that failed permanently.
func failureOf(n NodeWright, p runner.Progress) (reason, message string) {
	if i := p.Host.Interruption; i != nil && i.Failed {
		last := n.lastNote(i.Carrier, p)
		if i.Disruption.Type == stages.Reboot || last.Reason == execute.DeadlineExceeded {
			return cmp.Or(last.Reason, PackageFailed), i.Carrier + ": " + last.Message
		}
		return LimitExceeded, i.Carrier + ": " + last.Message
	}
	for _, r := range p.Host.Records {
		if r.State != stages.Erroring || !n.has(r.Name) {
			continue
		}
		last := n.lastNote(r.Name, p)
		message = r.Name + " " + r.Version + " failed at " + string(r.Stage) + ": " + last.Message
		if image.Reasons.Has(last.Reason) {
			return ImagePullFailed, message
		}
		return PackageFailed, message
	}
	return PackageFailed, ""
}

// has reports whether the plan has a package.
func (n NodeWright) has(name string) bool {
	return slices.ContainsFunc(n.Work.Plan.Packages, func(p stages.Package) bool { return p.Name == name })
}

// lastNote returns the last note of a package as the cluster may read it. The message ends with the last output of the step, and
// fits into maxPackageMessage.
func (n NodeWright) lastNote(name string, p runner.Progress) execute.Note {
	last := n.Work.Packages[name].Redact(p.Notes[name]) // a stored note may lack the redaction
	if tail := health.Normalise(lastBytes(oneLine(last.Tail), maxTail)); tail != "" {
		const label = "; last output: "
		tail = lastBytes(tail, maxTail) // normalising can make invalid bytes longer
		last.Message = truncateMessage(last.Message, maxPackageMessage-len(label)-len(tail)) + label + tail
	}
	return last
}

// oneLine joins the lines of a text with " | ", and collapses other white space.
func oneLine(text string) string {
	var lines []string
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 0 {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return strings.Join(lines, " | ")
}

// lastBytes returns the end of a text in at most limit bytes.
func lastBytes(text string, limit int) string {
	const ellipsis = "…"
	if len(text) <= limit {
		return text
	}
	return ellipsis + strings.ToValidUTF8(text[len(text)-limit+len(ellipsis):], "")
}

// describePull returns the reason and message for an image that a drain waits for.
func describePull(pull runner.Pull) (reason, message string) {
	subject := pull.Name + " " + pull.Version
	switch pull.Note.Reason {
	case "":
		return PullingImage, "pulling the image of " + subject
	case execute.PackageInvalid:
		return PackageInvalid, subject + ": " + pull.Note.Message
	}
	return ImagePullFailed, subject + ": " + pull.Note.Message
}

// delayOf returns what work in progress is waiting for, or empty strings.
func delayOf(n NodeWright, p runner.Progress) (reason, message string) {
	if p.Host.Interrupting() && p.Reboot.Inhibited() {
		return RebootInhibited, p.Reboot.Error
	}
	if len(p.Pulls) > 0 {
		failing := slices.IndexFunc(p.Pulls, func(pull runner.Pull) bool { return pull.Note.Reason != "" })
		return describePull(p.Pulls[max(failing, 0)])
	}
	for _, r := range p.Host.Records {
		if last := p.Notes[r.Name]; (r.Failures > 0 || isRunning(r, p)) && n.has(r.Name) && image.Reasons.Has(last.Reason) {
			return ImagePullFailed, r.Name + " " + r.Version + ": " + last.Message
		}
	}
	return "", ""
}

// packagesOf returns the status of each package version that has a record on the host.
func packagesOf(n NodeWright, p runner.Progress) []fettlev1alpha1.PackageProgress {
	var all []fettlev1alpha1.PackageProgress
	for _, r := range p.Host.Records {
		if len(all) == maxPackages {
			break
		}
		ref := n.Work.Packages[r.Name].Image
		out := fettlev1alpha1.PackageProgress{
			Digest: p.Digest(r.Name, r.Version), Since: apiTime(p.Since(r.Name, r.Version)),
			Name: r.Name, Version: r.Version, Image: ref.Repository, Stage: v1alpha1.Stage(r.Stage), State: v1alpha1.State(r.State),
			Restarts: int32(r.Failures), InterruptPending: r.InterruptPending,
		}
		if ref.Version == r.Version {
			out.ContainerSHA = ref.Digest
			if p.CopiedFromOther(r.Name, r.Version, ref.Repository) { // the controller would pin the new repository to it
				out.Digest = ""
			}
		}
		if i := p.Host.Interruption; i != nil && i.Carrier == r.Name && i.Failures > 0 { // as in NodeWright, a failing interrupt is erroring while it is retried
			out.State, out.Restarts = v1alpha1.State(stages.Erroring), int32(i.Failures)
		}
		out.Reason, out.Message = reasonOf(r, n, p)
		all = append(all, out)
	}
	return all
}

// reasonOf returns why a package version is waiting or failing.
func reasonOf(r stages.Record, n NodeWright, p runner.Progress) (reason, message string) {
	planned := slices.IndexFunc(n.Work.Plan.Packages, func(p stages.Package) bool { return p.Name == r.Name && p.Version == r.Version })
	last := n.lastNote(r.Name, p)
	switch {
	case planned < 0 && r.State != stages.Erroring:
		return "", ""
	case r.Failures > 0 || r.State == stages.Erroring || isRunning(r, p) && image.Reasons.Has(last.Reason):
		return last.Reason, truncateMessage(last.Message, maxPackageMessage)
	case planned >= 0 && last.IsWarning():
		return last.Reason, truncateMessage(last.Message, maxPackageMessage)
	case planned < 0, isRunning(r, p), stages.IsComplete(stages.Plan{Packages: n.Work.Plan.Packages[planned : planned+1]}, p.Host):
		return "", ""
	case last.Reason == execute.Interrupted:
		reason, message = last.Reason, truncateMessage(last.Message, maxPackageMessage)
	}
	for _, w := range p.Waits {
		if w.Name == r.Name && w.Reason != stages.BackingOff && w.Reason != stages.NotDrained {
			return string(w.Reason), w.On
		}
	}
	return reason, message
}

func isRunning(r stages.Record, p runner.Progress) bool {
	return slices.ContainsFunc(p.Running, func(t stages.Task) bool { return t.Name == r.Name && t.Version == r.Version })
}

// interruptOf returns the interrupt that is in progress or has failed permanently, or else the reboot that happened
// under the admission.
func (w WorkItem) interruptOf(p runner.Progress) *fettlev1alpha1.InterruptProgress {
	out := &fettlev1alpha1.InterruptProgress{AdmissionID: w.ActiveAdmission, State: v1alpha1.State(stages.InProgress)}
	i := p.Host.Interruption
	switch {
	case i != nil:
		out.Type, out.Restarts = v1alpha1.InterruptType(i.Disruption.Type), int32(i.Failures)
		out.Services = i.Disruption.Services[:min(len(i.Disruption.Services), maxServices)]
		if i.Failed {
			out.State = v1alpha1.State(stages.Erroring)
		}
		if i.Failures > 0 {
			out.Message = truncateMessage(p.Notes[i.Carrier].Message, maxPackageMessage)
		}
		isEarlier := p.Reboot.Phase == interrupts.Done && !p.Reboot.Used(w.ActiveAdmission)
		if i.Disruption.Type != stages.Reboot || p.Reboot.ID == "" || isEarlier {
			return out
		}
	case p.Reboot.ID != "" && p.Reboot.Admission == w.admissionID():
		out.Type = v1alpha1.InterruptReboot
		out.State = map[interrupts.Phase]v1alpha1.State{interrupts.Done: v1alpha1.State(stages.Complete), interrupts.Failed: v1alpha1.State(stages.Erroring)}[p.Reboot.Phase]
		if out.State == "" { // the reboot was requested and cannot be canceled
			out.State = v1alpha1.State(stages.InProgress)
		}
	default:
		return nil
	}
	out.AdmissionID, out.Phase, out.BootIDBefore = p.Reboot.Admission, string(p.Reboot.Phase), p.Reboot.BootID
	out.Message = truncateMessage(cmp.Or(out.Message, p.Reboot.Error), maxPackageMessage)
	return out
}

// IsUrgent reports whether cur differs from prev in a way that the controller acts on. Plain progress is not urgent and
// can be batched.
func IsUrgent(prev, cur fettlev1alpha1.HostWorkStatus) bool {
	if prev.Reason != cur.Reason || prev.StateLost != cur.StateLost || prev.ObservedFormatVersion != cur.ObservedFormatVersion {
		return true
	}
	_, had := MaintenanceOf(prev)
	if _, has := MaintenanceOf(cur); had && !has {
		return true
	}
	for _, w := range cur.Work {
		before, known := progressByName(prev, w.NodeWright)
		interrupting := func(p fettlev1alpha1.WorkProgress) bool {
			return p.Interrupt != nil && p.Interrupt.State == v1alpha1.State(stages.InProgress)
		}
		switch {
		case awaitsFirstResults(before, w):
		case !known, w.UID != before.UID, w.Revision != before.Revision, w.AdmissionID != before.AdmissionID, w.Status != before.Status, w.Ended != before.Ended,
			w.NeedsDrain && !before.NeedsDrain, w.NeedsAdmission && !before.NeedsAdmission, interrupting(w) && !interrupting(before),
			verificationUrgent(before.Unverified, w.Unverified), evidenceUrgent(before, w):
			return true
		}
	}
	return false
}

func progressByName(s fettlev1alpha1.HostWorkStatus, name string) (p fettlev1alpha1.WorkProgress, found bool) {
	at := slices.IndexFunc(s.Work, func(o fettlev1alpha1.WorkProgress) bool { return o.NodeWright == name })
	if at < 0 {
		return p, false
	}
	return s.Work[at], true
}

func isPending(c fettlev1alpha1.UnverifiedCondition) bool {
	return c.Status == fettlev1alpha1.VerificationPending
}

// evidenceUrgent reports whether the failing checks or the shortages have changed, and no results are pending.
func evidenceUrgent(prev, cur fettlev1alpha1.WorkProgress) bool {
	same := slices.Equal(prev.Failing, cur.Failing) && slices.Equal(prev.Shortages, cur.Shortages)
	return !same && !slices.ContainsFunc(cur.Unverified, isPending)
}

// verificationUrgent reports whether the health gate needs a change at once. It does not while only the list of pending
// conditions shrinks, which would cost one write per condition.
func verificationUrgent(prev, cur []fettlev1alpha1.UnverifiedCondition) bool {
	return !slices.Equal(prev, cur) && (!slices.ContainsFunc(prev, isPending) || !slices.ContainsFunc(cur, isPending))
}

// SameStatus compares two statuses as the API server stores them: times to the second, and absent equal to empty.
func SameStatus(a, b fettlev1alpha1.HostWorkStatus) bool {
	left, errLeft := json.Marshal(a)
	right, errRight := json.Marshal(b)
	return errLeft == nil && errRight == nil && string(left) == string(right)
}

// truncateMessage normalises a message and shortens it to at most limit bytes.
func truncateMessage(message string, limit int) string {
	return text.Truncate(health.Normalise(message), limit)
}

// apiTime truncates t to seconds, as the API server stores it. A zero time stays zero.
func apiTime(t time.Time) metav1.Time {
	if t.IsZero() {
		return metav1.Time{}
	}
	return metav1.NewTime(t.UTC().Truncate(time.Second))
}
