package reload

import (
	"bytes"
	"path/filepath"

	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/internal/text"
)

// lastGoodFile is stored in the state directory. After a crash it holds the latest or the previous valid file.
const lastGoodFile = "last-good-nodeagent.json"

const lastGoodFormat = 1

// lastGood is a copy of the last valid configuration file.
type lastGood struct {
	// Path is the file that the content came from. The copy is used only for the same path.
	Path string `json:"path"`
	// Content is the content of the file.
	Content string `json:"content"`
}

// loadLastGood returns the last valid content of the file at path, or nil if there is none.
func loadLastGood(stateDir, path string) []byte {
	var last lastGood
	if err := statefile.Read(filepath.Join(stateDir, lastGoodFile), lastGoodFormat, &last); err != nil || last.Path != path || last.Content == "" {
		return nil // missing, damaged, saved for another path, or saved when there was no file
	}
	return []byte(last.Content)
}

// saveLastGood stores content durably. It writes nothing if the stored copy is identical.
func saveLastGood(stateDir, path string, content []byte) error {
	file := filepath.Join(stateDir, lastGoodFile)
	var last lastGood
	now := lastGood{Path: path, Content: string(bytes.Runes(text.ToUTF8(content)))} // JSON stores only valid UTF-8
	if err := statefile.Read(file, lastGoodFormat, &last); err == nil && last == now {
		return nil
	}
	return statefile.Write(file, lastGoodFormat, now)
}
