package session

import (
	"io"
	"os"

	"golang.org/x/sys/windows"
)

// enableSequences makes a console interpret control sequences, and reports whether it does.
func enableSequences(console io.Writer) bool {
	file, ok := console.(*os.File)
	var mode uint32
	return ok && windows.GetConsoleMode(windows.Handle(file.Fd()), &mode) == nil &&
		windows.SetConsoleMode(windows.Handle(file.Fd()), mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}
