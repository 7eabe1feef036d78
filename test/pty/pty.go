// Package pty gives tests a real terminal.
package pty

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/mattn/go-runewidth"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/test/must"
)

// Capture returns what write prints to a terminal of a width. A terminal of width 0 has no size.
func Capture(t testing.TB, width int, write func(*os.File)) string {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must.NoError(t, err)
	defer master.Close()
	number, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	must.NoError(t, err)
	must.NoError(t, unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0))
	must.NoError(t, unix.IoctlSetWinsize(int(master.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Col: uint16(width)}))
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must.NoError(t, err)
	defer terminal.Close()
	output := make(chan []byte, 1)
	go func() {
		content, _ := io.ReadAll(master) // ends with EIO
		output <- content
	}()
	write(terminal)
	must.NoError(t, terminal.Close())
	return strings.ReplaceAll(string(<-output), "\r\n", "\n")
}

// AssertFits fails the test if a line of got is wider than width, or if got differs from want in more than its line breaks.
func AssertFits(t testing.TB, got, want string, width int) {
	t.Helper()
	for line := range strings.Lines(got) {
		if runewidth.StringWidth(line) > width {
			t.Errorf("wider than %d: %q", width, line)
		}
	}
	content := func(s string) string {
		return strings.Join(strings.Fields(strings.NewReplacer(`\`, "", "'", "", `"`, "").Replace(s)), "")
	}
	if content(got) != content(want) {
		t.Errorf("at width %d, got\n%s\nwant the text of\n%s", width, got, want)
	}
}
