package plan

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Entry is the active version of a NodeWright on this host. It is stored on disk.
type Entry struct {
	// Object contains the name, annotations and spec.
	Object *v1alpha1.NodeWright `json:"object"`
	// File is the manifest file that it was read from.
	File string `json:"file"`
	// UID is derived from the name, so a manifest that is removed and restored is the same object.
	UID string `json:"uid"`
	// Generation is incremented on each accepted change of the spec.
	Generation int64 `json:"generation"`
	// Gone is true if no manifest contains the NodeWright any longer.
	Gone bool `json:"gone,omitempty"`
	// Admission is the admission under which the work runs.
	Admission Admission `json:"admission"`
	// Held has, by package, the old configuration that stays active while the one in Object is deferred.
	Held map[string]map[string]string `json:"held,omitempty"`
	// Requests has the manual requests, by package.
	Requests map[string]Request `json:"requests,omitempty"`
}

// Admission permits interrupting the host. On a standalone host, the agent issues it.
type Admission struct {
	// ID is valid for at most one reboot.
	ID string `json:"id"`
	// Generation is the generation that the admission was issued for.
	Generation int64 `json:"generation"`
}

// Request holds the manual rerun and retry requests for a package.
type Request struct {
	// Rerun is the latest rerun request.
	Rerun stages.Rerun `json:"rerun,omitzero"`
	// Retry changes each time the user requests a retry of a failed stage.
	Retry string `json:"retry,omitempty"`
}

// Store is the local plan store. It has the active entries, by NodeWright name.
type Store map[string]Entry

// Source is the content of one manifest file.
type Source struct {
	// File is the path of the file.
	File string
	// Objects have each passed validation on their own.
	Objects []*v1alpha1.NodeWright
	// Err is why the file was rejected. Objects is then empty.
	Err error
}

// ManifestError describes why a manifest was rejected.
type ManifestError struct {
	// File is the path of the manifest.
	File string
	// NodeWright is the rejected NodeWright, or empty if the whole file was rejected.
	NodeWright string
	// Err is the cause.
	Err error
	// Kept lists the NodeWrights whose last valid manifest stays active.
	Kept []string
}

// Update returns the store after applying sources, which must be all files of the directory. A rejected manifest
// changes nothing: the last valid one stays active. A NodeWright that is in no file becomes Gone. progress is keyed by
// NodeWright name.
func (l Store) Update(sources []Source, progress map[string]Progress) (Store, []ManifestError) {
	t := storeUpdate{prev: l, next: Store{}, progress: progress, invalid: map[string]bool{}}
	for _, s := range sources {
		if s.Err != nil {
			t.invalid[s.File] = true
		}
	}
	found := map[string][]Source{}
	for _, s := range sources {
		for _, nw := range s.Objects {
			found[nw.Name] = append(found[nw.Name], Source{File: s.File, Objects: []*v1alpha1.NodeWright{nw}})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		t.updateEntry(name, found[name])
	}
	t.keepMissing()
	for _, s := range sources {
		if s.Err != nil {
			t.errs = append(t.errs, ManifestError{File: s.File, Err: s.Err, Kept: t.keptOf(s.File)})
		}
	}
	return t.next, t.errs
}

type storeUpdate struct {
	prev, next Store
	progress   map[string]Progress
	// invalid has the files that were rejected.
	invalid map[string]bool
	errs    []ManifestError
}

// updateEntry applies the manifests of one NodeWright. If several files contain it, its previous file wins, or else the
// first.
func (t *storeUpdate) updateEntry(name string, in []Source) {
	prev, known := t.prev[name]
	owner := max(0, slices.IndexFunc(in, func(s Source) bool { return known && s.File == prev.File }))
	for i, s := range in {
		if i != owner {
			t.errs = append(t.errs, ManifestError{File: s.File, NodeWright: name,
				Err: fmt.Errorf("NodeWright %s is also defined in %s, which stays active; remove one of them", name, in[owner].File)})
		}
	}
	s := in[owner]
	nw := s.Objects[0]
	if !known {
		t.next[name] = Entry{Object: nw, File: s.File, UID: nodewright.UIDOf(name), Generation: 1}
		return
	}
	next := prev
	next.File, next.Gone = s.File, false
	if errs := nodewright.ValidateUpdate(prev.Object, nw, t.progress[name].has); len(errs) > 0 && !prev.Gone {
		t.errs = append(t.errs, ManifestError{File: s.File, NodeWright: name, Err: errs.ToAggregate(), Kept: []string{name}})
		t.next[name] = next
		return
	}
	if specHash(nw) != specHash(prev.Object) {
		next.Generation++
	}
	next.Object = nw
	t.next[name] = next.deferConfigs(prev, t.progress[name]).rerunEditedDirectories(prev)
}

// keepMissing carries over the entries that are in no valid file.
func (t *storeUpdate) keepMissing() {
	for name, prev := range t.prev {
		if _, exists := t.next[name]; exists {
			continue
		}
		prev.Gone = prev.Gone || !t.invalid[prev.File]
		if prev.Gone && len(t.progress[name].Host.Records) == 0 {
			continue // it left nothing on the host
		}
		t.next[name] = prev
	}
}

func (t *storeUpdate) keptOf(file string) []string {
	var names []string
	for name, e := range t.next {
		if e.File == file && !e.Gone {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// has reports whether any version of a package is on the host.
func (p Progress) has(name string) bool {
	return len(p.Host.RecordsOf(name)) > 0
}

// specHash returns a hash that changes with the spec.
func specHash(nw *v1alpha1.NodeWright) string { return hash(string(mustJSON(nw.Spec))) }

// Advance makes the changes that the progress of the work allows. It activates deferred configurations. It issues an
// admission for each new generation and after each reboot, but never during an interrupt, because the host would be
// interrupted twice. newID must return an ID that was never used.
func (l Store) Advance(progress map[string]Progress, newID func() string) (next Store, changed bool) {
	next = maps.Clone(l)
	for name, prev := range l {
		p := progress[name]
		e := prev.deferConfigs(prev, p)
		stale := e.Admission.Generation != e.Generation || p.Reboot.Used(e.Admission.ID)
		if e.Admission.ID == "" || stale && !p.interrupting() {
			e.Admission = Admission{ID: newID(), Generation: e.Generation}
		}
		next[name] = e
		changed = changed || e.Admission != prev.Admission || len(e.Held) != len(prev.Held)
	}
	return next, changed
}

// interrupting reports whether an interrupt is in progress. One that failed permanently is not, because a retry starts
// it from the beginning.
func (p Progress) interrupting() bool {
	return p.Host.Interruption != nil && !p.Host.Interruption.Failed
}

// UpdateRequest returns the store with the manual request of a package changed. It fails if the package does not exist.
func (l Store) UpdateRequest(nodeWright, pkg string, change func(Request) Request) (Store, error) {
	e, exists := l[nodeWright]
	if !exists || e.Gone {
		return nil, fmt.Errorf("NodeWright %s not found on this host", nodeWright)
	}
	if _, exists := e.Object.Spec.Packages[pkg]; !exists {
		return nil, fmt.Errorf("NodeWright %s has no package %s (available: %s)", nodeWright, pkg, strings.Join(slices.Sorted(maps.Keys(e.Object.Spec.Packages)), ", "))
	}
	requests := maps.Clone(e.Requests)
	if requests == nil {
		requests = map[string]Request{}
	}
	requests[pkg] = change(requests[pkg])
	e.Requests = requests
	next := maps.Clone(l)
	next[nodeWright] = e
	return next, nil
}

// ActivateConfig returns the store with the deferred configuration of a package active, if it has one.
func (l Store) ActivateConfig(nodeWright, pkg string) Store {
	e := l[nodeWright]
	if _, deferred := e.Held[pkg]; !deferred {
		return l
	}
	e.Held = maps.Clone(e.Held)
	delete(e.Held, pkg)
	next := maps.Clone(l)
	next[nodeWright] = e
	return next
}

// Entries returns all entries, sorted by name.
func (l Store) Entries() []Entry {
	var all []Entry
	for _, name := range slices.Sorted(maps.Keys(l)) {
		all = append(all, l[name])
	}
	return all
}

// Equal reports whether two stores have the same encoding on disk.
func (l Store) Equal(other Store) bool { return bytes.Equal(mustJSON(l), mustJSON(other)) }
