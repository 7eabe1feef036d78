package hostexec

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/ipmi"
	"github.com/fettle-dev/fettle/internal/host/systemd"
)

// sendBMCArgument, followed by the path of a socket, makes this binary run sendBMC and exit.
const sendBMCArgument = "fettle-send-bmc"

func init() { serveIfInvokedWith(sendBMCArgument, sendBMC) }

// OpenBMC has the host's systemd run this binary, which opens the BMC's device and sends the open file back. Kubernetes
// cannot grant a pod one device without a device plugin, so the alternative is a privileged pod on every node. ctx must
// have a deadline.
func OpenBMC(ctx context.Context, host *hostfs.Root, bus *systemd.Bus) (*os.File, error) {
	self, err := host.Resolve("/proc/self") // has the process ID of the host's namespace
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(writableRunDir(host), "bmc-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: dir + "/socket"})
	if err != nil {
		return nil, err
	}
	defer func() { _ = socket.Close() }() // only read from
	name := path.Base(dir)
	result, err := bus.Try(ctx, "fettle-"+name+".service", self+"/exe", sendBMCArgument, path.Join(runDir, name, "socket"))
	if err != nil {
		return nil, err
	}
	if !result.Succeeded {
		return nil, errors.New("the service that opens it failed; see journalctl --unit='fettle-bmc-*'")
	}
	return receiveBMC(socket)
}

func sendBMC(socketPath string) error {
	device, err := unix.Open(ipmi.DevicePath, unix.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return fmt.Errorf("open %s: %w", ipmi.DevicePath, err)
	}
	socket, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM, 0)
	if err != nil {
		return os.NewSyscallError("socket", err)
	}
	return os.NewSyscallError("sendmsg", unix.Sendmsg(socket, []byte{0}, unix.UnixRights(device), &unix.SockaddrUnix{Name: socketPath}, 0))
}

// receiveBMC is called after the sender has exited.
func receiveBMC(socket *net.UnixConn) (*os.File, error) {
	const descriptorSize = 4
	control := make([]byte, unix.CmsgSpace(descriptorSize))
	_ = socket.SetReadDeadline(time.Now().Add(time.Second)) // the read fails for the same causes
	_, size, _, _, err := socket.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		return nil, err
	}
	messages, _ := unix.ParseSocketControlMessage(control[:size]) // none after an error
	for _, message := range messages {
		if files, err := unix.ParseUnixRights(&message); err == nil && len(files) == 1 {
			return os.NewFile(uintptr(files[0]), ipmi.DevicePath), nil
		}
	}
	return nil, errors.New("the kernel did not pass the open device from the host")
}
