package authoring

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/imagebuild"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/script"
)

// location is where a path of a package leads once the package is on a node.
type location int

const (
	nowhere location = iota
	inPackage
	// onNode means a file of the host, or one that the agent writes into the package.
	onNode
)

// maxLinks is the number of symbolic links that Linux follows in one path.
const maxLinks = 40

// resolve follows the links in a path of the package. The entry is set only for inPackage.
func (l *linter) resolve(name string) (imagebuild.Entry, location) {
	done, todo := "/", strings.Split(name, "/")
	for links := 0; len(todo) > 0; {
		part := todo[0]
		todo = todo[1:]
		if part == ".." && done == "/" {
			return imagebuild.Entry{}, nowhere
		}
		next := path.Join(done, part)
		e, found := l.entries[next]
		switch top, _, _ := strings.Cut(next[1:], "/"); {
		case !found && (top == format.ConfigMapDir || top == format.MetadataDir):
			return imagebuild.Entry{}, onNode
		case !found:
			return imagebuild.Entry{}, nowhere
		case e.Mode.Type() != fs.ModeSymlink:
			done = next
			continue
		}
		target, err := os.Readlink(e.Source)
		if links++; err != nil || links > maxLinks {
			return imagebuild.Entry{}, nowhere
		}
		if path.IsAbs(target) {
			return imagebuild.Entry{}, onNode
		}
		todo = append(strings.Split(target, "/"), todo...)
	}
	return l.entries[done], inPackage
}

// checkEntry checks one file, directory or link. u is zero unless it is the file of a step.
func (l *linter) checkEntry(e imagebuild.Entry, u use) {
	switch {
	case !e.Supported():
		l.add(breaks, FileUnusable, e.Source, 0, "is not a regular file, a directory or a symbolic link", "remove it")
		return
	case e.Mode.Type() == fs.ModeSymlink:
		l.checkLink(e)
		return
	case strings.HasPrefix(e.Path, "/"+format.RootDir+"/") && e.Mode&0o002 != 0 && e.Mode&fs.ModeSticky == 0:
		l.add(warns, WorldWritable, e.Source, 0, "would be writable by every user of the host", "run chmod o-w on it")
	}
	if e.Mode.IsDir() {
		return
	}
	start, err := readStart(e.Source)
	switch {
	case err != nil:
		l.add(breaks, FileUnusable, e.Source, 0, "cannot be read: "+err.Error(), "make it readable, or remove it")
	case u != use{}:
		l.checkStep(e, u, start)
	case isScript(e.Path, start): // a step may source it, or install it on the host
		l.checkLineEndings(e, start)
	}
}

// checkLink checks a symbolic link. The agent copies the target of a link in root_dir, not the link.
func (l *linter) checkLink(e imagebuild.Entry) {
	const createInStep = "to install a link, create it in a step with ln -s"
	inRoot := strings.HasPrefix(e.Path, "/"+format.RootDir+"/")
	target, _ := os.Readlink(e.Source) // resolve reports an unreadable link
	switch _, where := l.resolve(e.Path); {
	case inRoot && (where == nowhere || strings.HasPrefix(target, "/dev/")):
		l.add(fails, LinkBroken, e.Source, 0, "is a link to "+target+", which cannot be copied to the host", createInStep)
	case where == nowhere:
		l.add(warns, LinkBroken, e.Source, 0, "is a link to something that is not in the package", "replace it with a copy of its target")
	case inRoot:
		l.add(warns, LinkFollowed, e.Source, 0, "is a link, but the host gets a copy of "+target, createInStep)
	case path.IsAbs(target):
		l.add(warns, LinkFollowed, e.Source, 0, "is a link to "+target+", which every node must have", "replace it with a copy of its target")
	}
}

// maxScript is the number of bytes of a script in which line endings are checked.
const maxScript = 1 << 20

func readStart(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxScript))
}

func isScript(name string, start []byte) bool {
	return bytes.HasPrefix(start, []byte("#!")) || path.Ext(name) == ".sh" || path.Ext(name) == ".bash"
}

const crlfFix = "convert the line endings to LF, for example with dos2unix"

// checkLineEndings reports the first CRLF of a text file. A NUL shows that a script has binary data appended.
func (l *linter) checkLineEndings(e imagebuild.Entry, start []byte) {
	if before, _, found := bytes.Cut(start, []byte("\r\n")); found && !bytes.Contains(start, []byte{0}) {
		l.add(fails, CRLF, e.Source, 1+bytes.Count(before, []byte("\n")), "has Windows (CRLF) line endings", crlfFix)
	}
}

func (l *linter) checkStep(e imagebuild.Entry, u use, start []byte) {
	if e.Mode&0o111 == 0 {
		l.add(fails, NotExecutable, e.Source, 0, "is not executable", "run chmod +x on it")
	}
	if u.inImage && !script.IsBinary(start) {
		l.add(warns, NeedsImage, e.Source, 0, "runs with on_host: false, but nodeagent package build puts no interpreter into the image",
			"set on_host to true, or build the image from a base image with another tool")
	}
	problem := script.Diagnose(start, nil)
	switch {
	case problem == nil:
	case problem.Kind == script.CRLF:
		l.add(breaks, CRLF, e.Source, 1, "has Windows (CRLF) line endings", crlfFix)
	case problem.Kind == script.BOM:
		l.add(breaks, ScriptInvalid, e.Source, 1, "starts with a byte order mark (BOM) instead of #!", "save it as UTF-8 without a BOM")
	default:
		l.add(breaks, ScriptInvalid, e.Source, 1, "does not name an interpreter", "start it with a line like #!/bin/sh")
	}
	if problem == nil || problem.Kind != script.CRLF {
		l.checkLineEndings(e, start)
	}
	if !u.onHost || l.Host == nil {
		return
	}
	needed := script.Interpreters(start)
	if i := slices.IndexFunc(needed, func(name string) bool { return !l.hasInterpreter(name) }); i >= 0 {
		l.add(fails, InterpreterMissing, e.Source, 1, fmt.Sprintf("needs the interpreter %q, which neither this host nor the package has", needed[i]),
			"correct the #! line, or pass --ignore="+InterpreterMissing+" if the nodes have it")
	}
}

// stepPath lists the directories in the default PATH of a step.
var stepPath = []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"}

// hasInterpreter reports whether a step would find a path or a command. The step runs in the package's directory, after
// root_dir was copied to the host.
func (l *linter) hasInterpreter(name string) bool {
	if !strings.Contains(name, "/") {
		return slices.ContainsFunc(stepPath, func(dir string) bool { return l.hasInterpreter(path.Join(dir, name)) })
	}
	if path.IsAbs(name) {
		if info, err := l.Host.Stat(name); err == nil && info.Mode().IsRegular() {
			return true
		}
		name = format.RootDir + name
	}
	e, where := l.resolve("/" + name)
	return where == onNode || where == inPackage && e.Mode.IsRegular()
}
