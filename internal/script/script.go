// Package script explains why a file cannot be executed, from its first bytes.
//
// The kernel reports a missing interpreter, and one whose name ends in a carriage return, as "no such file or
// directory" for the script itself. This package names the real cause. It imports only the standard library.
package script

import (
	"bytes"
	"fmt"
	"path"
	"strings"
)

// HeadSize is the number of bytes at the start of a file that the kernel examines (BINPRM_BUF_SIZE).
const HeadSize = 256

// Kind is a class of problems.
type Kind int

// The kinds of problems.
const (
	// CRLF means that the #! line ends in a carriage return.
	CRLF Kind = iota + 1
	// BOM means that the file starts with a byte order mark.
	BOM
	// NoShebang means that the file is neither an ELF binary nor starts with a #! line that names an interpreter.
	NoShebang
	// MissingInterpreter means that the interpreter, or the command that env is to run, does not exist.
	MissingInterpreter
)

// Problem is a reason why a script cannot run.
type Problem struct {
	Kind Kind
	// Interpreter is the missing interpreter: a path, or a command that env searches for in PATH.
	Interpreter string
}

// Error describes the problem and the fix. The text follows the name of the file, as in "apply.sh has ...".
func (p *Problem) Error() string {
	switch {
	case p.Kind == CRLF:
		return "has Windows (CRLF) line endings; convert them to LF, for example with dos2unix"
	case p.Kind == BOM:
		return "starts with a byte order mark (BOM) instead of #!; save it as UTF-8 without a BOM"
	case p.Kind == NoShebang:
		return "does not name an interpreter; its first line must be like #!/bin/sh"
	case strings.Contains(p.Interpreter, "/"):
		return fmt.Sprintf("needs the interpreter %q, which does not exist; install it or correct the #! line", p.Interpreter)
	}
	return fmt.Sprintf("needs the interpreter %q, which is not in PATH; install it or correct the #! line", p.Interpreter)
}

// Diagnose returns the problem of a file that starts with head, or nil if it finds none. exists reports whether an
// interpreter can be found. Its argument is a path if it has a slash, and otherwise a command to search for in PATH. If
// exists is nil, interpreters are not checked.
func Diagnose(head []byte, exists func(interpreter string) bool) *Problem {
	line, isScript := shebang(head)
	switch {
	case IsBinary(head):
		return nil
	case hasBOM(head):
		return &Problem{Kind: BOM}
	case isScript && strings.Contains(line, "\r"):
		return &Problem{Kind: CRLF}
	}
	needed := Interpreters(head)
	if len(needed) == 0 {
		return &Problem{Kind: NoShebang}
	}
	for _, name := range needed {
		if exists != nil && !exists(name) {
			return &Problem{Kind: MissingInterpreter, Interpreter: name}
		}
	}
	return nil
}

// IsBinary reports whether head is the start of an ELF binary.
func IsBinary(head []byte) bool { return bytes.HasPrefix(head, []byte("\x7fELF")) }

// hasBOM reports whether head starts with the byte order mark of UTF-8 or UTF-16.
func hasBOM(head []byte) bool {
	text := string(head[:min(len(head), 3)])
	return text == "\xef\xbb\xbf" || strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff")
}

// shebang returns the first line without its #!.
func shebang(head []byte) (line string, ok bool) {
	line, _, _ = strings.Cut(string(head[:min(len(head), HeadSize)]), "\n")
	return strings.CutPrefix(line, "#!")
}

// Interpreters returns the programs that a script needs in order to start: the path in its #! line and, if that is env,
// the command that env runs. It returns nil if there is no such line.
func Interpreters(head []byte) []string {
	line, ok := shebang(head)
	if line = strings.Trim(line, " \t\r"); !ok || line == "" {
		return nil
	}
	// The kernel passes the rest of the line as one argument.
	interpreter, argument := line, ""
	if at := strings.IndexAny(line, " \t"); at >= 0 {
		interpreter, argument = line[:at], strings.TrimLeft(line[at:], " \t")
	}
	if !strings.Contains(interpreter, "/") { // the kernel does not search PATH
		return []string{"./" + interpreter}
	}
	if command := envCommand(argument); path.Base(interpreter) == "env" && command != "" {
		return []string{interpreter, command}
	}
	return []string{interpreter}
}

// envCommand returns the command that env runs when it gets one argument, or "" if options, quotes or a changed PATH
// make that uncertain.
func envCommand(argument string) string {
	words := []string{argument}
	if rest, split := strings.CutPrefix(argument, "-S"); split {
		words = strings.Fields(rest)
	}
	for _, word := range words {
		switch {
		case strings.HasPrefix(word, "-"), strings.HasPrefix(word, "PATH="), strings.ContainsAny(word, `"'$\`):
			return ""
		case !strings.Contains(word, "="):
			return word
		}
	}
	return ""
}
