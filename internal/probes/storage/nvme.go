package storage

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the nvme-health check.
const (
	NVMeFailing     = "NVMeCriticalWarning"
	NVMeUnreadable  = "NVMeHealthUnreadable"
	NVMeTemperature = "NVMeTemperature"
	NVMeMediaErrors = "NVMeMediaErrors"
	NVMeWorn        = "NVMeWorn"
)

// nvmeReasons is part of the public API. Earlier reasons take precedence.
var nvmeReasons = reasons.Table{
	{Name: NVMeFailing, Severity: reasons.Fatal, Class: reasons.NeedsService, Lasts: reasons.ForLife, Description: "an NVMe disk reports that it is at risk of losing data, or has become read-only", Diagnosis: "run nvme smart-log", Action: "back up the disk and replace it"},
	{Name: NVMeUnreadable, Severity: reasons.Unknown, Description: "the health log of an NVMe disk could not be read", Action: "see the message; the agent needs CAP_SYS_ADMIN and access to /dev/nvmeN"},
	{Name: NVMeTemperature, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "the temperature of an NVMe disk is outside its limits", Action: "check the host's fans and airflow"},
	{Name: NVMeMediaErrors, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "an NVMe disk has had unrecoverable data errors", Diagnosis: "run nvme error-log", Action: "replace the disk, or set mediaErrors above its current count"},
	{Name: NVMeWorn, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "an NVMe disk has used almost all of its rated write endurance", Action: "plan to replace the disk"},
}

// NVMeOptions configures an nvme-health check.
type NVMeOptions struct {
	WornPercent int `key:"wornPercent" doc:"percentage of a disk's rated endurance used at which the check is degraded; 0 disables it" min:"0" max:"255"`
	MediaErrors int `key:"mediaErrors" doc:"number of media errors over a disk's lifetime at which the check is degraded; 0 disables it" min:"0" max:"1000000"`
}

// NVMe is the "nvme-health" kind. It evaluates the health data that the host's NVMe disks report.
//
// It reads the health log page of each PCIe controller. NVMe over Fabrics controllers are skipped, because their disks
// are in other hosts. The command runs in the prober child process, because it hangs if the disk does. It requires
// CAP_SYS_ADMIN, so the check exists only if it is configured.
var NVMe = probes.Define(probes.Kind{
	Name:        "nvme-health",
	Condition:   "fettle.dev/StorageReady",
	Description: "Queries NVMe disks for critical warnings, spare blocks, temperature, wear and media errors.",
	Reads:       "/sys/class/nvme, and log page 2 of each controller",
	Needs:       "CAP_SYS_ADMIN and /dev/nvmeN, which the agent does not have by default",
	Costs:       "one command per disk in the long-lived prober child process",
	Reasons:     nvmeReasons,
	Interval:    5 * time.Minute,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
	Template:    true,
}, func() NVMeOptions { return NVMeOptions{WornPercent: 95, MediaErrors: 1} }, func(env probes.Env, o NVMeOptions) probes.Probe {
	return nvmeProbe{env: env, NVMeOptions: o}
})

// Byte offsets in, and size of, the "SMART / Health Information" log page of the NVM Express Base Specification.
const (
	nvmeWarningsAt    = 0
	nvmeUsedAt        = 5
	nvmeMediaErrorsAt = 160
	nvmePageSize      = 512
)

// nvmeWarnings lists the bits of the Critical Warning field, starting with the lowest.
var nvmeWarnings = []struct{ reason, detail string }{
	{NVMeFailing, "is running out of spare blocks"},
	{NVMeTemperature, "is too hot or too cold"},
	{NVMeFailing, "is no longer reliable"},
	{NVMeFailing, "has become read-only"},
	{NVMeFailing, "cannot save its cache on power loss"},
	{NVMeFailing, "has failed persistent memory"},
}

type nvmeProbe struct {
	env probes.Env
	NVMeOptions
}

func (p nvmeProbe) Run(ctx context.Context) health.Result {
	transports, err := readAttributes(p.env.Host, "/sys/class/nvme", "transport", "nvme")
	if err != nil {
		return probes.ResultFor(nvmeReasons, NVMeUnreadable, "%v", err)
	}
	maps.DeleteFunc(transports, func(_, transport string) bool { return transport != "pcie" })
	if len(transports) == 0 {
		return probes.NotApplicable("the host has no NVMe disks")
	}
	names := slices.Sorted(maps.Keys(transports))
	pages, errs := make([][]byte, len(names)), make([]error, len(names))
	var wg sync.WaitGroup // query concurrently, so that a hung disk does not make the others time out
	for i, name := range names {
		wg.Go(func() { pages[i], errs[i] = p.env.Files.NVMeHealth(ctx, p.env.Host.Path("/dev/"+name)) })
	}
	wg.Wait()
	found := findings{}
	for i, name := range names {
		if errs[i] != nil {
			found.add(NVMeUnreadable, name, describeQueryError(name, errs[i]))
			continue
		}
		p.evaluate(found, name, pages[i])
	}
	return found.result(nvmeReasons, "all NVMe disks report good health")
}

// describeQueryError describes a failed device query. The text does not change between runs.
func describeQueryError(name string, err error) string {
	if errors.Is(err, probes.ErrHung) {
		return name + " does not respond"
	}
	return fmt.Sprintf("%s cannot be queried: %v", name, cause(err))
}

// evaluate adds the problems in a health log page to found. Messages name the thresholds, because the measured values
// change.
func (o NVMeOptions) evaluate(found findings, name string, page []byte) {
	if len(page) != nvmePageSize {
		found.add(NVMeUnreadable, name, name+" returned an invalid health log page")
		return
	}
	for bit, w := range nvmeWarnings {
		if page[nvmeWarningsAt]&(1<<bit) != 0 {
			found.add(w.reason, name, name+" "+w.detail)
		}
	}
	if o.MediaErrors > 0 && binary.LittleEndian.Uint64(page[nvmeMediaErrorsAt:]) >= uint64(o.MediaErrors) {
		found.add(NVMeMediaErrors, name, fmt.Sprintf("%s has had %d or more media errors", name, o.MediaErrors))
	}
	if o.WornPercent > 0 && int(page[nvmeUsedAt]) >= o.WornPercent {
		found.add(NVMeWorn, name, fmt.Sprintf("%s has used at least %d%% of its rated endurance", name, o.WornPercent))
	}
}
