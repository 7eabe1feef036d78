package gpu

import (
	"context"
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-versions check.
const (
	DriverVersionNotAccepted = "DriverVersionNotAccepted"
	VBIOSVersionNotAccepted  = "VBIOSVersionNotAccepted"
)

// versionsReasons are part of the public API.
var versionsReasons = reasons.Table{
	{Name: DriverVersionNotAccepted, Severity: reasons.Fatal, Driver: reasons.DriverStarting, Description: "the version of the NVIDIA driver is not in the configured list", Action: "install an accepted driver, or add the version in the message to the check's driver option"},
	{Name: VBIOSVersionNotAccepted, Severity: reasons.Fatal, StaysOpen: reasons.Configured, Description: "the VBIOS version of a GPU is not in the configured list", Action: "update the firmware of the GPU named in the message, or add its version to the check's vbios option"},
	gpuNotSampled, pciUnreadable,
}

// VersionsOptions configures the gpu-versions check.
type VersionsOptions struct {
	Driver []VersionPattern `key:"driver" doc:"accepted driver versions, e.g. 570.133.20 or 580.*; empty: any"`
	VBIOS  []VersionPattern `key:"vbios" doc:"accepted VBIOS versions, e.g. 96.00.74.00.0D; each GPU must have one of them; empty: any"`
}

// VersionPattern is a version in which * stands for any text. Case does not matter.
type VersionPattern string

var versionPattern = regexp.MustCompile(`^(?:\*|[[:xdigit:]]+\*|[[:xdigit:]*]+(?:\.[[:xdigit:]*]+)+)$`)

// UnmarshalText rejects text that no version can match, such as a range or only a driver's branch.
func (p *VersionPattern) UnmarshalText(text []byte) error {
	if !versionPattern.Match(text) {
		return errors.New("is not a valid version")
	}
	*p = VersionPattern(text)
	return nil
}

// Allowed describes the values that UnmarshalText accepts.
func (VersionPattern) Allowed() string {
	return "a whole version as shown by nvidia-smi -q, in which * stands for any text"
}

// Versions is the "gpu-versions" check. It compares the driver and VBIOS versions with the configured lists.
//
// It is not part of gpu-driver, whose failure would hide the hardware faults that the checks after it find.
var Versions = probes.Define(probes.Kind{
	Name:        "gpu-versions",
	Condition:   condition,
	Description: "Checks that the driver and each GPU's VBIOS have an accepted version. It applies only if versions are configured.",
	Reads:       "the driver and VBIOS versions from NVML",
	Needs:       "the same as gpu-nvml",
	Costs:       "no extra sample; it shares that of gpu-nvml",
	Reasons:     versionsReasons,
	Interval:    60 * time.Second,
	Timeout:     sampleTimeout,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
	DependsOn:   []string{checkNVML},
	Replaceable: true,
}, func() VersionsOptions { return VersionsOptions{} }, func(env probes.Env, o VersionsOptions) probes.Probe {
	return versionsProbe{sampler: &sampler{machine: env.NVIDIA}, VersionsOptions: o}
})

type versionsProbe struct {
	*sampler
	VersionsOptions
}

func (p versionsProbe) Run(ctx context.Context) health.Result {
	if len(p.Driver)+len(p.VBIOS) == 0 {
		return probes.NotApplicable("no accepted versions are configured")
	}
	sample, earlyResult := p.sample(ctx)
	if earlyResult != nil {
		return *earlyResult
	}
	return p.evaluate(sample)
}

func (o VersionsOptions) evaluate(sample protocol.Sample) health.Result {
	if isRejected(sample.Driver, o.Driver) {
		driver := probes.ResultFor(versionsReasons, DriverVersionNotAccepted, "the driver has version %s; accepted: %v", sample.Driver, o.Driver)
		return health.First(driver, o.evaluateDevices(sample))
	}
	return o.evaluateDevices(sample)
}

func (o VersionsOptions) evaluateDevices(sample protocol.Sample) health.Result {
	var rejected []string
	incomplete := len(sample.Unreached) > 0 || len(sample.Devices) == 0
	for _, d := range sample.Devices {
		incomplete = incomplete || d.VBIOS == ""
		if isRejected(d.VBIOS, o.VBIOS) {
			rejected = append(rejected, d.PCI+" has "+d.VBIOS)
		}
	}
	switch {
	case len(rejected) > 0:
		return probes.ResultFor(versionsReasons, VBIOSVersionNotAccepted, "VBIOS: GPU %s; accepted: %v", joinSorted(rejected), o.VBIOS).About(addressesIn(rejected)...)
	case len(o.Driver) > 0 && sample.Driver == "":
		return probes.ResultFor(versionsReasons, GPUNotSampled, "NVML does not report the driver's version")
	case len(o.VBIOS) > 0 && incomplete:
		return probes.ResultFor(versionsReasons, GPUNotSampled, "NVML does not report the VBIOS version of every GPU")
	}
	return probes.OK("the versions are accepted")
}

// isRejected reports whether a version is known and is missing from a list that is not empty.
func isRejected(version string, accepted []VersionPattern) bool {
	return version != "" && len(accepted) > 0 && !slices.ContainsFunc(accepted, func(p VersionPattern) bool {
		matches, _ := path.Match(strings.ToLower(string(p)), strings.ToLower(version)) // UnmarshalText has validated it
		return matches
	})
}
