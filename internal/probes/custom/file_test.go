package custom_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/custom"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestFiles(t *testing.T) {
	root := t.TempDir()
	write := func(name, content string) {
		if err := os.WriteFile(filepath.Join(root, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("fresh", "state: good\nsince: ever\n")
	write("old", "x")
	write("escape", "\x1b[2J\xff")
	write("long", strings.Repeat("x", 64<<10)+"end")
	if err := os.Chtimes(filepath.Join(root, "old"), time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("/fresh", filepath.Join(root, "link")); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mkfifo(filepath.Join(root, "pipe"), 0o600); err != nil {
		t.Fatal(err)
	}
	ok := func(message string) health.Result {
		return health.Result{Verdict: health.OK, Reason: "OK", Message: message}
	}
	bad := func(reason, message string) health.Result {
		return health.Result{Verdict: health.Fatal, Reason: reason, Message: message}
	}
	for _, tc := range []struct {
		name string
		o    custom.FileOptions
		want health.Result
	}{
		{name: "exists", o: custom.FileOptions{Path: "/fresh"}, want: ok("/fresh is as expected")},
		{name: "is a directory", o: custom.FileOptions{Path: "/"}, want: ok("/ is as expected")},
		{name: "is missing", o: custom.FileOptions{Path: "/none"}, want: bad(custom.FileMissing, "/none does not exist")},
		{name: "is absent as expected", o: custom.FileOptions{Path: "/none", State: "absent"}, want: ok("/none does not exist")},
		{name: "exists but should be absent", o: custom.FileOptions{Path: "/link", State: "absent"}, want: bad(custom.FilePresent, "/link exists")},
		{name: "within maxAge", o: custom.FileOptions{Path: "/fresh", MaxAge: time.Hour}, want: ok("/fresh is as expected")},
		{name: "too old", o: custom.FileOptions{Path: "/old", MaxAge: 10 * time.Minute}, want: bad(custom.FileTooOld, "/old has not been modified for more than 10m0s")},
		{name: "too small", o: custom.FileOptions{Path: "/old", MinSize: 2}, want: bad(custom.FileTooSmall, "/old is smaller than 2")},
		{name: "large enough", o: custom.FileOptions{Path: "/old", MinSize: 1}, want: ok("/old is as expected")},
		{name: "content matches through a symlink", o: custom.FileOptions{Path: "/link", Content: "(?m)^state: good$"}, want: ok("/link is as expected")},
		{name: "content does not match", o: custom.FileOptions{Path: "/fresh", Content: "state: bad"}, want: bad(custom.FileContent, `/fresh does not match "state: bad"`)},
		{name: "first line is shown", o: custom.FileOptions{Path: "/fresh", Content: "bad", ShowFirstLine: true}, want: bad(custom.FileContent, `/fresh: "state: good"`)},
		{name: "first line is escaped", o: custom.FileOptions{Path: "/escape", Content: "bad", ShowFirstLine: true}, want: bad(custom.FileContent, `/escape: "\x1b[2J\xff"`)},
		{name: "match is beyond the read limit", o: custom.FileOptions{Path: "/long", Content: "end"}, want: bad(custom.FileContent, `/long does not match "end"`)},
		{name: "a pipe is not read", o: custom.FileOptions{Path: "/pipe", Content: "x"}, want: health.Result{Verdict: health.Unknown, Reason: custom.FileUnreadable, Message: "/pipe is not a regular file"}},
		{name: "custom reason", o: custom.FileOptions{Path: "/none", Reason: "MarkerGone"}, want: bad("MarkerGone", "/none does not exist")},
		{name: "parent is not a directory", o: custom.FileOptions{Path: "/fresh/x"}, want: health.Result{Verdict: health.Unknown, Reason: custom.FileUnreadable, Message: "stat /fresh/x: not a directory"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			p := build(t, custom.File, root, func(o *custom.FileOptions) {
				if tc.o.State == "" {
					tc.o.State = "exists"
				}
				*o = tc.o
			})
			if got := runProbe(t, p); got != tc.want {
				t.Errorf("got %+v, want %+v", got, tc.want)
			}
		})
	}
}

func TestPathsOnUnresponsiveMount(t *testing.T) {
	dir := deadMount(t)
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir+"/file", link); err != nil {
		t.Fatal(err)
	}
	file := func(path string) probes.Probe {
		return build(t, custom.File, "/", func(o *custom.FileOptions) { o.Path = path })
	}
	for _, tc := range []struct {
		name string
		p    probes.Probe
		want health.Result
	}{
		{"a file", file(dir + "/file"), unknownResult(custom.FileUnreadable, dir+"/file: file system is not responding")},
		{"a file behind a link", file(link), unknownResult(custom.FileUnreadable, link+": file system is not responding")},
		{
			"the socket of an HTTP server", build(t, custom.HTTP, "/", func(o *custom.HTTPOptions) { o.URL, o.UnixSocket = "http://daemon/x", dir+"/sock" }),
			unknownResult(custom.HTTPNotAsked, "http://daemon/x: the socket's file system is not responding"),
		},
		{
			"the socket of a gRPC server", build(t, custom.GRPC, "/", func(o *custom.GRPCOptions) { o.UnixSocket = dir + "/sock" }),
			unknownResult(custom.GRPCNotAsked, dir+"/sock: the socket's file system is not responding"),
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			for _, within := range []time.Duration{100 * time.Millisecond, long} {
				done := make(chan health.Result, 1)
				go func() { done <- runWithTimeout(t, tc.p, within) }()
				select {
				case got := <-done:
					if got != tc.want {
						t.Errorf("got %+v, want %+v", got, tc.want)
					}
				case <-time.After(long / 4):
					t.Fatal("the probe blocked on the unresponsive mount")
				}
			}
		})
	}
}

func unknownResult(reason, message string) health.Result {
	return health.Result{Verdict: health.Unknown, Reason: reason, Message: message}
}

// deadMount returns a FUSE mount whose server never responds.
func deadMount(t *testing.T) string {
	t.Helper()
	tier.Root(t)
	dev, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := unix.Mount("dead", dir, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", dev.Fd())); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		dev.Close() // aborts all pending calls
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}
