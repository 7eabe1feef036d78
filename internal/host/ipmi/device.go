package ipmi

import (
	"errors"
	"fmt"
	"os"
	"time"
	"unsafe"

	"github.com/bougou/go-ipmi/pkg/open"
	"golang.org/x/sys/unix"
)

// removalInterval is how often a waiting request tests whether the driver has removed the device.
const removalInterval = time.Minute

// transport sends a request to the BMC, and returns the completion code followed by the data.
type transport interface {
	roundTrip(request open.Request) ([]byte, error)
}

// device is the transport of the kernel's driver. Its file is non-blocking.
type device struct{ file *os.File }

// roundTrip has no timeout, because a request cannot be withdrawn: a second one would only queue behind it. The driver
// responds with an error code when the BMC does not. Closing the file ends the wait.
func (d device) roundTrip(request open.Request) ([]byte, error) {
	conn, err := d.file.SyscallConn()
	if err != nil {
		return nil, err
	}
	var failure error
	err = conn.Control(func(fd uintptr) { failure = send(fd, request) })
	if err := errors.Join(err, failure); err != nil {
		return nil, fmt.Errorf("write to %s: %w", DevicePath, err)
	}
	for {
		var response []byte
		_ = d.file.SetReadDeadline(time.Now().Add(removalInterval)) // Read fails for the same causes
		err := conn.Read(func(fd uintptr) (done bool) {
			response, failure = receive(fd)
			return !errors.Is(failure, unix.EAGAIN)
		})
		if errors.Is(err, os.ErrDeadlineExceeded) {
			continue
		}
		if err := errors.Join(err, failure); err != nil {
			return nil, fmt.Errorf("read from %s: %w", DevicePath, err)
		}
		return response, nil
	}
}

func send(fd uintptr, request open.Request) error {
	address := open.IPMI_SYSTEM_INTERFACE_ADDR{AddrType: open.IPMI_SYSTEM_INTERFACE_ADDR_TYPE, Channel: open.IPMI_BMC_CHANNEL, LUN: request.LUN}
	return ioctl(fd, open.IPMICTL_SEND_COMMAND, unsafe.Pointer(&open.IPMI_REQ{
		Addr: unsafe.Pointer(&address), AddrLen: uint32(unsafe.Sizeof(address)),
		Msg: open.IPMI_MSG{NetFn: request.NetFn, Cmd: request.Cmd, Data: unsafe.SliceData(request.Data), DataLen: uint16(len(request.Data))},
	}))
}

// maxMessage is IPMI_MAX_MSG_LENGTH of linux/ipmi_msgdefs.h.
const maxMessage = 272

// receive returns EAGAIN while the response can still arrive. The file has one request and no subscription to events, so
// any message is that response.
func receive(fd uintptr) ([]byte, error) {
	var address open.IPMI_ADDR
	data := make([]byte, maxMessage)
	message := open.IPMI_RECV{
		Addr: unsafe.Pointer(&address), AddrLen: uint32(unsafe.Sizeof(address)),
		Msg: open.IPMI_MSG{Data: &data[0], DataLen: maxMessage},
	}
	err := ioctl(fd, open.IPMICTL_RECEIVE_MSG_TRUNC, unsafe.Pointer(&message))
	if errors.Is(err, unix.EAGAIN) && isRemoved(fd) {
		return nil, unix.ENODEV
	}
	return data[:min(message.Msg.DataLen, maxMessage)], err
}

func isRemoved(fd uintptr) bool {
	var stat unix.Stat_t
	return unix.Fstat(int(fd), &stat) == nil && stat.Nlink == 0
}

func ioctl(fd, request uintptr, argument unsafe.Pointer) error {
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, request, uintptr(argument))
		if errno == 0 {
			return nil
		}
		if errno != unix.EINTR {
			return errno
		}
	}
}
