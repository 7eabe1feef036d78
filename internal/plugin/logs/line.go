package logs

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/packages/stages"
)

var allStages = []string{
	string(stages.Apply), string(stages.Upgrade), string(stages.Config), string(stages.Interrupt), string(stages.PostInterrupt),
	string(stages.Uninstall), string(stages.UninstallInterrupt),
}

// line is a line of "nodeagent logs --output=json", with its node.
type line struct {
	Node       string    `json:"node"`
	At         time.Time `json:"at"`
	NodeWright string    `json:"nodewright,omitempty"`
	Package    string    `json:"package"`
	Version    string    `json:"version,omitempty"`
	// Stage is not set for lines from log files, which have Step instead.
	Stage string `json:"stage,omitempty"`
	Step  string `json:"step,omitempty"`
	Text  string `json:"text"`
}

func (l line) header() string {
	return fmt.Sprintf("%s of %s %s (NodeWright %s)", cmp.Or(l.Stage, l.Step, "status"), l.Package, l.Version, l.NodeWright)
}

// stages returns the stages that may have printed the line, or nil if that is unknown. Log files record only the step, which
// by convention has the name of its stage.
func (l line) stages() []string {
	if l.Stage != "" {
		return []string{l.Stage}
	}
	if strings.HasPrefix(l.Step, "interrupts/") {
		return []string{string(stages.Interrupt), string(stages.UninstallInterrupt)}
	}
	name := strings.ReplaceAll(path.Base(l.Step), "_", "-")
	if name = strings.TrimSuffix(strings.TrimSuffix(name, path.Ext(name)), "-check"); slices.Contains(allStages, name) {
		return []string{name}
	}
	return nil
}

// cursor is the position after the lines that were read. Lines have no IDs and can share a time, so it counts the lines of
// the last step that have the last time.
type cursor struct {
	last  line
	count int
}

func (c *cursor) isAt(l line) bool {
	return l.At.Equal(c.last.At) && l.Step == c.last.Step && l.Version == c.last.Version && l.NodeWright == c.last.NodeWright
}

func (c *cursor) advance(l line) {
	if !c.isAt(l) {
		c.last, c.count = l, 0
	}
	c.count++
}

// after returns the lines of a window that follow the cursor. whole is true if the window starts with the oldest line. ok is
// false if the window is too small to tell.
func (c *cursor) after(window []line, whole bool) (fresh []line, ok bool) {
	if c.count == 0 {
		return window, whole
	}
	switch at := slices.IndexFunc(window, c.isAt); {
	case at > 0, at == 0 && whole:
		for seen := 0; seen < c.count && at < len(window) && c.isAt(window[at]); seen++ {
			at++
		}
		return window[at:], true
	case whole: // the file with the last line was removed
		return slices.DeleteFunc(window, func(l line) bool { return !l.At.After(c.last.At) }), true
	}
	return nil, false
}
