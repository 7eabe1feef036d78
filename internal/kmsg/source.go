package kmsg

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/hostfs"
)

// source gives the records of the kernel's log, from the oldest that the kernel still has.
type source interface {
	// next gives one, which is good until next is called again; with wait, once there is one. Without it is errNone where
	// there is none at present. errOverrun says that some were overwritten, errInterrupted that interrupt was called.
	next(wait bool) (line, error)
	// rewind goes back to the oldest record.
	rewind() error
	// interrupt ends a next that runs, or the one after it where none does. Any goroutine may call it.
	interrupt()
	// numbered : the numbers of records are the kernel's.
	numbered() bool
	Close() error
}

var (
	errNone        = errors.New("no record at present")
	errOverrun     = errors.New("records were overwritten before they were read")
	errInterrupted = errors.New("interrupted")
)

// ErrNoLog says that there is no log of a kernel here: the machine is a container, whose log is its host's.
var ErrNoLog = errors.New("the machine has no kernel log of its own")

const devicePath = "/dev/kmsg"

// open opens the best source there is.
func open(host *hostfs.Root) (source, error) {
	st, err := host.Stat(devicePath)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: there is no %s", ErrNoLog, devicePath)
	case err != nil:
		return nil, err
	case st.Mode()&fs.ModeCharDevice == 0:
		return nil, fmt.Errorf("%w: %s is not a device", ErrNoLog, devicePath)
	}
	file, err := host.Open(devicePath)
	if err == nil {
		return openDevice(file)
	}
	if !errors.Is(err, fs.ErrPermission) {
		return nil, err
	}
	// A container's devices are few, but the kernel may be asked by a call of its own.
	asked, failed := openCall()
	if failed == nil {
		return asked, nil
	}
	if _, container := host.Stat("/run/systemd/container"); container == nil {
		return nil, fmt.Errorf("%w: it is a container, which may not read its host's", ErrNoLog)
	}
	return nil, fmt.Errorf("%w, and %w", err, failed)
}

// device is /dev/kmsg. Each read of it gives one record.
type device struct {
	file *os.File
	raw  syscall.RawConn
	// buffer holds what the kernel writes at most (CONSOLE_EXT_LOG_MAX).
	buffer [8 << 10]byte
	// try reads once, for next, which says whether to wait. It is made once, as every record needs it.
	try    func(fd uintptr) (done bool)
	wait   bool
	n      uintptr
	failed unix.Errno
}

func openDevice(file *os.File) (*device, error) {
	raw, err := file.SyscallConn()
	if err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("read %s: %w", devicePath, err)
	}
	d := &device{file: file, raw: raw}
	d.try = func(fd uintptr) bool {
		// The file does not block, so the scheduler need not know of the call: in a storm that keeps its monitor thread awake.
		d.n, _, d.failed = unix.RawSyscall(unix.SYS_READ, fd, uintptr(unsafe.Pointer(&d.buffer)), uintptr(len(d.buffer)))
		return !d.wait || d.failed != unix.EAGAIN
	}
	return d, nil
}

func (d *device) next(wait bool) (line, error) {
	d.wait = wait
	err := d.raw.Read(d.try)
	failed := d.failed
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		_ = d.file.SetReadDeadline(time.Time{}) // failing, the next read says why
		return line{}, errInterrupted
	case err != nil:
		return line{}, fmt.Errorf("read %s: %w", devicePath, err)
	case failed == unix.EAGAIN, failed == unix.EINTR:
		return line{}, errNone
	case failed == unix.EPIPE, failed == unix.EINVAL: // overwritten; larger than the buffer, and passed over
		return line{}, errOverrun
	case failed != 0:
		return line{}, fmt.Errorf("read %s: %w", devicePath, failed)
	case d.n == 0:
		return line{}, fmt.Errorf("read %s: it ended", devicePath)
	}
	return parseDevice(d.buffer[:d.n])
}

func (d *device) rewind() error {
	var failed error
	err := d.raw.Control(func(fd uintptr) { _, failed = unix.Seek(int(fd), 0, unix.SEEK_SET) })
	if err = errors.Join(err, failed); err != nil {
		return fmt.Errorf("read %s from its beginning: %w", devicePath, err)
	}
	return nil
}

func (d *device) interrupt() { _ = d.file.SetReadDeadline(time.Unix(1, 0)) } // failing, it is closed and nothing waits

func (d *device) numbered() bool { return true }

func (d *device) Close() error { return d.file.Close() }
