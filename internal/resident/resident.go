// Package resident keeps a program that runs for long from holding memory that only its start needed.
package resident

import (
	"encoding/binary"
	"io"
	"os"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// GiveBackProgram has the kernel unmap the pages of this program's own file. They stay in the page cache, and those that are
// needed again are mapped again: most of what a process has touched of its program, it needed for its start.
func GiveBackProgram() {
	self, err := procfs.Self()
	if err != nil {
		return // it only costs memory
	}
	program, err := self.Executable()
	if err != nil {
		return
	}
	maps, err := self.ProcMaps()
	if err != nil {
		return
	}
	constant := isPositioned()
	for _, m := range maps {
		if m.Pathname == program && !m.Perms.Write && (m.Perms.Execute || constant) {
			giveBack(m.StartAddr, m.EndAddr)
		}
	}
}

// piece is how much the kernel maps around a fault by default (fault_around_bytes).
const piece = 64 << 10

// giveBack unmaps a range of a file. The page cache may hold the file in folios of up to 2 MiB, each of which is mapped and kept
// as a whole for one function in it. To call a part of a folio cold splits it (madvise(2), MADV_COLD); nothing is read or dropped.
func giveBack(start, end uintptr) {
	for at := start; at < end; at += piece {
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, at, min(piece, end-at), unix.MADV_COLD) // it only costs memory
	}
	_, _, _ = unix.Syscall(unix.SYS_MADVISE, start, end-start, unix.MADV_DONTNEED)
}

// isPositioned reports whether the program was linked to fixed addresses. Of one that was not, pages that are only read differ
// from the file, since addresses were filled in, and must not be given back.
func isPositioned() bool {
	const header, fixed = 18, 2 // up to e_type, and ET_EXEC of elf(5)
	f, err := os.Open("/proc/self/exe")
	if err != nil {
		return false
	}
	defer f.Close()
	start := make([]byte, header)
	if _, err := io.ReadFull(f, start); err != nil {
		return false
	}
	return binary.NativeEndian.Uint16(start[header-2:]) == fixed
}
