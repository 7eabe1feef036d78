package edit

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/nodewright/manifest"
	"github.com/fettle-dev/fettle/internal/text"
)

// Document is one NodeWright as the user wrote it.
type Document struct {
	Object *v1alpha1.NodeWright
	// Text is the manifest, including its comments.
	Text []byte
}

// Read splits a manifest file into its NodeWrights. A validation error lists all problems in the file. warnings
// describes the parts that are ignored.
func Read(file string, content []byte) (documents []Document, warnings []string, err error) {
	read, err := manifest.Decode(file, content)
	if err != nil {
		return nil, nil, err
	}
	roots, err := parse(content)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", file, err)
	}
	nodes := nodeWrights(roots)
	for _, obj := range read.Objects {
		d := Document{Object: obj, Text: text.ToUTF8(content)}
		if len(roots) > 1 || roots[0].Content[0] != nodes[obj.Name] { // one of several documents, or in a list
			if d.Text, err = encode(enclosingDocument(roots, nodes[obj.Name])); err != nil {
				return nil, nil, fmt.Errorf("%s: NodeWright %s: %w", file, obj.Name, err)
			}
		}
		if len(d.Text) > manifest.MaxFile {
			return nil, nil, fmt.Errorf("%s: NodeWright %s has %d bytes as a file of its own, above the limit of %d", file, obj.Name, len(d.Text), manifest.MaxFile)
		}
		documents = append(documents, d)
	}
	return documents, read.Warnings, nil
}

// WithImageFile returns the document with an annotation that loads the image of pkg from a file on the host.
func (d Document) WithImageFile(pkg, path string) (Document, error) {
	name := d.Object.Name
	if _, ok := d.Object.Spec.Packages[pkg]; !ok {
		return Document{}, fmt.Errorf("NodeWright %s has no package %s", name, pkg)
	}
	return d.edit(func(root *yaml.Node) {
		set(ensureMapping(ensureMapping(root, "metadata"), "annotations"), nodewright.ImageFileAnnotation+pkg, path, "!!str")
	})
}

func (d Document) edit(change func(root *yaml.Node)) (Document, error) {
	roots, err := parse(d.Text)
	if err != nil {
		return Document{}, err
	}
	change(nodeWrights(roots)[d.Object.Name])
	edited, err := encode(roots...)
	if err != nil {
		return Document{}, err
	}
	reread, err := manifest.Decode("the edited manifest", edited)
	if err != nil {
		return Document{}, err
	}
	return Document{Object: reread.Objects[0], Text: edited}, nil
}

// parse returns the documents of a file, with aliases and merge keys expanded. An edit of one value thus changes no other.
func parse(content []byte) ([]*yaml.Node, error) { return manifest.Parse("", content) }

// enclosingDocument returns the document whose root is node, which includes the surrounding comments. For a list item
// it returns a new document.
func enclosingDocument(roots []*yaml.Node, node *yaml.Node) *yaml.Node {
	if i := slices.IndexFunc(roots, func(root *yaml.Node) bool { return root.Content[0] == node }); i >= 0 {
		return roots[i]
	}
	return &yaml.Node{Kind: yaml.DocumentNode, Content: []*yaml.Node{node}}
}

// nodeWrights returns the NodeWrights in the documents, including those in lists, by name. It gives the items of a
// NodeWrightList the kind that they may omit, so that each is a manifest of its own.
func nodeWrights(roots []*yaml.Node) map[string]*yaml.Node {
	found := map[string]*yaml.Node{}
	var visit func(n *yaml.Node)
	visit = func(n *yaml.Node) {
		kind, version := valueOf(n, "kind"), valueOf(n, "apiVersion")
		if name := valueOf(lookup(n, "metadata"), "name"); name != "" && slices.Contains(kinds, kind) {
			found[name] = n
		}
		items := lookup(n, "items")
		if items == nil {
			return
		}
		for _, item := range items.Content {
			if implied := strings.TrimSuffix(kind, "List"); implied != "" && item.Kind == yaml.MappingNode && valueOf(item, "kind") == "" {
				set(item, "apiVersion", version, "!!str")
				set(item, "kind", implied, "!!str")
			}
			visit(item)
		}
	}
	for _, root := range roots {
		visit(root.Content[0])
	}
	return found
}

// valueOf returns the text of a key in a mapping, or "".
func valueOf(n *yaml.Node, key string) string {
	if value := lookup(n, key); value != nil {
		return value.Value
	}
	return ""
}

// kinds are the current and the legacy kind of a NodeWright.
var kinds = []string{"NodeWright", "Skyhook"}

// lookup returns the value of a key in a mapping, or nil.
func lookup(n *yaml.Node, key string) *yaml.Node {
	if n == nil || n.Kind != yaml.MappingNode {
		return nil
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return n.Content[i+1]
		}
	}
	return nil
}

// ensureMapping returns the mapping under a key, and creates it if necessary.
func ensureMapping(n *yaml.Node, key string) *yaml.Node {
	existing := lookup(n, key)
	if existing != nil && existing.Kind == yaml.MappingNode {
		return existing
	}
	created := yaml.Node{Kind: yaml.MappingNode, Tag: "!!map"}
	if existing != nil { // the value is null
		*existing = created
		return existing
	}
	n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}, &created)
	return &created
}

// set sets a key to a scalar value.
func set(n *yaml.Node, key, value, tag string) {
	if existing := lookup(n, key); existing != nil {
		existing.SetString(value)
		existing.Tag, existing.Style = tag, 0
		return
	}
	n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}, &yaml.Node{Kind: yaml.ScalarNode, Tag: tag, Value: value})
}
