package command

import (
	"fmt"
	"os"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
)

// compareWithLog compares the recorded verdicts with those of a saved log alone. A recording combines the log with this
// host's devices and mounts, which can dismiss a fault. That is an error unless this host may have written the log.
func compareWithLog(ofLog, recorded checkReport, own *fettlev1alpha1.HostHardware) (warnings []string, err error) {
	severity := map[string]int{string(health.Degraded): 1, string(health.Fatal): 2}
	for _, got := range recorded.Checks {
		at := slices.IndexFunc(ofLog.Checks, func(c reportCheck) bool { return c.Name == got.Name })
		if at < 0 || severity[got.Verdict] >= severity[ofLog.Checks[at].Verdict] {
			continue
		}
		want := ofLog.Checks[at]
		difference := fmt.Sprintf("%s is %s (%s) for the log alone, but %s with the devices and mounts of this host", want.Name, want.Verdict, want.Reason, got.Verdict)
		applies := got.Verdict != string(health.NotApplicable)
		if !applies || !mayHaveWritten(ofLog.KernelLog.Hosts, recorded.Node, own) {
			return nil, fmt.Errorf("%s; record on the node that wrote the log, or share the log itself", difference)
		}
		warnings = append(warnings, difference)
	}
	return warnings, nil
}

// mayHaveWritten reports whether a log names this host. A log without names may be from any host with GPUs or RDMA cards.
func mayHaveWritten(hostsInLog []string, node string, own *fettlev1alpha1.HostHardware) bool {
	if len(hostsInLog) == 0 {
		return len(own.GPUs)+len(own.RDMACards) > 0
	}
	short := func(name string) string { return strings.ToLower(strings.Split(name, ".")[0]) }
	hostname, _ := os.Hostname() // an empty name matches nothing
	return slices.ContainsFunc(hostsInLog, func(name string) bool { return short(name) == short(node) || short(name) == short(hostname) })
}
