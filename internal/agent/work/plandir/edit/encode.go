package edit

import (
	"bytes"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	sigsyaml "sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/internal/nodewright/manifest"
)

// encode writes documents as YAML. The encoder changes some multi-line strings and misplaces some comments. If the
// result reads differently, encode gives up on the layout to keep the values.
func encode(documents ...*yaml.Node) ([]byte, error) {
	if text, err := marshal(documents); err == nil {
		if reread, err := manifest.Parse("", text); err == nil && slices.EqualFunc(documents, reread, sameValues) {
			return text, nil
		}
	}
	for _, document := range documents {
		dropLayout(document)
	}
	return marshal(documents)
}

func marshal(documents []*yaml.Node) ([]byte, error) {
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	for _, document := range documents {
		if err := e.Encode(document); err != nil {
			return nil, fmt.Errorf("write YAML: %w", err)
		}
	}
	if err := e.Close(); err != nil {
		return nil, fmt.Errorf("write YAML: %w", err)
	}
	return b.Bytes(), nil
}

func sameValues(a, b *yaml.Node) bool {
	return a.ShortTag() == b.ShortTag() && a.Value == b.Value && slices.EqualFunc(a.Content, b.Content, sameValues)
}

// dropLayout removes the comments and the flow style below n, and quotes the strings that can span lines.
func dropLayout(n *yaml.Node) {
	n.HeadComment, n.LineComment, n.FootComment = "", "", ""
	switch {
	case n.Kind != yaml.ScalarNode:
		n.Style = 0
	case n.Style != 0 || strings.Contains(n.Value, "\n"):
		n.Style = yaml.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		dropLayout(child)
	}
}

// inFormatOf converts a manifest to JSON if path names a JSON file. It keeps the YAML if JSON would lose something, such
// as a second document. The agent detects the format from the content.
func inFormatOf(path string, text []byte) []byte {
	if filepath.Ext(path) != ".json" {
		return text
	}
	converted, err := sigsyaml.YAMLToJSON(text)
	if err != nil {
		return text
	}
	documents, parseErr := manifest.Parse(path, text)
	was, wasErr := manifest.Decode(path, text)
	is, isErr := manifest.Decode(path, converted)
	if parseErr != nil || wasErr != nil || isErr != nil || len(documents) != 1 || !reflect.DeepEqual(was.Objects, is.Objects) {
		return text
	}
	return append(converted, '\n')
}
