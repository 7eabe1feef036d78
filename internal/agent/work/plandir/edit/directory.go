package edit

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plandir"
	"github.com/fettle-dev/fettle/internal/nodewright/manifest"
	"github.com/fettle-dev/fettle/internal/statefile"
	fettletext "github.com/fettle-dev/fettle/internal/text"
)

// Directory is a directory of manifests.
type Directory struct {
	// Dir is the path of the directory.
	Dir string
}

// fileMode is restrictive because env in a manifest may contain secrets.
const fileMode = 0o600

// Location is the file that contains, or will contain, a NodeWright.
type Location struct {
	Path string
	// Current is the NodeWright in the file, or nil if there is none or the file is invalid.
	Current *v1alpha1.NodeWright
	// content is the content of the file, or nil if it does not exist. alone is true if it contains no other object.
	content []byte
	alone   bool
}

// Locate returns the file that contains a NodeWright, or else a new file named after it.
func (f Directory) Locate(name string) (Location, error) {
	files, err := f.files()
	if err != nil {
		return Location{}, err
	}
	var holders []Location
	for _, path := range files {
		content, err := statefile.ReadPlain(path, manifest.MaxFile)
		if errors.Is(err, statefile.ErrUnsupportedFile) {
			continue // the agent reports a file that is too large or not regular
		}
		if err != nil {
			return Location{}, fmt.Errorf("search for NodeWright %s: %w", name, err)
		}
		roots, err := parse(content)
		if err != nil {
			continue // the agent reports invalid files
		}
		if found := nodeWrights(roots); found[name] != nil {
			holders = append(holders, Location{Path: path, Current: decodeObject(path, content, name), content: content, alone: len(roots) == 1 && isAlone(roots[0].Content[0])})
		}
	}
	switch len(holders) {
	case 1:
		return holders[0], nil
	case 0:
		return f.newLocation(name)
	}
	return Location{}, fmt.Errorf("NodeWright %s is defined in both %s and %s; remove it from one of them first", name, holders[0].Path, holders[1].Path)
}

// isAlone reports whether the document is a single object, or a list of one.
func isAlone(root *yaml.Node) bool {
	items := lookup(root, "items")
	return items == nil || len(items.Content) == 1 && isAlone(items.Content[0])
}

func (f Directory) newLocation(name string) (Location, error) {
	path := filepath.Join(f.Dir, name+".yaml")
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return Location{}, errors.Join(fmt.Errorf("%s exists but has no readable NodeWright %s; fix, remove or rename the file", path, name), err)
	}
	return Location{Path: path, alone: true}, nil
}

// decodeObject returns the named NodeWright from a file, or nil if it is missing or the file is invalid.
func decodeObject(path string, content []byte, name string) *v1alpha1.NodeWright {
	read, err := manifest.Decode(path, content)
	if err != nil {
		return nil
	}
	if i := slices.IndexFunc(read.Objects, func(o *v1alpha1.NodeWright) bool { return o.Name == name }); i >= 0 {
		return read.Objects[i]
	}
	return nil
}

// files returns the sorted paths of the manifests. A missing directory counts as empty.
func (f Directory) files() ([]string, error) {
	entries, err := os.ReadDir(f.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list manifests: %w", err)
	}
	var paths []string
	for _, e := range entries {
		if !e.IsDir() && plandir.IsManifest(e.Name()) {
			paths = append(paths, filepath.Join(f.Dir, e.Name()))
		}
	}
	return paths, nil
}

// maxSearched is the size of the largest file that Text includes, in bytes.
const maxSearched = 16 * manifest.MaxFile

// Text returns the concatenated content of all manifest files, including invalid ones.
func (f Directory) Text() ([]byte, error) {
	files, err := f.files()
	if err != nil {
		return nil, err
	}
	var all []byte
	for _, path := range files {
		content, err := statefile.ReadPlain(path, maxSearched)
		if err != nil && !errors.Is(err, statefile.ErrUnsupportedFile) {
			return nil, fmt.Errorf("read manifests: %w", err)
		}
		all = append(append(all, fettletext.ToUTF8(content)...), '\n')
	}
	return all, nil
}

// NodeWrightsWith returns the sorted names of the NodeWrights that have a package.
func (f Directory) NodeWrightsWith(pkg string) ([]string, error) {
	sources, _, err := plandir.Read(f.Dir)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, s := range sources {
		for _, o := range s.Objects {
			if _, has := o.Spec.Packages[pkg]; has {
				names = append(names, o.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// CheckReplaceable returns an error if writing the NodeWright here would overwrite other objects.
func (p Location) CheckReplaceable(name string) error {
	if !p.alone {
		return fmt.Errorf("NodeWright %s shares %s with other objects; edit it there, or remove it from that file first", name, p.Path)
	}
	return nil
}

// Put writes a NodeWright to its location. changed is false if the file already has this content.
func (f Directory) Put(d Document, at Location) (changed bool, err error) {
	if err := at.CheckReplaceable(d.Object.Name); err != nil {
		return false, err
	}
	text := inFormatOf(at.Path, d.Text)
	if bytes.Equal(text, at.content) {
		return false, nil
	}
	return true, f.write(at.Path, text)
}

func (f Directory) write(path string, text []byte) error {
	if err := statefile.MkdirAll(f.Dir, 0o755); err != nil {
		return err
	}
	return statefile.Replace(path, text, fileMode)
}

// Uninstall sets uninstall.apply for a package of the NodeWright. changed is false if it was already set.
func (f Directory) Uninstall(at Location, name, pkg string) (changed bool, err error) {
	if at.Current == nil {
		return false, fmt.Errorf("%s has no readable NodeWright %s", at.Path, name)
	}
	p, ok := at.Current.Spec.Packages[pkg]
	switch {
	case !ok:
		return false, fmt.Errorf("NodeWright %s in %s has no package %s", name, at.Path, pkg)
	case p.Uninstall == nil || !p.Uninstall.Enabled:
		return false, fmt.Errorf("uninstall is not enabled for package %s of NodeWright %s; "+
			"if its image has uninstall steps, set spec.packages.%s.uninstall.enabled in %s to true", pkg, name, pkg, at.Path)
	case p.Uninstall.Apply:
		return false, nil
	}
	text, err := editFile(at, name, func(root *yaml.Node) {
		set(ensureMapping(ensureMapping(ensureMapping(ensureMapping(root, "spec"), "packages"), pkg), "uninstall"), "apply", "true", "!!bool")
	})
	if err != nil {
		return false, err
	}
	want, err := manifest.Decode(at.Path, at.content)
	if err != nil {
		return false, err
	}
	for _, o := range want.Objects {
		if o.Name == name {
			o.Spec.Packages[pkg].Uninstall.Apply = true
		}
	}
	if now, err := manifest.Decode(at.Path, text); err != nil || !reflect.DeepEqual(now.Objects, want.Objects) {
		return false, fmt.Errorf("cannot edit %s without changing other fields; set spec.packages.%s.uninstall.apply to true there by hand", at.Path, pkg)
	}
	return true, f.write(at.Path, text)
}

// editFile returns the content of a file after applying change to one of its NodeWrights.
func editFile(at Location, name string, change func(root *yaml.Node)) ([]byte, error) {
	roots, err := parse(at.content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", at.Path, err)
	}
	change(nodeWrights(roots)[name])
	text, err := encode(roots...)
	return inFormatOf(at.Path, text), err
}
