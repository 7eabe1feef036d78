// Package server is the prober child process, which makes the calls that may hang.
//
// It is a separate package with few imports, because the child runs entirely inside its init function; see
// subprocess.RunIfInvokedAs.
package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/subprocess"
)

// Name is the child's process name. The child reads Requests from standard input, writes Responses to standard output,
// and exits at the end of its input.
const Name = "fettle-prober"

// Environment keeps the child's memory use low: it produces little garbage and needs no parallelism.
var Environment = []string{"GOGC=20", "GOMAXPROCS=1"}

// spareThreads are reserved for calls that hang while no new thread can be created, for example during a fork bomb.
const spareThreads = 8

func init() {
	subprocess.RunIfInvokedAs(Name, func() int {
		subprocess.RaiseOOMScore()
		subprocess.ReserveThreads(spareThreads)
		if err := Serve(os.Stdin, os.Stdout); err != nil {
			return 1
		}
		return 0
	})
}

// Op is the operation of a Request.
type Op string

const (
	// Ping returns immediately. It tests that the child is responsive.
	Ping Op = "ping"
	// Statfs calls statfs(2).
	Statfs Op = "statfs"
	// WriteCheck creates a temporary file in a directory, writes it, syncs it, and reads it back from the disk.
	WriteCheck Op = "writeCheck"
	// Read stats a path under Root and reads up to Most bytes if it is a regular file. Symlinks are resolved relative
	// to Root.
	Read Op = "read"
	// NVMeHealth reads the health log page of an NVMe controller.
	NVMeHealth Op = "nvmeHealth"
	// MapperStatus queries the device mapper's control device for the type and status of the first target of the device
	// Name.
	MapperStatus Op = "mapperStatus"
)

// Request describes one call for the child to make.
type Request struct {
	ID   uint64
	Op   Op
	Path string
	Root string `json:",omitempty"`
	Most int    `json:",omitempty"`
	Name string `json:",omitempty"`
}

// File is the result of Read.
type File struct {
	Path    string
	Mode    fs.FileMode
	Size    int64
	ModTime time.Time
	Content []byte `json:",omitempty"`
}

// Response is the result of a Request.
type Response struct {
	ID     uint64
	Statfs *unix.Statfs_t `json:",omitempty"`
	File   *File          `json:",omitempty"`
	// Data is the data that a device returned.
	Data []byte `json:"Said,omitempty"`
	// Step names the step that failed, e.g. "sync". It is empty on success.
	Step string `json:",omitempty"`
	// Errno is the cause of the failure. If it is 0, Text describes the cause.
	Errno syscall.Errno `json:",omitempty"`
	Text  string        `json:",omitempty"`
}

// Err returns the failure as an *fs.PathError, or nil on success.
func (r Response) Err(path string) error {
	if r.Step == "" {
		return nil
	}
	failure := &fs.PathError{Op: r.Step, Path: path, Err: r.Errno}
	if r.Errno == 0 {
		failure.Err = errors.New(r.Text)
	}
	return failure
}

// Serve handles requests until r reaches EOF. Each call runs in a separate goroutine, which occupies a thread while it
// is in the kernel, so a hung call does not block others.
func Serve(r io.Reader, w io.Writer) error {
	var writeMu sync.Mutex
	responses, requests := json.NewEncoder(w), json.NewDecoder(r)
	for {
		var q Request
		switch err := requests.Decode(&q); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("read a request: %w", err)
		}
		go func() {
			a := handle(q)
			writeMu.Lock()
			defer writeMu.Unlock()
			_ = responses.Encode(a) // if the parent is gone, the request loop exits too
		}()
	}
}

func handle(q Request) Response {
	switch q.Op {
	case Ping:
		return Response{ID: q.ID}
	case Statfs:
		var st unix.Statfs_t
		if err := retryOnEINTR(func() error { return unix.Statfs(q.Path, &st) }); err != nil {
			return failure(q, "statfs", err)
		}
		return Response{ID: q.ID, Statfs: &st}
	case WriteCheck:
		if step, err := writeCheck(q.Path); err != nil {
			return failure(q, step, err)
		}
		return Response{ID: q.ID}
	case Read:
		file, err := read(q.Root, q.Path, q.Most)
		if err != nil {
			return failure(q, failedOp(err), err)
		}
		return Response{ID: q.ID, File: file}
	case NVMeHealth:
		data, err := nvmeHealth(q.Path)
		if err != nil {
			return failure(q, "query", err)
		}
		return Response{ID: q.ID, Data: data}
	case MapperStatus:
		data, err := mapperStatus(q.Path, q.Name)
		if err != nil {
			return failure(q, "query", err)
		}
		return Response{ID: q.ID, Data: data}
	default:
		return failure(q, string(q.Op), errors.ErrUnsupported)
	}
}

func failure(q Request, step string, err error) Response {
	a := Response{ID: q.ID, Step: step}
	if !errors.As(err, &a.Errno) {
		a.Text = err.Error()
	}
	return a
}

func retryOnEINTR(call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
