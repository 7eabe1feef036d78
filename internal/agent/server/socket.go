package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/fettle-dev/fettle/internal/backoff"
)

// socketMode restricts the socket to its owner, normally root.
const socketMode = 0o600

// listenSocket listens on a Unix socket. It replaces a stale socket, but not one that is in use or a file of another
// type.
func listenSocket(ctx context.Context, path string) (net.Listener, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, fmt.Errorf("create socket directory: %w", err)
	}
	if err := checkSocketAvailable(ctx, path); err != nil {
		return nil, err
	}
	// Create the socket under a temporary name, restrict its mode and then rename it, so that the path is never missing
	// or accessible to others.
	temporary := filepath.Join(filepath.Dir(path), "."+strconv.Itoa(os.Getpid()))
	if err := os.Remove(temporary); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("remove stale temporary socket: %w", err)
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", temporary)
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	socket, err := installSocket(temporary, path)
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	if unix, ok := listener.(*net.UnixListener); ok {
		unix.SetUnlinkOnClose(false) // the listener only knows the temporary name
	}
	return &socketListener{Listener: listener, path: path, file: socket}, nil
}

// installSocket sets the socket's mode and renames it to path.
func installSocket(temporary, path string) (fs.FileInfo, error) {
	if err := os.Chmod(temporary, socketMode); err != nil {
		return nil, fmt.Errorf("set socket permissions: %w", err)
	}
	socket, err := os.Lstat(temporary)
	if err != nil {
		return nil, fmt.Errorf("stat socket: %w", err)
	}
	if err := os.Rename(temporary, path); err != nil {
		return nil, fmt.Errorf("rename socket: %w", err)
	}
	return socket, nil
}

// checkSocketAvailable returns nil if path does not exist or is a socket without a listener.
func checkSocketAvailable(ctx context.Context, path string) error {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("stat socket: %w", err)
	}
	if info.Mode().Type() != fs.ModeSocket {
		return fmt.Errorf("%s exists and is not a socket; remove it, or set endpoints.socket to another path", path)
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	connection, err := new(net.Dialer).DialContext(ctx, "unix", path)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return nil
	}
	if err == nil {
		err = connection.Close()
	}
	return errors.Join(fmt.Errorf("%w on %s; is another agent running on this host?", errSocketInUse, path), err)
}

// errSocketInUse means that another running process owns the socket.
var errSocketInUse = errors.New("another process is listening")

// socketListener is a listener that removes its socket file on Close, unless the file was replaced.
type socketListener struct {
	net.Listener
	path string
	file fs.FileInfo
}

// watch closes the listener if its socket file is deleted or replaced, for example by a cleanup job. Clients could no
// longer reach it.
func (s *socketListener) watch(ctx context.Context) {
	for {
		if !backoff.SleepAligned(ctx, pollInterval) {
			return
		}
		if info, err := os.Lstat(s.path); errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(info, s.file) {
			_ = s.Listener.Close() // serve then creates a new socket
			return
		}
	}
}

// Close closes the listener and removes its socket file.
func (s *socketListener) Close() error {
	err := s.Listener.Close()
	if info, statErr := os.Lstat(s.path); statErr == nil && os.SameFile(info, s.file) {
		err = errors.Join(err, os.Remove(s.path))
	}
	return err
}
