package kmsg

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// source returns the records of the kernel log, starting with the oldest.
type source interface {
	// next returns the next record, which is valid until the following call. If there is none, it blocks if wait is set
	// and returns errNoRecord otherwise. It returns errOverrun if records were overwritten, and errInterrupted after a
	// call of interrupt.
	next(wait bool) (line, error)
	// rewind seeks to the oldest record.
	rewind() error
	// interrupt aborts the running call of next, or the following call if none is running. It is safe to call from any
	// goroutine.
	interrupt()
	// numbered reports whether the sequence numbers come from the kernel.
	numbered() bool
	Close() error
}

var (
	errNoRecord    = errors.New("no record available")
	errOverrun     = errors.New("records were overwritten before they were read")
	errInterrupted = errors.New("interrupted")
)

// ErrNoLog means that there is no kernel log to read, because the host is a container that shares another host's
// kernel.
var ErrNoLog = errors.New("the host has no kernel log")

const devicePath = "/dev/kmsg"

// open opens /dev/kmsg, or falls back to syslog(2).
func open(host *hostfs.Root) (source, error) {
	st, err := host.Stat(devicePath)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: %s does not exist", ErrNoLog, devicePath)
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
	// A container may not open most devices, but syslog(2) may still be allowed.
	polled, failed := openSyslog()
	if failed == nil {
		return polled, nil
	}
	if _, container := host.Stat("/run/systemd/container"); container == nil {
		return nil, fmt.Errorf("%w: it is a container without access to its host's log", ErrNoLog)
	}
	return nil, fmt.Errorf("reading the kernel log needs root or CAP_SYSLOG: %w, and %w", err, failed)
}

// maxRecord is the maximum size of a record, in bytes (CONSOLE_EXT_LOG_MAX).
const maxRecord = 8 << 10

// device reads /dev/kmsg, which returns one record per read. It reads the available records in a batch before it
// returns any. Alternating with kernel code would evict the CPU caches and make this package about 50% slower.
type device struct {
	file *os.File
	raw  syscall.RawConn
	// buffer holds the last batch of records. records[returned:] have not been returned yet.
	buffer   [2 * maxRecord]byte
	records  [][]byte
	returned int
	// pendingErr is the error that ended the batch, or nil.
	pendingErr error
	// try is fill as a method value, allocated once. wait is true if it should be called again until a record arrives.
	try  func(fd uintptr) (done bool)
	wait bool
}

func openDevice(file *os.File) (*device, error) {
	raw, err := file.SyscallConn()
	if err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("read %s: %w", devicePath, err)
	}
	d := &device{file: file, raw: raw}
	d.try = d.fill
	return d, nil
}

// fill reads records until none is available or the buffer has no space for the largest one.
func (d *device) fill(fd uintptr) (done bool) {
	for free := d.buffer[:]; len(free) >= maxRecord && d.pendingErr == nil; {
		// The file is non-blocking, so the Go scheduler need not be involved. Involving it keeps its monitor thread
		// awake during a log storm.
		n, _, failed := unix.RawSyscall(unix.SYS_READ, fd, uintptr(unsafe.Pointer(&free[0])), maxRecord)
		switch {
		case failed == unix.EAGAIN, failed == unix.EINTR:
			return len(d.records) > 0 || !d.wait || failed == unix.EINTR
		case failed == unix.EPIPE, failed == unix.EINVAL: // overwritten, or skipped because it is larger than the buffer
			d.pendingErr = errOverrun
		case failed != 0:
			d.pendingErr = fmt.Errorf("read %s: %w", devicePath, failed)
		case n == 0:
			d.pendingErr = fmt.Errorf("read %s: unexpected end of file", devicePath)
		default:
			d.records, free = append(d.records, free[:n]), free[n:]
		}
	}
	return true
}

func (d *device) next(wait bool) (line, error) {
	if d.returned == len(d.records) && d.pendingErr == nil {
		d.records, d.returned, d.wait = d.records[:0], 0, wait
		switch err := d.raw.Read(d.try); {
		case errors.Is(err, os.ErrDeadlineExceeded):
			_ = d.file.SetReadDeadline(time.Time{}) // if this fails, the next read reports the error
			return line{}, errInterrupted
		case err != nil:
			return line{}, fmt.Errorf("read %s: %w", devicePath, err)
		}
	}
	if d.returned < len(d.records) {
		d.returned++
		return parseDevice(d.records[d.returned-1])
	}
	ended := cmp.Or(d.pendingErr, errNoRecord)
	d.pendingErr = nil
	return line{}, ended
}

func (d *device) rewind() error {
	d.returned, d.pendingErr = len(d.records), nil
	var failed error
	err := d.raw.Control(func(fd uintptr) { _, failed = unix.Seek(int(fd), 0, unix.SEEK_SET) })
	if errors.Is(failed, unix.ESPIPE) { // a terminal in place of the device has no older records
		return nil
	}
	if err = errors.Join(err, failed); err != nil {
		return fmt.Errorf("rewind %s: %w", devicePath, err)
	}
	return nil
}

func (d *device) interrupt() { _ = d.file.SetReadDeadline(time.Unix(1, 0)) } // fails only if the file is closed, so no read is waiting

func (d *device) numbered() bool { return true }

func (d *device) Close() error { return d.file.Close() }
