package repair

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	humanize "k8s.io/apimachinery/pkg/util/duration"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// maxReason is the limit of MaintenanceSpec.Reason in the CRD.
	maxReason = 512
	// maxNodePrefix leaves room for a suffix in an object name.
	maxNodePrefix = 200
)

// newRepair returns the Maintenance for a fault, or nil if the node's history rules it out. open is true if the rule already has
// one on the node.
func (e *evaluation) newRepair(n *Node, rule *fettlev1alpha1.RepairRule, fault *maintenance.Fault) (_ *fettlev1alpha1.Maintenance, open bool) {
	probation := e.probationOf(rule)
	// last is the newest repair of the rule, and cured the newest that has worked. A released quarantine resets the history, and
	// a new part does not have that of the old one.
	var last, cured *fettlev1alpha1.Maintenance
	repairs := 0
	faulty := faultyParts(n, fault)
	for _, m := range e.History[n.Node.Name] {
		if e.isRepairOf(m, rule) {
			if last = m; !m.Finished() {
				return nil, true
			}
			worked := m.Status.Reason == maintenance.Verified || maintenance.ReplacedByProvider(m)
			if succeeded(m) && worked && !wasForOldPart(m, faulty) {
				cured = m
			}
		}
		switch start := m.Status.StartTime; {
		case resetsHistory(m):
			repairs, cured = 0, nil
		case wasForOldPart(m, faulty):
		case e.owns(m) && countsForNode(m) && e.isWithin(start, e.limits.Within):
			repairs++
		}
	}
	if last != nil && e.suppresses(last, fault, probation) || isPlanned(rule) && n.Agent != nil && !n.RunsSteps() {
		delete(e.claimed, n.Node.Name) // a rollout must not wait for a repair that does not come
		return nil, false
	}
	wasReleased := last != nil && maintenance.ReleaseReasonOf(last) == fettlev1alpha1.ReleasedByUser
	if wasReleased && len(hoststatus.Releasable(n.Host)) > 0 && e.defers(n.Node.Name, last.Status.ReleaseTime.Add(releaseDelay)) {
		return nil, false
	}
	first, reason := 0, maintenance.Describe(&fault.Trigger)
	var returned *metav1.Time // when the node returned to service with the fault hidden
	if o := e.occurrenceOf(ruleIndex(e.policy, rule.Name), n.Node.Name); o.needsReboot() && o.incident.explainsRelapse(e.Now, probation) {
		cured = nil
	}
	if cured != nil && hasStartedStep(cured) && e.isWithin(probationStart(cured, n), probation) {
		first, reason = lastStep(cured)+1, reason+" again within "+probation.String()+" of its repair"
		first = max(first, stepAfterReboots(rule.Steps, cured))
		returned = probationStart(cured, n)
	}
	untried := e.firstUntried(n, rule, fault, probation)
	if untried > first {
		first = untried
		reason = maintenance.Describe(&fault.Trigger) + " after an earlier repair has rebooted the node"
	}
	continues := last != nil && maintenance.AwaitsRepair(last) && !Outdated(e.policy, last)
	if continues {
		first = max(first, lastStep(last))
	}
	part, released := e.unchangedPart(n, rule, faulty)
	switch {
	case !isPlanned(rule) && released != nil:
		first = len(rule.Steps)
		reason = fmt.Sprintf("%s again after a release, and %s %s has not been replaced", maintenance.Describe(&fault.Trigger), parts.Noun(part.Kind), parts.ID(part))
		returned = released.Status.ReleaseTime
	case isPlanned(rule) && untried >= len(rule.Steps):
		return nil, false
	case isPlanned(rule) && first >= len(rule.Steps) && cured != nil: // the node is not broken, but must not reboot in a loop
		e.defers(n.Node.Name, probationStart(cured, n).Add(probation))
		return nil, false
	case !isPlanned(rule) && repairs >= e.limits.PerNode:
		first, reason = len(rule.Steps), fmt.Sprintf("%s after %d repairs within %s", maintenance.Describe(&fault.Trigger), repairs, humanize.HumanDuration(e.limits.Within))
	}
	spec := specOf(e.policy, rule)
	m := &fettlev1alpha1.Maintenance{Spec: *spec.DeepCopy(), ObjectMeta: metav1.ObjectMeta{
		Name: e.nameOf(n, rule, fault, last), Finalizers: []string{fettlev1alpha1.MaintenanceFinalizer},
		Annotations: map[string]string{fettlev1alpha1.RepairSettingsAnnotation: hashOf(spec)},
	}}
	m.Spec.NodeName, m.Spec.Reason, m.Spec.Repair.FirstStep = n.Node.Name, text.Truncate(reason, maxReason), int32(first)
	if returned != nil {
		m.Spec.Repair.RelapseSeconds = int32(max(min(fault.Trigger.Since.Sub(returned.Time), e.Now.Sub(returned.Time)), 0) / time.Second)
	}
	m.Spec.Approved = continues && last.Spec.Approved
	return m, false
}

// nameOf returns a name that depends only on the occasion. A second attempt to create the Maintenance, after a lost response or by
// another leader, therefore fails.
func (e *evaluation) nameOf(n *Node, rule *fettlev1alpha1.RepairRule, fault *maintenance.Fault, last *fettlev1alpha1.Maintenance) string {
	occasion := fmt.Appendln(nil, n.Node.UID, e.policy.UID, rule.Name, fault.Trigger.Since.Unix())
	if last != nil {
		occasion = append(occasion, last.UID...)
	}
	sum := sha256.Sum256(occasion)
	return fmt.Sprintf("%s-%x", strings.TrimRight(n.Node.Name[:min(len(n.Node.Name), maxNodePrefix)], "-."), sum[:4])
}
