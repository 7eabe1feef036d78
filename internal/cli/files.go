package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/fettle-dev/fettle/internal/nodewright/manifest"
)

// Files selects manifest files as kubectl's -f and -R do.
type Files struct {
	// Names are files, directories, patterns, comma-separated lists of these, or - for standard input.
	Names     []string
	Recursive bool
}

// File is the content of a manifest file. It has more than manifest.MaxFile bytes if the file is too large.
type File struct {
	// Name is the name to use in messages.
	Name    string
	Content []byte
}

// AddFlags registers --filename and --recursive.
func (f *Files) AddFlags(flags *pflag.FlagSet) {
	flags.StringArrayVarP(&f.Names, "filename", "f", nil, "YAML or JSON file, directory of such files, or - for standard input; can be repeated")
	flags.BoolVarP(&f.Recursive, "recursive", "R", false, "also read the subdirectories of a directory in --filename")
}

// String returns the names for a message.
func (f *Files) String() string {
	names := make([]string, len(f.Names))
	for i, name := range f.Names {
		names[i] = displayName(name)
	}
	return strings.Join(names, ", ")
}

const stdinName = "-"

func displayName(path string) string {
	if path == stdinName {
		return "standard input"
	}
	return path
}

// Read reads the files in the order of Names. It reads a file once, however often it is named.
func (f *Files) Read(stdin io.Reader) ([]File, error) {
	var files []File
	seen := map[string]bool{}
	for _, name := range f.Names {
		paths, err := f.expand(name)
		if err != nil {
			return nil, err
		}
		for _, path := range paths {
			id := path
			if absolute, err := filepath.Abs(path); err == nil && path != stdinName {
				id = absolute
			}
			if seen[id] {
				continue
			}
			seen[id] = true
			content, err := readManifest(path, stdin)
			if err != nil {
				return nil, err
			}
			files = append(files, File{Name: displayName(path), Content: content})
		}
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("no .yaml, .yml or .json file in %s (-R also reads subdirectories): %w", f, fs.ErrNotExist)
	}
	return files, nil
}

// expand returns the files that a name stands for. A name that exists is never taken for a list or a pattern.
func (f *Files) expand(name string) ([]string, error) {
	switch {
	case name == stdinName:
		return []string{name}, nil
	case name == "":
		return nil, errors.New("flag --filename: a file name is empty")
	case strings.HasPrefix(name, "http://"), strings.HasPrefix(name, "https://"):
		return nil, fmt.Errorf("flag --filename: %s is a URL; download it first, or pipe it to -f -", name)
	}
	info, err := os.Stat(name)
	switch {
	case err == nil && info.IsDir():
		return f.list(name)
	case err == nil:
		return []string{name}, nil
	}
	parts := strings.Split(name, ",")
	if len(parts) == 1 {
		parts, _ = filepath.Glob(name) // an invalid pattern is a file that does not exist
	}
	if len(parts) == 0 || slices.Contains(parts, name) {
		return []string{name}, nil // reading it reports the error
	}
	var all []string
	for _, part := range parts {
		paths, err := f.expand(part)
		if err != nil {
			return nil, err
		}
		all = append(all, paths...)
	}
	return all, nil
}

// list returns the manifests of a directory, sorted by name. It follows no links to directories.
func (f *Files) list(dir string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		switch path := filepath.Join(dir, e.Name()); {
		case e.IsDir() && f.Recursive:
			below, err := f.list(path)
			if err != nil {
				return nil, err
			}
			paths = append(paths, below...)
		case !e.IsDir() && manifest.HasExtension(path):
			paths = append(paths, path)
		}
	}
	return paths, nil
}

func readManifest(path string, stdin io.Reader) ([]byte, error) {
	from := stdin
	if path != stdinName {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		from = file
	}
	content, err := io.ReadAll(io.LimitReader(from, manifest.MaxFile+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", displayName(path), err)
	}
	return content, nil
}
