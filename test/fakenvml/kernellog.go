package fakenvml

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/test/must"
)

// KernelLog stands in for /dev/kmsg, which containers share with the test host. It is a pseudo-terminal, which also returns one
// line for each read. Unlike the real log, it delivers each record only once.
type KernelLog struct {
	// Path is the device to mount at /dev/kmsg.
	Path string

	host     *Host
	master   *os.File
	sequence int
}

// NewKernelLog returns an empty log that is closed at the end of the test.
func (h *Host) NewKernelLog() *KernelLog {
	h.t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must.NoError(h.t, err)
	h.t.Cleanup(func() { must.NoError(h.t, master.Close()) })
	must.NoError(h.t, unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	must.NoError(h.t, err)
	return &KernelLog{Path: fmt.Sprint("/dev/pts/", number), host: h, master: master}
}

// Print logs a warning of the kernel.
func (l *KernelLog) Print(message string) {
	l.host.t.Helper()
	var now unix.Timespec
	must.NoError(l.host.t, unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
	_, err := fmt.Fprintf(l.master, "4,%d,%d,-;%s\n", l.sequence, time.Duration(now.Nano()).Microseconds(), message)
	must.NoError(l.host.t, err)
	l.sequence++
}
