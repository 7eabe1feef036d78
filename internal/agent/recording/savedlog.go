package recording

import (
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/fettle-dev/fettle/internal/host/kmsg"
)

var errLogTooLarge = fmt.Errorf("the log is too large for a recording, which holds %d MiB; export the time of the fault with: journalctl -k --since TIME --until TIME", MaxSize>>20)

// ReadLog is kmsg.ReadSaved for a log that is to be recorded. It rejects an oversized file without reading it, and any
// other oversized input before a check runs or the log is held in memory.
func ReadLog(from io.Reader) (*kmsg.Saved, error) {
	if file, ok := from.(*os.File); ok {
		if info, err := file.Stat(); err == nil && info.Size() > MaxSize {
			return nil, errLogTooLarge
		}
	}
	saved, err := kmsg.ReadSaved(from)
	if err != nil {
		return nil, err
	}
	if !fits(saved) {
		saved.Close()
		return nil, errLogTooLarge
	}
	return saved, nil
}

// fits reports whether the records alone stay within the limits of a recording.
func fits(saved *kmsg.Saved) bool {
	var total size
	e := json.NewEncoder(&total)
	e.SetEscapeHTML(false)
	count := 0
	_ = saved.EachRecord(func(record string, marks uint8) bool { // Capture reports the error
		_ = e.Encode(record) // a size accepts every write
		fmt.Fprint(&total, "   ,")
		if marks != 0 {
			fmt.Fprintf(&total, "   \"%d\": %d,\n", count, marks)
		}
		count++
		return total.check() == nil
	})
	return total.check() == nil
}
