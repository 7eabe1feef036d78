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

// Reasons of nvme-health.
const (
	NVMeFailing     = "NVMeCriticalWarning"
	NVMeUnreadable  = "NVMeHealthUnreadable"
	NVMeTemperature = "NVMeTemperature"
	NVMeMediaErrors = "NVMeMediaErrors"
	NVMeWorn        = "NVMeWorn"
)

// nvmeReasons are API. They are in the order in which the worse is told.
var nvmeReasons = reasons.Table{
	{Name: NVMeFailing, Severity: reasons.Fatal, Says: "an NVMe disk warns that it is about to lose data, or takes no writes any more", Do: "see nvme smart-log; save what is on the disk and replace it"},
	{Name: NVMeUnreadable, Severity: reasons.Unknown, Says: "an NVMe disk did not tell its health", Do: "see the message; the agent needs CAP_SYS_ADMIN and must be let open /dev/nvmeN"},
	{Name: NVMeTemperature, Severity: reasons.Degraded, Says: "the temperature of an NVMe disk is beyond its own limits", Do: "see the machine's fans and the flow of air"},
	{Name: NVMeMediaErrors, Severity: reasons.Degraded, Says: "an NVMe disk has had data that it could not recover", Do: "see nvme error-log; replace the disk, or raise mediaErrors above what it has had"},
	{Name: NVMeWorn, Severity: reasons.Degraded, Says: "an NVMe disk has taken nearly all the writes that it is made for", Do: "replace the disk when it suits"},
}

// NVMeOptions configure an nvme-health check.
type NVMeOptions struct {
	WornPercent int `key:"wornPercent" doc:"degraded when a disk has used this share of its life; 0: off" min:"0" max:"255"`
	MediaErrors int `key:"mediaErrors" doc:"degraded when a disk has had so many media errors in its life; 0: off" min:"0" max:"1000000"`
}

// NVMe is the kind "nvme-health": what do the machine's NVMe disks say of themselves?
//
// It asks each controller on the PCI bus for its log page of health, in the prober child, since the command hangs with the
// disk. Those of fabrics stand for disks of other machines. That takes CAP_SYS_ADMIN, which is why there is no such check
// unless it is asked for.
var NVMe = probes.Define(probes.Kind{
	Name:        "nvme-health",
	Condition:   "fettle.dev/StorageReady",
	Description: "Asks NVMe disks for their critical warnings, spare blocks, temperature, wear and media errors.",
	Reads:       "/sys/class/nvme, and log page 2 of each controller",
	Needs:       "CAP_SYS_ADMIN and /dev/nvmeN, which the agent as shipped has not",
	Costs:       "a command for each disk in the prober, a child that stays",
	Reasons:     nvmeReasons,
	Interval:    5 * time.Minute,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
	Template:    true,
}, func() NVMeOptions { return NVMeOptions{WornPercent: 95, MediaErrors: 1} }, func(env probes.Env, o NVMeOptions) probes.Probe {
	return nvmeLook{env: env, NVMeOptions: o}
})

// Places in the log page "SMART / Health Information" of the NVM Express Base Specification, in bytes.
const (
	nvmeWarningsAt    = 0
	nvmeUsedAt        = 5
	nvmeMediaErrorsAt = 160
	nvmePageSize      = 512
)

// nvmeWarnings are the bits of the critical warning, from the lowest.
var nvmeWarnings = []struct{ reason, words string }{
	{NVMeFailing, "runs out of spare blocks"},
	{NVMeTemperature, "is too hot or too cold"},
	{NVMeFailing, "is not reliable any more"},
	{NVMeFailing, "has become read-only"},
	{NVMeFailing, "cannot save its cache when power fails"},
	{NVMeFailing, "has persistent memory that failed"},
}

type nvmeLook struct {
	env probes.Env
	NVMeOptions
}

func (l nvmeLook) Run(ctx context.Context) health.Result {
	transports, err := states(l.env.Host, "/sys/class/nvme", "transport", "nvme")
	if err != nil {
		return probes.Because(nvmeReasons, NVMeUnreadable, "%v", err)
	}
	maps.DeleteFunc(transports, func(_, transport string) bool { return transport != "pcie" })
	if len(transports) == 0 {
		return probes.NotApplicable("the machine has no NVMe disk")
	}
	names := slices.Sorted(maps.Keys(transports))
	pages, errs := make([][]byte, len(names)), make([]error, len(names))
	var asking sync.WaitGroup // all at once: one that hangs is not to take the time of the others
	for i, name := range names {
		asking.Go(func() { pages[i], errs[i] = l.env.Files.NVMeHealth(ctx, l.env.Host.Path("/dev/"+name)) })
	}
	asking.Wait()
	found := findings{}
	for i, name := range names {
		if errs[i] != nil {
			found.add(NVMeUnreadable, unanswered(name, errs[i]))
			continue
		}
		l.judge(found, name, pages[i])
	}
	return found.worst(nvmeReasons, "the NVMe disks say that they are well")
}

// unanswered words why a device told nothing, the same at each look.
func unanswered(name string, err error) string {
	if errors.Is(err, probes.ErrHung) {
		return name + " does not answer"
	}
	return fmt.Sprintf("%s cannot be asked: %v", name, cause(err))
}

// judge words the bounds, not the figures: those change.
func (o NVMeOptions) judge(found findings, name string, page []byte) {
	if len(page) != nvmePageSize {
		found.add(NVMeUnreadable, name+" answers with something else than its health")
		return
	}
	for bit, w := range nvmeWarnings {
		if page[nvmeWarningsAt]&(1<<bit) != 0 {
			found.add(w.reason, name+" "+w.words)
		}
	}
	if o.MediaErrors > 0 && binary.LittleEndian.Uint64(page[nvmeMediaErrorsAt:]) >= uint64(o.MediaErrors) {
		found.add(NVMeMediaErrors, fmt.Sprintf("%s has had %d or more media errors", name, o.MediaErrors))
	}
	if o.WornPercent > 0 && int(page[nvmeUsedAt]) >= o.WornPercent {
		found.add(NVMeWorn, fmt.Sprintf("%s has used %d%% of its life or more", name, o.WornPercent))
	}
}
