package ui

import (
	"encoding/json"
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
)

const oneDay = 24 * time.Hour

// recordFor makes the records of the controller and the agents go back for a time.
func (s *simulation) recordFor(d time.Duration) {
	coverage := capacity.Coverage{From: ago(d).Time, Until: s.Now}.Extend(time.Time{}, s.Now)
	s.Watchdog = &coordinationv1.Lease{Annotations: map[string]string{capacity.CoverageAnnotation: coverage}}
	for i := range s.Hosts {
		s.Hosts[i].Status.FaultsSince = new(ago(d))
		s.Hosts[i].Status.Hardware = hardware(i)
	}
}

// logOutage appends to the log of a node. An outage without a length still lasts.
func (s *simulation) logOutage(i int, why capacity.Why, since, length time.Duration) {
	entry := capacity.Entry{From: s.Now.Add(-since).Unix(), Why: why}
	if length > 0 {
		entry.To = s.Now.Add(length - since).Unix()
	}
	log := capacity.ReadLog(&s.Nodes[i], s.Now)
	log.Entries = append(log.Entries, entry)
	encoded, _ := json.Marshal(log)
	metav1.SetMetaDataAnnotation(&s.Nodes[i].ObjectMeta, capacity.LogAnnotation, string(encoded))
}

// loseGPU adds a past fault of the GPU in slot 5, which a reboot has cured.
func (s *simulation) loseGPU(i int, since, length time.Duration) {
	began := metav1.NewTime(s.Now.Add(-since).Truncate(time.Second))
	ended := metav1.NewTime(began.Add(length))
	s.logOutage(i, capacity.Why{Cause: capacity.Fault, Reason: gpuLost.Reason}, since, length)
	m := s.repair(i, fettlev1alpha1.MaintenanceSucceeded)
	m.Name = fmt.Sprintf("%s-%x", s.Nodes[i].Name, int(since.Hours()))
	m.CreationTimestamp = began
	m.Status.StartTime = &began
	m.Status.EndTime = &ended
	m.Status.Trigger = &fettlev1alpha1.Trigger{Check: gpuLost.Check, Reason: gpuLost.Reason, Subjects: gpuLost.Subjects, Since: began}
	m.Status.Attempts = []fettlev1alpha1.Attempt{{Action: fettlev1alpha1.StepReboot, StartTime: began, ActionTime: &began, EndTime: &ended, Result: fettlev1alpha1.AttemptSucceeded}}
	s.Hosts[i].Status.Faults = append(s.Hosts[i].Status.Faults, fettlev1alpha1.HostFault{
		Check: gpuLost.Check, Reason: gpuLost.Reason, Part: gpuAddress, Serial: gpuSerial(i), Class: "Broken", Start: began, End: &ended, EndedBy: "Rebooted",
	})
}

// awaitTechnician quarantines a node for its GPU in slot 5, or for its card mlx5_4.
func (s *simulation) awaitTechnician(i int, check fettlev1alpha1.HostCheck, since time.Duration) *fettlev1alpha1.Maintenance {
	var m *fettlev1alpha1.Maintenance
	if check.Reason == remapFailed.Reason {
		s.quarantineGPU(i)
		m = &s.Maintenances[len(s.Maintenances)-1]
	} else {
		m = s.repairPart(i, check, "service-reboot", fettlev1alpha1.MaintenanceQuarantined)
	}
	m.CreationTimestamp = ago(since)
	m.Status.Trigger.Since = ago(since)
	m.Status.EndTime = new(ago(since))
	s.logOutage(i, capacity.Why{Cause: capacity.Fault, Reason: check.Reason}, since, 0)
	return m
}

// silenceFan gives a healthy node a fault that a silence hides.
func (s *simulation) silenceFan(i int) {
	silenced := fettlev1alpha1.SilencedFault{Reason: "FanFailed", Part: "FAN3", Expires: ago(-oneDay)}
	s.Silences = append(s.Silences, fettlev1alpha1.Silence{
		Name: s.Nodes[i].Name + "-fan",
		Spec: fettlev1alpha1.SilenceSpec{NodeName: s.Nodes[i].Name, SilencedFault: silenced, Author: "on-call", Comment: "unused header"},
	})
	s.Hosts[i].Spec.Silences = append(s.Hosts[i].Spec.Silences, silenced)
	s.Hosts[i].Status.Faults = append(s.Hosts[i].Status.Faults, fettlev1alpha1.HostFault{
		Check: "bmc", Reason: "FanFailed", Part: "FAN3", Class: "ForInformation", Start: ago(time.Hour), Silenced: true,
	})
}

// threeWeeks returns GPU nodes with 21 days of records. Of each 100 nodes, the first two wait for a technician, the second for longer,
// and the third has a silenced fault. The first has failed before.
func threeWeeks(nodes int) *simulation {
	s := gpuFleet(nodes, nodeName)
	s.recordFor(21 * oneDay)
	for i := range nodes {
		shift := time.Duration(i*37%100) * time.Hour
		if i%10 == 0 {
			s.loseGPU(i, 20*oneDay-shift, 3*time.Hour)
		}
		s.logOutage(i, capacity.Updating, 14*oneDay-shift/2, 30*time.Minute)
		if i%100 == 0 {
			s.loseGPU(i, 10*oneDay-shift, 6*time.Hour)
		}
		if i%50 == 3 {
			s.logOutage(i, capacity.Why{Cause: capacity.Request, Reason: "hold"}, 9*oneDay-shift, 4*time.Hour)
			s.logOutage(i, capacity.Why{Cause: capacity.External, Reason: "Cordoned"}, 3*oneDay-shift/2, 2*time.Hour)
		}
		switch i % 100 {
		case 0:
			s.awaitTechnician(i, remapFailed, 5*time.Hour+time.Duration(i)*time.Minute)
		case 1:
			s.awaitTechnician(i, portLost, 30*time.Hour+time.Duration(i)*time.Minute)
		case 2:
			s.silenceFan(i)
		}
	}
	return s
}

// asTechnician removes what the role fettle-technician may not read.
func (s *simulation) asTechnician() *simulation {
	s.omitted = omissions{topicRollouts, topicRules, topicOperations}
	s.HostWorks = nil
	s.Rules = nil
	s.Watchdog = nil
	s.NodeWrights = nodeWrightsOn(s.Nodes)
	return s
}
