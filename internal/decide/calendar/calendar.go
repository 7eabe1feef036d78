// Package calendar decides when planned work may start on a node, from the windows and freezes of the FleetPolicy.
//
// The package is pure: it gets the time as a parameter. It embeds the time zone database, because the controller's image has none.
package calendar

import (
	"fmt"
	"slices"
	"time"
	_ "time/tzdata" // see the package comment

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
)

// Calendar has parsed windows and freezes. The zero value is always open.
type Calendar struct {
	windows []window
	freezes []freeze
}

type freeze struct {
	name        string
	selector    labels.Selector
	from, until time.Time
}

// State describes a calendar for one node at one time. The zero value is open and stays so.
type State struct {
	// Closed is why no work may start, with the time at which that ends. It is empty if work may start.
	Closed string
	// Changes is when to evaluate the calendar again, or zero if the state never changes.
	Changes time.Time
}

// New parses windows and freezes. An entry with an invalid selector applies to all nodes, and an invalid window never opens.
func New(windows []fettlev1alpha1.Window, freezes []fettlev1alpha1.Freeze) Calendar {
	var c Calendar
	for i := range windows {
		c.windows = append(c.windows, parseWindow(&windows[i]))
	}
	for _, f := range freezes {
		selector, _ := parseSelector(f.NodeSelector) // freezing all nodes is the safe reading
		c.freezes = append(c.freezes, freeze{name: f.Name, selector: selector, from: f.From.Time, until: f.Until.Time})
	}
	return c
}

// parseSelector returns a selector that matches all nodes if s is nil or invalid.
func parseSelector(s *metav1.LabelSelector) (labels.Selector, error) {
	selector, err := metav1.LabelSelectorAsSelector(s)
	if s == nil || err != nil {
		return labels.Everything(), err
	}
	return selector, nil
}

// Empty reports whether the calendar has neither windows nor freezes.
func (c Calendar) Empty() bool { return len(c.windows)+len(c.freezes) == 0 }

// At returns a function that evaluates the calendar for the labels of a node. It evaluates each combination of windows and
// freezes once, and is not safe for concurrent use.
func (c Calendar) At(now time.Time) func(node nodelabels.Set) State {
	known := map[string]State{}
	return func(node nodelabels.Set) State {
		var own Calendar
		key := ""
		for _, w := range c.windows {
			if w.selector.Matches(node) {
				own.windows, key = append(own.windows, w), key+"\x00"+w.name
			}
		}
		for _, f := range c.freezes {
			if f.selector.Matches(node) {
				own.freezes, key = append(own.freezes, f), key+"\x01"+f.name
			}
		}
		state, found := known[key]
		if !found {
			state = own.state(now)
			known[key] = state
		}
		return state
	}
}

// Frozen reports whether a freeze covers a node, and when the next one starts or ends. That time is zero if none does.
func (c Calendar) Frozen(node nodelabels.Set, now time.Time) (frozen bool, changes time.Time) {
	for _, f := range c.freezes {
		if !now.Before(f.until) || !f.selector.Matches(node) {
			continue
		}
		next := f.from
		if !now.Before(f.from) {
			frozen = true
			next = f.until
		}
		if changes.IsZero() || next.Before(changes) {
			changes = next
		}
	}
	return frozen, changes
}

// DescribeFreeze describes the first freeze that covers a node at any time in a period, or returns "".
func (c Calendar) DescribeFreeze(node nodelabels.Set, from, until time.Time) string {
	for _, f := range c.freezes {
		if f.until.After(from) && !f.from.After(until) && f.selector.Matches(node) {
			return fmt.Sprintf("the freeze %s stops planned work from %s until %s", f.name, format(f.from), format(f.until))
		}
	}
	return ""
}

// state evaluates all windows and freezes, regardless of their selectors.
func (c Calendar) state(now time.Time) State {
	opens, name := c.nextOpening(now)
	if opens.Equal(now) {
		return State{Changes: c.nextClosing(now)}
	}
	why := ""
	if f := c.freezeAt(now); f != nil {
		why = fmt.Sprintf("the freeze %s lasts until %s", f.name, format(f.until))
	}
	switch invalid := slices.IndexFunc(c.windows, func(w window) bool { return w.err != nil }); {
	case opens.IsZero() && invalid >= 0:
		return State{Closed: fmt.Sprintf("the window %s of the FleetPolicy is invalid: %v", c.windows[invalid].name, c.windows[invalid].err)}
	case opens.IsZero():
		return State{Closed: "no window of the FleetPolicy opens outside its freezes"}
	case name != "" && why != "":
		why += fmt.Sprintf(", and the window %s allows work from %s", name, format(opens))
	case name != "":
		why = fmt.Sprintf("the window %s opens at %s", name, format(opens))
	}
	return State{Closed: why, Changes: opens}
}

func format(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// nextOpening returns the first time from now on at which work may start, and the window that allows it. The time is zero if
// there is none.
func (c Calendar) nextOpening(now time.Time) (at time.Time, window string) {
	at = now
	for range len(c.freezes) + 1 { // each round except the last one passes a freeze
		if len(c.windows) > 0 {
			if at, _, window = c.nextWindow(at); at.IsZero() {
				break
			}
		}
		f := c.freezeAt(at)
		if f == nil {
			return at, window
		}
		at = f.until
	}
	return time.Time{}, ""
}

// nextWindow returns the earliest period from t on in which a window is open.
func (c Calendar) nextWindow(t time.Time) (from, until time.Time, name string) {
	for _, w := range c.windows {
		if start, end := w.next(t); !start.IsZero() && (from.IsZero() || start.Before(from)) {
			from, until, name = start, end, w.name
		}
	}
	return from, until, name
}

// nextClosing returns when an open calendar may close, or zero if it never does.
func (c Calendar) nextClosing(now time.Time) time.Time {
	_, first, _ := c.nextWindow(now)
	for _, f := range c.freezes {
		if f.from.After(now) && (first.IsZero() || f.from.Before(first)) {
			first = f.from
		}
	}
	return first
}

func (c Calendar) freezeAt(t time.Time) *freeze {
	for i := range c.freezes {
		if f := &c.freezes[i]; !t.Before(f.from) && t.Before(f.until) {
			return f
		}
	}
	return nil
}
