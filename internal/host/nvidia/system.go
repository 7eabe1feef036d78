package nvidia

import (
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// System gives access to the NVIDIA devices and driver of a host. It is safe for concurrent use.
type System struct {
	host *hostfs.Root
	// kernel is the root from which /sys and /proc are read.
	kernel      *hostfs.Root
	processRoot *hostfs.Root // this process's root, if it is used as kernel
	getenv      func(string) string
	// recording is nil unless the System records or replays. Its content is guarded by mu.
	recording *Recording
	replays   bool

	mu          sync.Mutex
	deviceKinds map[string]deviceKind // all devices on the bus at the last scan
	scanned     Inventory
	scannedAt   time.Time
	settings    Settings
	last        *Reading
	pending     *pendingSample // nil if no sample is in progress
	active      *session       // the session that is taking the pending sample
	idle        *session       // kept open for the next sample
	stuck       *session       // killed, but its process has not exited
	closed      bool
	// releasedUntil is the time at which sampling resumes after Release.
	releasedUntil time.Time
	// yielded counts unfinished Yield calls. While it is positive, no session stays open between samples.
	yielded int
	uses    map[*use]bool
	// resetsExpected holds the checks whose current result asks for a GPU reset.
	resetsExpected map[string]bool

	addressByMinor sync.Map // int to string
}

// New returns a System. It does not scan for devices yet. getenv reads the agent's environment, which may name the
// driver root.
//
// If a container has the host's root without its submounts, the container's own /sys and /proc are used. They show the
// same devices.
func New(host *hostfs.Root, getenv func(string) string) *System {
	m := &System{host: host, kernel: host, getenv: getenv, resetsExpected: map[string]bool{}, uses: map[*use]bool{}}
	if _, err := host.Stat("/sys/bus"); err != nil {
		if own, err := host.OpenProcessRoot(); err == nil {
			m.processRoot, m.kernel = own, own
		}
	}
	return m
}
