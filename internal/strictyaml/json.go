package strictyaml

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"

	"go.yaml.in/yaml/v3"

	"github.com/fettle-dev/fettle/internal/text"
)

// JSON parses a file that must be one JSON value, and returns its root object. It returns nil if the root is null or
// invalid.
func (d *Decoder) JSON(content []byte) *yaml.Node {
	if err := UnmarshalJSON(content, new(json.RawMessage)); err != nil {
		d.AddErrorFrom(d.file, "not valid JSON: "+err.Error(), "JSON")
		return nil
	}
	return d.Document(content)
}

// UnmarshalJSON is like json.Unmarshal for the content of a file. It accepts a byte order mark and UTF-16, and its
// errors have a line number.
func UnmarshalJSON(content []byte, into any) error {
	content = text.ToUTF8(content)
	return withLine(content, json.Unmarshal(content, into))
}

var trailingComma = regexp.MustCompile(`,\s*[\]}]$`)

// withLine adds the line number and advice to an error of encoding/json.
func withLine(content []byte, err error) error {
	offset := int64(len(content))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		offset = min(offset, syntax.Offset)
	} else if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		offset = min(offset, mismatch.Offset)
	} else if err == nil {
		return nil
	}
	line := 1 + bytes.Count(content[:offset], []byte("\n"))
	advice := hint(content, line, true)
	if trailingComma.Match(content[:offset]) {
		advice = "; remove the comma before it"
	}
	return fmt.Errorf("line %d: %w%s", line, err, advice)
}

// jsonDocuments reads the JSON values at the start of content, and returns them with the number of bytes that they take.
// The error is about the bytes after them. A YAML parser cannot do this: it rejects tabs between values, some escape
// sequences, long keys, and values that follow each other without a separator.
func jsonDocuments(content []byte) (documents []*yaml.Node, size int, err error) {
	values := json.NewDecoder(bytes.NewReader(content))
	r := jsonReader{tokens: json.NewDecoder(bytes.NewReader(content)), content: content, line: 1}
	r.tokens.UseNumber()
	for {
		// Decode validates the value and limits its depth, which Token does not.
		if err := values.Decode(new(json.RawMessage)); errors.Is(err, io.EOF) {
			return documents, len(content), nil
		} else if err != nil {
			return documents, size, withLine(content, err)
		}
		root := r.value()
		documents = append(documents, &yaml.Node{Kind: yaml.DocumentNode, Line: root.Line, Content: []*yaml.Node{root}})
		size = int(values.InputOffset())
	}
}

// jsonReader converts valid JSON to nodes.
type jsonReader struct {
	tokens  *json.Decoder
	content []byte
	// line is the number of the line that contains offset.
	line, offset int
}

func (r *jsonReader) token() json.Token {
	token, _ := r.tokens.Token() // the value is known to be valid
	end := int(r.tokens.InputOffset())
	r.line += bytes.Count(r.content[r.offset:end], []byte("\n"))
	r.offset = end
	return token
}

func (r *jsonReader) value() *yaml.Node {
	token := r.token()
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: r.line}
	switch token := token.(type) {
	case json.Delim:
		if n.Kind = yaml.MappingNode; token == '[' {
			n.Kind = yaml.SequenceNode
		}
		for r.tokens.More() {
			n.Content = append(n.Content, r.value())
		}
		r.token()
	case string:
		n.Value, n.Style = token, yaml.DoubleQuotedStyle
	case nil:
		n.Value = "null"
	default:
		n.Value = fmt.Sprint(token)
	}
	return n
}
