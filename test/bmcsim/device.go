package bmcsim

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// Attach creates dev/ipmi0 below hostRoot. It can be called once.
func (s *Sim) Attach(ctx context.Context, hostRoot string) error {
	conn, err := s.dial(ctx, s.system)
	if err != nil {
		return err
	}
	s.device = &device{link: newLink(conn)}
	mountPoint := s.dir.Join("dev")
	target := filepath.Join(hostRoot, "dev/ipmi0")
	if err := errors.Join(os.Mkdir(mountPoint, 0o700), os.MkdirAll(filepath.Dir(target), 0o755), unix.Mknod(target, unix.S_IFREG|0o600, 0)); err != nil {
		return fmt.Errorf("create %s: %w", target, err)
	}
	s.cleanups = append(s.cleanups, func() error { return os.Remove(target) })
	root := &fs.Inode{}
	_, err = fs.Mount(mountPoint, root, &fs.Options{
		FsName: "bmcsim", Name: "bmcsim", DirectMount: true, AllowOther: true,
		OnAdd: func(ctx context.Context) {
			root.AddChild("ipmi0", root.NewPersistentInode(ctx, s.device, fs.StableAttr{}), false)
		},
	})
	if err != nil {
		return fmt.Errorf("mount the BMC's device (requires root and /dev/fuse): %w", err)
	}
	// The server ends when the last mount is gone and the last file is closed.
	err = errors.Join(unix.Mount(mountPoint+"/ipmi0", target, "", unix.MS_BIND, ""), unix.Unmount(mountPoint, unix.MNT_DETACH))
	s.cleanups = append(s.cleanups, func() error { return unix.Unmount(target, unix.MNT_DETACH) })
	return err
}

// Requests returns the number of requests that the attached device has received.
func (s *Sim) Requests() int { return int(s.device.requests.Load()) }

type device struct {
	fs.Inode
	link     *link
	requests atomic.Int64
}

// Open implements fs.NodeOpener.
func (d *device) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return &client{device: d, responses: make(chan []byte, 1)}, fuse.FOPEN_DIRECT_IO, 0
}

// client is an open file.
type client struct {
	device    *device
	responses chan []byte
}

// The ioctls of linux/ipmi.h on 64-bit hosts, and the offset of struct ipmi_msg in their arguments.
const (
	sendCommand    = 0x8028690d
	sendMessageAt  = 24
	receiveMessage = 0xc030690b
	replyMessageAt = 32
)

// message is struct ipmi_msg.
type message struct {
	NetFn, Command uint8
	Length         uint16
	_              uint32
	Data           int64
}

// Ioctl implements fs.FileIoctler. The arguments contain pointers, which FUSE does not follow.
func (c *client) Ioctl(ctx context.Context, command uint32, argument uint64, input, output []byte) (int32, syscall.Errno) {
	caller, _ := fuse.FromContext(ctx)
	memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", caller.Pid), os.O_RDWR, 0)
	if err != nil {
		return 0, syscall.EFAULT
	}
	defer func() { _ = memory.Close() }() // not buffered
	switch command {
	case sendCommand:
		if _, err = memory.ReadAt(output, int64(argument)); err == nil {
			err = c.send(memory, output[sendMessageAt:])
		}
	case receiveMessage:
		copy(output, input)
		err = c.receive(ctx, memory, output[replyMessageAt:])
	default:
		err = syscall.ENOTTY
	}
	return 0, fs.ToErrno(err)
}

func (c *client) send(memory *os.File, encoded []byte) error {
	var m message
	if _, err := binary.Decode(encoded, binary.NativeEndian, &m); err != nil {
		return err
	}
	data := make([]byte, m.Length)
	if _, err := memory.ReadAt(data, m.Data); err != nil {
		return err
	}
	c.device.requests.Add(1)
	go func() { c.responses <- c.device.link.roundTrip(m.NetFn, m.Command, data) }()
	return nil
}

// receive blocks where the driver returns EAGAIN, because go-fuse does not implement poll.
func (c *client) receive(ctx context.Context, memory *os.File, encoded []byte) error {
	var m message
	if _, err := binary.Decode(encoded, binary.NativeEndian, &m); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return syscall.EINTR
	case response := <-c.responses:
		m.Length = min(m.Length, uint16(len(response)))
		_, writeErr := memory.WriteAt(response[:m.Length], m.Data)
		_, err := binary.Encode(encoded, binary.NativeEndian, m)
		return errors.Join(writeErr, err)
	}
}
