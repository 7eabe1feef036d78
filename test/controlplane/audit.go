package controlplane

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"
)

// auditPolicy logs the start and end of a write, the start of a watch, and the end of any other request.
const auditPolicy = `apiVersion: audit.k8s.io/v1
kind: Policy
rules:
- level: Metadata
  verbs: [create, update, patch, delete, deletecollection]
- level: Metadata
  verbs: [watch]
  omitStages: [RequestReceived, ResponseComplete]
- level: Metadata
  omitStages: [RequestReceived]
`

// maxWriteTime limits the wait for a write to complete. A webhook may hold it, or its API server may have been killed.
const maxWriteTime = 2 * time.Second

// Request is one completed API request, or the start of a watch.
type Request struct {
	At   time.Time
	Verb string // get, list, watch, create, update, patch, delete or deletecollection; others for non-resource paths

	Group, Resource, Subresource string // for example "apps", "deployments", "status"; empty for non-resource paths
	Namespace, Name              string
	Path                         string // includes the query

	User      string
	UserAgent string
	Code      int // HTTP status
}

// Requests is a list of requests in audit log order.
type Requests []Request

// Mark is a position in the audit log.
type Mark struct{ offset int64 }

// Mark returns the current position in the audit log, for RequestsSince. Options.Audit must be set.
func (c *ControlPlane) Mark() (Mark, error) {
	_, end, err := c.readAudit(Mark{c.marked.Load()})
	c.marked.Store(end.offset)
	return end, err
}

// Requests returns all requests so far, including those of the control plane's components.
func (c *ControlPlane) Requests() (Requests, error) { return c.RequestsSince(c.origin) }

// RequestsSince returns the requests that were logged after the mark.
func (c *ControlPlane) RequestsSince(since Mark) (Requests, error) {
	requests, _, err := c.readAudit(since)
	return requests, err
}

// barriers numbers the requests that readAudit sends to make sure that the audit log is up to date.
var barriers atomic.Int64

// readAudit sends a barrier request, waits until it is logged, and returns the requests between since and the barrier.
// The result therefore includes every request whose response arrived before the call. It also waits for the writes in
// progress, because a test can see the effect of a write before the API server has logged its completion.
func (c *ControlPlane) readAudit(since Mark) (Requests, Mark, error) {
	if !c.opts.Audit {
		return nil, Mark{}, errors.New("read audit log: the control plane was started without Options.Audit")
	}
	barrier := fmt.Sprintf("/version?fettle-barrier=%d", barriers.Add(1))
	client, err := rest.HTTPClientFor(c.config)
	if err != nil {
		return nil, Mark{}, fmt.Errorf("read audit log: %w", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := get(ctx, client, c.url()+barrier); err != nil {
		return nil, Mark{}, fmt.Errorf("read audit log: send barrier request: %w", err)
	}
	for {
		requests, end, found, err := readAuditUntil(c.auditLog(), since, barrier, time.Now())
		if err != nil || found {
			return requests, end, err
		}
		select {
		case <-ctx.Done():
			return nil, Mark{}, fmt.Errorf("read audit log: wait for barrier request: %w", ctx.Err())
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// event holds the needed fields of an audit.k8s.io/v1 Event.
type event struct {
	AuditID    string `json:"auditID"`
	Stage      string `json:"stage"`
	Verb       string `json:"verb"`
	RequestURI string `json:"requestURI"`
	UserAgent  string `json:"userAgent"`
	User       struct {
		Username string `json:"username"`
	} `json:"user"`
	ObjectRef struct {
		APIGroup    string `json:"apiGroup"`
		Resource    string `json:"resource"`
		Subresource string `json:"subresource"`
		Namespace   string `json:"namespace"`
		Name        string `json:"name"`
	} `json:"objectRef"`
	ResponseStatus struct {
		Code int `json:"code"`
	} `json:"responseStatus"`
	StageTimestamp time.Time `json:"stageTimestamp"`
}

// readAuditUntil reads up to the barrier, then continues until the writes in progress at the barrier have completed.
// It does not wait for a write that began before since or is older than maxWriteTime. If the log ends first, found is
// false and the caller must read again.
func readAuditUntil(path string, since Mark, barrier string, now time.Time) (requests Requests, end Mark, found bool, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, Mark{}, false, fmt.Errorf("read audit log: %w", err)
	}
	defer file.Close()
	if _, err := file.Seek(since.offset, io.SeekStart); err != nil {
		return nil, Mark{}, false, fmt.Errorf("read audit log: %w", err)
	}
	seen := map[string]bool{} // a long-running request other than a watch (exec, logs) has two lines
	reader, offset := bufio.NewReaderSize(file, 1<<16), since.offset
	writing := map[string]bool{}
	for !found || len(writing) > 0 {
		line, err := reader.ReadBytes('\n')
		if errors.Is(err, io.EOF) { // any remainder is a partly written line
			return requests, Mark{offset}, false, nil
		}
		if err != nil {
			return nil, Mark{}, false, fmt.Errorf("read audit log: %w", err)
		}
		offset += int64(len(line))
		var e event
		if err := json.Unmarshal(bytes.TrimSpace(line), &e); err != nil {
			return nil, Mark{}, false, fmt.Errorf("read audit log: %w", err)
		}
		if e.Stage == "RequestReceived" {
			if !found && now.Sub(e.StageTimestamp) < maxWriteTime {
				writing[e.AuditID] = true
			}
			continue
		}
		delete(writing, e.AuditID)
		found = found || e.RequestURI == barrier
		if seen[e.AuditID] || strings.Contains(e.RequestURI, "fettle-barrier=") {
			continue
		}
		seen[e.AuditID] = true
		requests = append(requests, Request{
			At: e.StageTimestamp, Verb: e.Verb,
			Group: e.ObjectRef.APIGroup, Resource: e.ObjectRef.Resource, Subresource: e.ObjectRef.Subresource,
			Namespace: e.ObjectRef.Namespace, Name: e.ObjectRef.Name, Path: e.RequestURI,
			User: e.User.Username, UserAgent: e.UserAgent, Code: e.ResponseStatus.Code,
		})
	}
	return requests, Mark{offset}, true, nil
}

// Where returns the requests for which match returns true.
func (r Requests) Where(match func(Request) bool) Requests {
	var out Requests
	for _, request := range r {
		if match(request) {
			out = append(out, request)
		}
	}
	return out
}

// By returns the requests of one user.
func (r Requests) By(user string) Requests {
	return r.Where(func(request Request) bool { return request.User == user })
}

// Writes returns the mutating requests. It excludes reviews and token requests, which are not persisted.
func (r Requests) Writes() Requests {
	return r.Where(func(request Request) bool {
		switch request.Verb {
		case "create", "update", "patch", "delete", "deletecollection":
			return request.Group != "authorization.k8s.io" && request.Group != "authentication.k8s.io" && request.Subresource != "token"
		}
		return false
	})
}

// Counts counts requests by verb and resource, for example "patch nodes/status", "update leases" or "get /readyz".
func (r Requests) Counts() map[string]int {
	counts := map[string]int{}
	for _, request := range r {
		counts[request.What()]++
	}
	return counts
}

// What returns the verb followed by the resource and subresource, or by the path for a non-resource request.
func (r Request) What() string {
	what := r.Resource
	switch {
	case what == "":
		what, _, _ = strings.Cut(r.Path, "?")
	case r.Subresource != "":
		what += "/" + r.Subresource
	}
	return r.Verb + " " + what
}

// String returns a table of request counts by user and type, for test failure messages.
func (r Requests) String() string {
	counts := map[string]int{}
	for _, request := range r {
		counts[request.User+"  "+request.What()]++
	}
	var out strings.Builder
	for _, key := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(&out, "%6d  %s\n", counts[key], key)
	}
	return out.String()
}

func (c *ControlPlane) auditLog() string { return c.dir.Join("audit.log") }

func (c *ControlPlane) writeAuditPolicy() error {
	if err := os.WriteFile(c.dir.Join("audit-policy.yaml"), []byte(auditPolicy), 0o644); err != nil {
		return fmt.Errorf("write audit policy: %w", err)
	}
	return nil
}
