package nodeconfig

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/text"
)

// crioRegistry is a [[registry]] table; see containers-registries.conf(5). CRI-O's own parser would link its storage library
// into the agent.
type crioRegistry struct {
	Prefix, Location  string
	Insecure, Blocked bool
	DigestOnly        bool `toml:"mirror-by-digest-only"`
	Mirror            []crioMirror

	file string
}

type crioMirror struct {
	Location string
	Insecure bool
	PullFrom string `toml:"pull-from-mirror"`
}

// The values of pull-from-mirror that restrict a mirror.
const (
	digestOnly = "digest-only"
	tagOnly    = "tag-only"
)

// crioRegistries is keyed by prefix.
type crioRegistries map[string]crioRegistry

// Locations returns the names under which CRI-O would pull an image, in its order.
func (n Node) Locations(ref name.Reference) ([]image.Location, error) {
	if n.TrustOnly {
		return nil, nil
	}
	all := crioRegistries{}
	for _, file := range hostlayout.FindCRIORegistries(n.Host).Files {
		content, err := n.Host.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		parsed, err := parseRegistries(file, text.ToUTF8(content))
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", file, err)
		}
		maps.Copy(all, parsed)
	}
	return all.locations(ref)
}

func parseRegistries(file string, content []byte) (crioRegistries, error) {
	var parsed struct {
		Registry []crioRegistry
		// Registries is version 1 of the format.
		Registries struct{ Insecure, Block struct{ Registries []string } }
	}
	if err := decodeTOML(content, &parsed); err != nil {
		return nil, err
	}
	insecure := parsed.Registries.Insecure.Registries
	blocked := parsed.Registries.Block.Registries
	for _, location := range slices.Concat(insecure, blocked) {
		parsed.Registry = append(parsed.Registry, crioRegistry{Location: location, Insecure: slices.Contains(insecure, location), Blocked: slices.Contains(blocked, location)})
	}
	all := crioRegistries{}
	for i, r := range slices.Backward(parsed.Registry) { // within a file, the first table of a prefix applies
		r.file = file
		r.Prefix = strings.TrimRight(cmp.Or(r.Prefix, r.Location), "/")
		if err := r.validate(); err != nil {
			return nil, fmt.Errorf("registry %d: %w", i+1, err)
		}
		all[r.Prefix] = r
	}
	return all, nil
}

func (r crioRegistry) validate() error {
	if r.Prefix == "" || strings.Contains(r.Prefix+r.Location, "://") {
		return errors.New("needs a prefix or location without a scheme, such as registry.example.com/team")
	}
	for _, m := range r.Mirror {
		if m.Location == "" || strings.Contains(m.Location, "://") {
			return errors.New("each mirror needs a location without a scheme, such as mirror.example.com/team")
		}
		if !slices.Contains([]string{"", "all", digestOnly, tagOnly}, m.PullFrom) {
			return fmt.Errorf("pull-from-mirror must be all, %s or %s, not %q", digestOnly, tagOnly, m.PullFrom)
		}
	}
	return nil
}

func (all crioRegistries) locations(ref name.Reference) (locations []image.Location, _ error) {
	r, matched := all.find(fullName(ref))
	if matched == "" {
		return nil, nil
	}
	_, byDigest := ref.(name.Digest)
	mirrors := slices.DeleteFunc(slices.Clone(r.Mirror), func(m crioMirror) bool {
		if byDigest {
			return m.PullFrom == tagOnly
		}
		return r.DigestOnly || m.PullFrom == digestOnly
	})
	blockedBy := ""
	for _, m := range append(mirrors, crioMirror{Location: cmp.Or(r.Location, matched), Insecure: r.Insecure}) {
		options := []name.Option{name.StrictValidation} // a location without a host must not mean Docker Hub
		if m.Insecure {
			options = append(options, name.Insecure)
		}
		at, err := name.ParseReference(strings.TrimRight(m.Location, "/")+strings.TrimPrefix(fullName(ref), matched), options...)
		if err != nil {
			return nil, fmt.Errorf("%s: location %q: %w", r.file, m.Location, err)
		}
		// The mirrors of a blocked registry stay usable. OpenShift's NeverContactSource relies on that.
		if target, _ := all.find(fullName(at)); target.Blocked {
			blockedBy = target.file
			continue
		}
		locations = append(locations, image.Location{Ref: at, Insecure: m.Insecure})
	}
	if len(locations) == 0 {
		return nil, fmt.Errorf("%w in %s; add a mirror, or set containerSHA if its mirrors serve only digests", image.ErrBlocked, blockedBy)
	}
	return locations, nil
}

// fullName returns the name of an image as CRI-O writes it.
func fullName(ref name.Reference) string {
	registry := ref.Context().RegistryStr()
	return image.Namespace(registry) + strings.TrimPrefix(ref.Name(), registry)
}

// find returns the table with the longest prefix that matches an image, and the part of the name that it matches.
func (all crioRegistries) find(imageName string) (best crioRegistry, matched string) {
	for _, prefix := range slices.Sorted(maps.Keys(all)) {
		if part := matchPrefix(prefix, imageName); part != "" && len(prefix) > len(best.Prefix) {
			best = all[prefix]
			matched = part
		}
	}
	return best, matched
}

// matchPrefix returns the start of an image's name that a prefix matches, or "".
func matchPrefix(prefix, imageName string) string {
	address, _, _ := strings.Cut(imageName, "/")
	host, _, _ := strings.Cut(address, ":")
	if strings.HasPrefix(prefix, "*.") && strings.HasSuffix(host, prefix[1:]) {
		return host
	}
	rest, found := strings.CutPrefix(imageName, prefix)
	endsAtSeparator := rest == "" || strings.ContainsAny(rest[:1], "/:@")
	if found && endsAtSeparator && len(prefix) >= len(address) { // another port is another registry
		return prefix
	}
	return ""
}
