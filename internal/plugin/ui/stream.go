package ui

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"reflect"
	"strconv"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/capacity"
)

// keepAlive is the longest silence on a stream. assets/stream.js shows the page as out of date after four times as long.
const keepAlive = 3 * time.Second

// update is one message of the fleet stream. It has only what has changed since the last one.
type update struct {
	// Reset is true for the first message, which has all cells.
	Reset    bool      `json:"reset,omitempty"`
	Overview *overview `json:"overview,omitempty"`
	Cells    []cell    `json:"cells,omitempty"`
	Removed  []string  `json:"removed,omitempty"`
}

// current returns the latest snapshot, and a channel that is closed when there is a newer one. Any line on a stream makes the page live,
// so after a suspension of this process, it waits for the snapshot that is marked as out of date.
func (s *server) current(ctx context.Context) (*snapshot, <-chan struct{}) {
	for {
		latest, replaced := s.snapshots.latest()
		if latest.expires.IsZero() || time.Now().Before(latest.expires) {
			return latest, replaced
		}
		select {
		case <-replaced:
		case <-ctx.Done():
			return latest, replaced
		}
	}
}

func (s *server) streamFleet(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	var sentOverview *overview
	var sentCells map[string]cell
	for {
		current, replaced := s.current(r.Context())
		view := current.overview()
		view.Cluster, view.Group = s.cluster, cmp.Or(s.groupBy, view.Group)
		if query.Has("group") {
			view.Group = query.Get("group")
		}
		u := update{Reset: sentCells == nil}
		if !reflect.DeepEqual(sentOverview, &view) {
			u.Overview, sentOverview = &view, &view
		}
		sentCells, u.Cells, u.Removed = current.diffCells(sentCells, view.Group)
		var message any
		if u.Overview != nil || len(u.Cells)+len(u.Removed) > 0 {
			message = u
		}
		if !send(w, message) || !awaitChange(r, replaced, nil) {
			return
		}
	}
}

func (s *server) streamNode(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Query().Get("name")
	if name == "" {
		http.Error(w, "the parameter name is required", http.StatusBadRequest)
		return
	}
	objects := s.watchNode(r.Context(), name)
	var sent *details
	for {
		current, replaced := s.current(r.Context())
		own, ownReplaced := objects.latest()
		var message any
		if d := current.details(name, own); !reflect.DeepEqual(sent, &d) {
			message, sent = &d, &d
		}
		if !send(w, message) || !awaitChange(r, replaced, ownReplaced) {
			return
		}
	}
}

func (s *server) streamTickets(w http.ResponseWriter, r *http.Request) {
	s.streamView(w, r, func(current *snapshot) any { return current.ticketsWithPlaces(s.groupBy) })
}

func (s *server) streamTicket(w http.ResponseWriter, r *http.Request) {
	s.streamView(w, r, func(current *snapshot) any { return current.sheet(r.URL.Query().Get("node"), s.groupBy) })
}

func (s *server) streamPlanned(w http.ResponseWriter, r *http.Request) {
	s.streamView(w, r, func(current *snapshot) any { return plannedList{current.planned()} })
}

func (s *server) streamHistory(w http.ResponseWriter, r *http.Request) {
	const maxDays = int(capacity.MaxAge / (24 * time.Hour))
	days, err := strconv.Atoi(r.URL.Query().Get("days"))
	if err != nil || days < 1 || days > maxDays {
		http.Error(w, "the parameter days must be from 1 to "+strconv.Itoa(maxDays), http.StatusBadRequest)
		return
	}
	s.streamView(w, r, func(current *snapshot) any { return current.history(days, r.URL.Query().Get("node")) })
}

// restFactor is how many times longer a stream rests than its view took to compute, which limits the load of a large fleet.
const restFactor = 5

// streamView sends a view of the repairs whenever it has changed. Without them, it sends none, because it would be wrong.
func (s *server) streamView(w http.ResponseWriter, r *http.Request, viewOf func(*snapshot) any) {
	var sent any
	for {
		current, replaced := s.current(r.Context())
		started := time.Now()
		var message any
		if !current.omitted.has(topicRepairs) {
			if view := viewOf(current); !reflect.DeepEqual(sent, view) {
				message = view
				sent = view
			}
		}
		rest := min(restFactor*time.Since(started), keepAlive)
		if !send(w, message) || !sleep(r.Context(), rest) || !awaitChange(r, replaced, nil) {
			return
		}
	}
}

// send writes a message as one line of JSON, or an empty line if it is nil. It reports whether the browser is still there.
func send(w http.ResponseWriter, message any) bool {
	w.Header().Set("Content-Type", "application/x-ndjson")
	var err error
	if message == nil {
		_, err = io.WriteString(w, "\n")
	} else {
		err = json.NewEncoder(w).Encode(message)
	}
	return err == nil && http.NewResponseController(w).Flush() == nil
}

// awaitChange waits for a change, at most for keepAlive. It reports whether the browser is still there.
func awaitChange(r *http.Request, change, otherChange <-chan struct{}) bool {
	select {
	case <-change:
	case <-otherChange:
	case <-time.After(keepAlive):
	case <-r.Context().Done():
		return false
	}
	return true
}
