package reporter

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/text"
)

// Limits of a Host's status. The CRD enforces the counts too. maxHostMessages limits the total bytes of all messages,
// so that a Host stays below 16 KiB, plus its hardware, its faults and maxHostKernelLog, however many checks fail.
const (
	maxHostChecks         = 64
	maxHostConditionTypes = 64
	maxHostMessages       = 4096
	maxHostKernelLog      = 3072
)

// Runtime describes whether the agent can reach the host services that it depends on.
type Runtime struct {
	// Reachable is true if they respond. Otherwise Detail gives the reason.
	Reachable bool
	// Detail is a message without changing numbers.
	Detail string
	// WorkOff is HostStatus.WorkOff.
	WorkOff string
}

// HostStatus builds the desired Host status. An unchanged Ready condition keeps its transition time from existing. The
// health times come from the report, which preserves them across restarts.
func HostStatus(existing fettlev1alpha1.HostStatus, agent fettlev1alpha1.HostAgent, runtime Runtime, r health.Report, now time.Time) fettlev1alpha1.HostStatus {
	types := conditionTypes(r.Conditions)
	if len(types) > maxHostConditionTypes {
		types = types[:maxHostConditionTypes]
	}
	status := fettlev1alpha1.HostStatus{
		Conditions:       []metav1.Condition{hostReady(existing.Conditions, runtime, now)},
		Agent:            &agent,
		Health:           hostHealth(r, now),
		ConditionTypes:   types,
		WorkOff:          runtime.WorkOff,
		Faults:           r.Faults,
		DRADriver:        r.DRA.Offering,
		StoppedDRADriver: r.DRA.Stopped,
	}
	if !r.FaultsSince.IsZero() {
		status.FaultsSince = new(truncateToSeconds(r.FaultsSince))
	}
	return status
}

func hostReady(existing []metav1.Condition, runtime Runtime, now time.Time) metav1.Condition {
	c := metav1.Condition{
		Type: fettlev1alpha1.HostReady, Status: metav1.ConditionTrue,
		Reason:  fettlev1alpha1.ReasonHeartbeatReceived,
		Message: health.Normalise(runtime.Detail), LastTransitionTime: truncateToSeconds(now),
	}
	if !runtime.Reachable {
		c.Status, c.Reason = metav1.ConditionFalse, fettlev1alpha1.ReasonRuntimeUnreachable
	}
	for _, old := range existing {
		hasTime := old.LastTransitionTime.Unix() > 0 // the default of the CRD has none
		if old.Type == c.Type && old.Status == c.Status && hasTime {
			c.LastTransitionTime = old.LastTransitionTime
		}
	}
	return c
}

// healthStatuses maps verdicts to Host.status.health.status. If no check applies, the host's health is unknown.
var healthStatuses = map[health.Verdict]string{
	health.OK:            "Healthy",
	health.Degraded:      "Degraded",
	health.Fatal:         "Unhealthy",
	health.Unknown:       "Unknown",
	health.NotApplicable: "Unknown",
}

func hostHealth(r health.Report, now time.Time) *fettlev1alpha1.HostHealth {
	h := &fettlev1alpha1.HostHealth{
		Status: healthStatuses[r.Summary.Verdict],
		Reason: r.Summary.Reason,
		Since:  truncateToSeconds(orNow(r.Summary.Since, now)),
		Counts: fettlev1alpha1.CheckCounts{
			OK: int32(r.Counts.OK), Degraded: int32(r.Counts.Degraded), Fatal: int32(r.Counts.Fatal),
			Unknown: int32(r.Counts.Unknown), NotApplicable: int32(r.Counts.NotApplicable),
		},
	}
	for _, s := range r.Shortages {
		h.Shortages = append(h.Shortages, fettlev1alpha1.DeviceShortage(s))
	}
	failing := r.Failing()
	if len(failing) > maxHostChecks {
		failing = failing[:maxHostChecks]
	}
	for _, s := range failing {
		h.Checks = append(h.Checks, fettlev1alpha1.HostCheck{
			Check: s.Name, Status: string(s.Verdict), Reason: s.Reason, Class: s.Class, Condition: s.Condition, Subjects: s.Subjects.List(),
			Codes:   s.CodesByPart(),
			Message: text.Truncate(health.Normalise(s.Message), maxHostMessages/len(failing)),
			Since:   truncateToSeconds(orNow(s.Since, h.Since.Time)),
		})
	}
	addKernelLogs(h.Checks, failing)
	return h
}

// addKernelLogs gives each check one line in turn, as far as they fit into maxHostKernelLog.
func addKernelLogs(checks []fettlev1alpha1.HostCheck, states []health.CheckState) {
	free := maxHostKernelLog
	for n := range health.MaxLogLines {
		for i, s := range states {
			if lines := s.KernelLog.List(); n < len(lines) && len(lines[n]) <= free {
				free -= len(lines[n])
				checks[i].KernelLog = append(checks[i].KernelLog, lines[n])
			}
		}
	}
}

func orNow(t, now time.Time) time.Time {
	if t.IsZero() {
		return now
	}
	return t
}

func truncateToSeconds(t time.Time) metav1.Time { return metav1.NewTime(t.UTC().Truncate(time.Second)) }

// hostBody builds the apply request for a Host's status. It has no UID, because the API server ignores the metadata in
// an apply to a custom resource's status. A recreated Host can therefore receive this status shortly before the
// reporter observes it.
func hostBody(name string, status fettlev1alpha1.HostStatus) ([]byte, error) {
	body, err := json.Marshal(applyBody[fettlev1alpha1.HostStatus]{
		APIVersion: fettlev1alpha1.GroupVersion.String(), Kind: "Host",
		Metadata: applyMetadata{Name: name},
		Status:   status,
	})
	if err != nil {
		return nil, fmt.Errorf("encode status of host %s: %w", name, err)
	}
	return body, nil
}

// sameStatus compares statuses as the API server stores them: times have second precision, and absent equals empty. It ignores the
// workloads, which belong to the controller.
func sameStatus(a, b fettlev1alpha1.HostStatus) bool {
	a.Workloads = b.Workloads
	left, errLeft := json.Marshal(a)
	right, errRight := json.Marshal(b)
	return errLeft == nil && errRight == nil && bytes.Equal(left, right)
}
