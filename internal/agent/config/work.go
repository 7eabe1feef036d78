package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/fettle-dev/fettle/internal/packages/space"
	"github.com/fettle-dev/fettle/internal/probes"
)

// Work configures how the agent applies NodeWright packages to its host.
type Work struct {
	Disabled     bool          `key:"disabled" doc:"apply no packages to the host; an unparsable flag or variable counts as true" restart:"true" unreadable:"true"`
	PlanDir      string        `key:"planFolder" doc:"directory with the NodeWright manifests of a host without a cluster" is:"abspath" restart:"true"`
	Labels       []Label       `key:"labels" doc:"host labels that nodeSelectors are matched against, in addition to kubernetes.io/hostname, kubernetes.io/os and kubernetes.io/arch"`
	StateDir     string        `key:"stateFolder" doc:"persistent directory on the host for package state, images and the inputs of steps" default:"work in stateDir" is:"abspath" restart:"true"`
	StepDir      string        `key:"stepFolder" doc:"directory on the host that fettle-step is copied to; if you set it, it must allow execution, because the agent handles noexec and SELinux only for the default" default:"bin in stateDir" is:"abspath" restart:"true"`
	StepBinary   string        `key:"stepProgram" doc:"fettle-step binary to copy; empty: the one next to the agent's binary" is:"abspath" restart:"true"`
	PackageRoot  string        `key:"packageRoot" doc:"directory on the host into which packages are unpacked (NodeWright's COPY_DIR_ROOT)" is:"abspath" restart:"true"`
	LogRoot      string        `key:"logRoot" doc:"directory on the host for the logs of steps" is:"abspath" restart:"true"`
	Images       Images        `key:"images" doc:"sources and size limits of package images" restart:"true"`
	Defaults     PackageLimits `key:"defaults" doc:"settings for packages that do not set their own"`
	Recheck      Recheck       `key:"recheck" doc:"drift detection for complete packages"`
	HealthLimit  time.Duration `key:"healthLimit" doc:"how long a NodeWright waits after an interrupt for the checks to recover, before it fails; 0s: do not wait" min:"0s" max:"24h"`
	HealthIgnore []string      `key:"healthIgnore" doc:"checks that healthLimit does not wait for"`

	IgnoreInhibitors bool `key:"ignoreInhibitors" doc:"request a reboot even while another program blocks shutdowns; systemd 257 and newer reject such a request" restart:"true"`
	ReapplyOnReboot  bool `key:"reapplyOnReboot" doc:"apply all packages again, including their interrupts, after a reboot that no package requested (NodeWright's REAPPLY_ON_REBOOT)" restart:"true"`

	// StepDirIsDefault is true if the user did not set work.stepFolder.
	StepDirIsDefault bool
}

// Images configures how package images are pulled.
type Images struct {
	Mirrors          []Mirror     `key:"mirrors" doc:"mirrors to try before the registry, in order"`
	CredentialsFile  string       `key:"credentialsFile" doc:"file with pull credentials in the format of ~/.docker/config.json; it is read at every pull" is:"abspath"`
	CAFile           string       `key:"caFile" doc:"PEM file on the host with CA certificates of registries, trusted in addition to the host's; it is read at every pull" is:"abspath"`
	IgnoreNode       bool         `key:"ignoreNodeSettings" doc:"do not use the registry settings of containerd or CRI-O, the node's Docker credentials or the kubelet's credential provider plugins; CRI-O's policy.json still applies"`
	IgnoreSignatures bool         `key:"ignoreSignatures" doc:"run images for which CRI-O's policy.json requires a signature, which the agent cannot verify; images that it rejects stay rejected"`
	MaxSize          probes.Bytes `key:"maxSize" doc:"maximum unpacked size of an image"`
	MaxEntries       int          `key:"maxEntries" doc:"maximum number of files and directories in an image" min:"1"`
	Reserve          probes.Bytes `key:"reserve" doc:"space that the files of packages leave free on a file system; with the default, they also leave 15% free where the kubelet would evict pods"`
}

// Mirror is a mirror of an image registry.
type Mirror struct {
	Registry string `key:"registry" doc:"registry to mirror, such as ghcr.io; empty: all"`
	Endpoint string `key:"endpoint" doc:"replacement for the registry in image names, such as mirror.example.com:5000"`
}

// Validate rejects an endpoint that is empty or has a URL scheme.
func (m Mirror) Validate(report func(problem, allowed string, keys ...string)) {
	if m.Endpoint == "" || strings.Contains(m.Endpoint, "://") {
		report(fmt.Sprintf("%q is not a valid mirror endpoint", m.Endpoint), "a host with an optional port and path, e.g. mirror.example.com:5000/ghcr", "endpoint")
	}
}

// PackageLimits are the defaults for packages that do not set their own limits.
type PackageLimits struct {
	StageTimeout     time.Duration `key:"stageTimeout" doc:"time limit of one attempt at a stage; 0s: no limit" min:"0s"`
	Retries          int           `key:"retries" doc:"number of retries of a failed stage" min:"0" max:"100"`
	FailedTTL        time.Duration `key:"failedTTL" doc:"time after which a stage that has used up its retries runs again; 0s: never" min:"0s"`
	GracefulShutdown time.Duration `key:"gracefulShutdown" doc:"how long a stopped step has to exit" min:"1s" max:"24h"`
	CPURequest       Quantity      `key:"cpuRequest" doc:"share of CPU time when the CPUs are busy; 1 equals the share of a normal service"`
	CPULimit         Quantity      `key:"cpuLimit" doc:"maximum CPU use of a step; empty: no limit"`
	MemoryRequest    Quantity      `key:"memoryRequest" doc:"memory of a step that is protected from reclaim"`
	MemoryLimit      Quantity      `key:"memoryLimit" doc:"maximum memory use of a step; empty: no limit"`
}

// Recheck configures drift detection.
type Recheck struct {
	Interval time.Duration `key:"interval" doc:"time between runs of the check steps of complete packages; 0s: never" min:"0s" max:"720h"`
	Reapply  bool          `key:"reapply" doc:"if a check step fails, run its stage and all later stages again, including interrupts"`
}

// Validate rejects an interval so short that rechecks would run almost continuously.
func (r Recheck) Validate(report func(problem, allowed string, keys ...string)) {
	if r.Interval != 0 && r.Interval < time.Minute {
		report(fmt.Sprintf("%s is too short: each check step starts a systemd service", r.Interval), "0s, or at least 1m", "interval")
	}
}

// DefaultWork returns defaults that suit a typical cluster node.
func DefaultWork() Work {
	return Work{
		PlanDir: "/etc/fettle/plan.d", PackageRoot: "/var/lib/skyhook", LogRoot: "/var/log/skyhook", HealthLimit: 15 * time.Minute,
		Images:   Images{MaxSize: 20 << 30, MaxEntries: 500_000, Reserve: space.DefaultReserve},
		Defaults: PackageLimits{StageTimeout: time.Hour, Retries: 3, FailedTTL: 24 * time.Hour, GracefulShutdown: 30 * time.Second},
	}
}

// setDerivedDefaults sets the directories whose defaults depend on stateDir.
func (w *Work) setDerivedDefaults(stateDir string, isSet func(path string) bool) {
	if !isSet("work.stateFolder") {
		w.StateDir = filepath.Join(stateDir, "work")
	}
	w.StepDirIsDefault = !isSet("work.stepFolder")
	if w.StepDirIsDefault {
		w.StepDir = filepath.Join(stateDir, "bin")
	}
}

// Label is a host label in the form KEY=VALUE.
type Label string

// UnmarshalText rejects text that is not a valid Node label.
func (l *Label) UnmarshalText(text []byte) error {
	key, value, found := strings.Cut(string(text), "=")
	switch {
	case !found:
		return errors.New("has no value")
	case len(validation.IsQualifiedName(key)) > 0:
		return fmt.Errorf("has an invalid label key: %s", strings.Join(validation.IsQualifiedName(key), "; "))
	case len(validation.IsValidLabelValue(value)) > 0:
		return fmt.Errorf("has an invalid label value: %s", strings.Join(validation.IsValidLabelValue(value), "; "))
	}
	*l = Label(text)
	return nil
}

// Allowed describes the values that UnmarshalText accepts.
func (Label) Allowed() string { return "KEY=VALUE, e.g. gpu=true or example.com/rack=a3" }

// Pair returns the label's key and value.
func (l Label) Pair() (key, value string) {
	key, value, _ = strings.Cut(string(l), "=")
	return key, value
}

// Quantity is a Kubernetes resource quantity. The empty string means unset.
type Quantity string

// UnmarshalText accepts a positive quantity or the empty string.
func (q *Quantity) UnmarshalText(text []byte) error {
	if len(text) > 0 {
		parsed, err := resource.ParseQuantity(string(text))
		if err != nil {
			return errors.New("is not a quantity")
		}
		if parsed.Sign() <= 0 {
			return errors.New("must be greater than 0")
		}
	}
	*q = Quantity(text)
	return nil
}

// Allowed describes the values that UnmarshalText accepts.
func (Quantity) Allowed() string { return "a quantity, e.g. 500m for CPU or 2Gi for memory" }

// Milli returns the quantity in thousandths, or 0 if it is unset.
func (q Quantity) Milli() int64 { return q.parsed().MilliValue() }

// Value returns the quantity, or 0 if it is unset.
func (q Quantity) Value() int64 { return q.parsed().Value() }

func (q Quantity) parsed() *resource.Quantity {
	parsed, err := resource.ParseQuantity(string(q))
	if err != nil { // q is empty
		return &resource.Quantity{}
	}
	return &parsed
}
