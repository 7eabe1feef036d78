package strictyaml

import (
	"bytes"
	"errors"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/fettle-dev/fettle/internal/text"
)

// Document parses a file with a single document and returns its root mapping. It returns nil if the document is empty or
// invalid. Further documents must be empty.
func (d *Decoder) Document(content []byte) *yaml.Node {
	documents, ok := d.parse(content)
	if !ok || len(documents) == 0 {
		return nil
	}
	if len(documents) > 1 {
		d.addError(d.at(documents[1].Line), "", "unexpected second YAML document", "one document")
	}
	if !d.hasMapping(documents[0]) {
		return nil
	}
	return documents[0].Content[0]
}

// Documents parses a file and returns its documents, without the empty ones. Each is a yaml.DocumentNode whose only
// child is a mapping. The nodes keep their comments, and have no aliases, merge keys or explicit tags.
func (d *Decoder) Documents(content []byte) []*yaml.Node {
	documents, _ := d.parse(content)
	var mappings []*yaml.Node
	for _, document := range documents {
		if d.hasMapping(document) {
			mappings = append(mappings, document)
		}
	}
	return mappings
}

// hasMapping reports whether the content of a document is a mapping, and records an error if it is not.
func (d *Decoder) hasMapping(document *yaml.Node) bool {
	root := document.Content[0]
	if root.Kind != yaml.MappingNode {
		d.addError(d.at(root.Line), "", "the file contains "+describe(root), "a mapping of keys to values")
	}
	return root.Kind == yaml.MappingNode
}

// parse returns the resolved documents that are not empty. ok is false if it could not read the file to its end.
func (d *Decoder) parse(content []byte) (documents []*yaml.Node, ok bool) {
	content = text.ToUTF8(content)
	r := resolver{Decoder: d, expanding: map[*yaml.Node]bool{}, notUTF8: !utf8.Valid(content)}
	if r.notUTF8 { // harmless in a comment; the resolver rejects it elsewhere
		content = bytes.ToValidUTF8(content, []byte(string(utf8.RuneError)))
	}
	parsed, ok := d.parseSyntax(content)
	for _, document := range parsed {
		document = r.resolve(document)
		if r.stopped {
			return documents, false
		}
		if document.Content[0].ShortTag() != "!!null" {
			documents = append(documents, document)
		}
	}
	return documents, ok
}

// jsonStart matches the start of a file that is meant to be JSON rather than YAML in flow style.
var jsonStart = regexp.MustCompile(`^\s*\{\s*"`)

// parseSyntax detects the format as kubectl does. A file that starts with a brace is JSON for as long as that works.
// After at most one JSON value, the rest can be YAML.
func (d *Decoder) parseSyntax(content []byte) (documents []*yaml.Node, ok bool) {
	rest := content
	var jsonErr error
	if bytes.HasPrefix(bytes.TrimSpace(content), []byte("{")) {
		var size int
		if documents, size, jsonErr = jsonDocuments(content); jsonErr == nil {
			return documents, true
		}
		if len(documents) > 1 {
			d.AddErrorFrom(d.file, "not valid JSON: "+jsonErr.Error(), "")
			return documents, false
		}
		rest = slices.Concat(bytes.Repeat([]byte("\n"), bytes.Count(content[:size], []byte("\n"))), bytes.TrimLeft(content[size:], " \t"))
	}
	more, err := yamlDocuments(rest)
	switch {
	case err != nil && jsonErr != nil && jsonStart.Match(rest):
		d.AddErrorFrom(d.file, "not valid JSON: "+jsonErr.Error(), "")
	case err != nil:
		d.addSyntaxError(err, content)
	case jsonErr != nil && path.Ext(d.file) == ".json":
		d.notJSON = jsonErr
	}
	return append(documents, more...), err == nil
}

// yamlDocuments returns the documents before the first syntax error.
func yamlDocuments(content []byte) (documents []*yaml.Node, err error) {
	for reader := yaml.NewDecoder(bytes.NewReader(normalizeLines(content))); ; {
		var document yaml.Node
		if err := reader.Decode(&document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return documents, err
		}
		documents = append(documents, &document)
	}
}

// lineFixes rewrite what kubectl or the YAML specification accept, and the parser does not. They keep the line numbers.
var lineFixes = []struct {
	pattern     *regexp.Regexp
	replacement string
}{
	{regexp.MustCompile(`\r\n`), "\n"},                               // the parser misplaces comments otherwise
	{regexp.MustCompile(`(?m)^\x{feff}?---[\t\pZ]*(#|$)`), "--- $1"}, // a comment needs no space before it
	{regexp.MustCompile(`(?m)^(--- (?:#.*)?\n)\x{feff}`), "$1"},      // files that were concatenated
	{regexp.MustCompile(`(?m)^%YAML[ \t]+1\.2\b`), "%YAML 1.1"},
}

func normalizeLines(content []byte) []byte {
	for _, fix := range lineFixes {
		content = fix.pattern.ReplaceAll(content, []byte(fix.replacement))
	}
	return content
}

var syntaxLine = regexp.MustCompile(`^line (\d+): `)

func (d *Decoder) addSyntaxError(err error, content []byte) {
	problem, at := strings.TrimPrefix(err.Error(), "yaml: "), location{where: d.file}
	if m := syntaxLine.FindStringSubmatch(problem); m != nil {
		line, _ := strconv.Atoi(m[1])
		problem, at = strings.TrimPrefix(problem, m[0]), d.at(line)
	}
	allowed := ""
	if bytes.Count(content, []byte{0}) > 1 {
		allowed = "UTF-8, or UTF-16 with a byte order mark"
	}
	d.addError(at, "", "not valid YAML: "+problem+hint(content, at.line, false), allowed)
}
