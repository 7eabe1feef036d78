package authoring

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/Masterminds/semver/v3"
	"github.com/google/go-containerregistry/pkg/name"
)

// template holds a package with the placeholders @NAME@, @VERSION@ and @IMAGE@. text/template would keep the linker from
// dropping unused methods of the agent.
//
//go:embed template
var template embed.FS

// Scaffold describes a new package.
type Scaffold struct {
	// Name is the name of the package and of its NodeWright.
	Name    string
	Version string
	// Image is the repository, without a tag.
	Image string
}

var packageName = regexp.MustCompile(`^[a-z][-a-z0-9]{0,41}[a-z]$`)

// Validate returns an error that names the flag with an unusable value.
func (s Scaffold) Validate() error {
	if !packageName.MatchString(s.Name) {
		return fmt.Errorf("%q cannot be the name of a package; set --name to 2 to 43 lowercase letters, digits and '-', with a letter at each end", s.Name)
	}
	if v, err := semver.StrictNewVersion(s.Version); err != nil || v.Metadata() != "" || len(s.Version) > 64 {
		return fmt.Errorf("flag --version: %q is not a semantic version that can be an image tag, such as 1.0.0 or 1.0.0-rc1", s.Version)
	}
	if _, err := name.NewRepository(s.Image); err != nil || strings.ContainsAny(s.Image, `"\`) {
		return fmt.Errorf("flag --image: %q is not a repository without a tag, such as registry.example.com/team/%s", s.Image, s.Name)
	}
	return nil
}

// Write writes the package and its manifest into dir, which it creates if necessary, and returns the paths of the files.
// If one of them exists, it writes nothing.
func (s Scaffold) Write(dir string) (written []string, err error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	var sources, existing []string
	err = fs.WalkDir(template, "template", func(source string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		target := filepath.Join(dir, strings.TrimPrefix(source, "template/"))
		sources, written = append(sources, source), append(written, target)
		if _, err = os.Lstat(target); err == nil {
			existing = append(existing, target)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if len(existing) > 0 {
		return nil, fmt.Errorf("nothing was written, because these files exist: %s; choose another directory", strings.Join(existing, ", "))
	}
	for i, source := range sources {
		if err := s.writeFile(source, written[i]); err != nil {
			return nil, err
		}
	}
	return written, nil
}

func (s Scaffold) writeFile(source, target string) error {
	text, err := template.ReadFile(source)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
		return err
	}
	mode := fs.FileMode(0o644)
	if path.Ext(source) == ".sh" {
		mode = 0o755
	}
	f, err := os.OpenFile(target, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = strings.NewReplacer("@NAME@", s.Name, "@VERSION@", s.Version, "@IMAGE@", s.Image).WriteString(f, string(text))
	return errors.Join(err, f.Close())
}
