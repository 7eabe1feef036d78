package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

var (
	licenseFile = regexp.MustCompile(`(?i)^(\w+-)?((un)?licen[sc]e|copying)([-._].*)?$`)
	noticeFile  = regexp.MustCompile(`(?i)^(notices?|patents|copyright)([-._].*)?$`)
	// sourceFile matches the code and templates that are named like a license.
	sourceFile = regexp.MustCompile(`(?i)\.(go|sh|py|ya?ml|json)$|template`)
	// leadingComments matches the comments at the start of a C file, up to the first empty line between two of them.
	leadingComments = regexp.MustCompile(`^\s*(?:(?s:/\*.*?\*/)\n?|//.*\n)+`)
)

// texts maps a heading, which names a module and a file, to a license or notice.
type texts map[string][]byte

// add adds the texts in the directories from a package up to the root of its module. Code that a module has copied from
// another project has its license in a subdirectory.
func (t texts) add(p linkedPackage) error {
	licensed := false
	for dir := p.dir; ; dir = filepath.Dir(dir) {
		found, err := t.addDirectory(p, dir)
		if err != nil {
			return err
		}
		licensed = licensed || found
		if dir == "." {
			break
		}
	}
	if !licensed {
		return fmt.Errorf("%s has no LICENSE or COPYING file in %s; use a version that has one, or remove the dependency", p.module, p.root)
	}
	return t.addHeaders(p)
}

func (t texts) addDirectory(p linkedPackage, dir string) (licensed bool, err error) {
	entries, err := os.ReadDir(filepath.Join(p.root, dir))
	if err != nil {
		return false, err
	}
	for _, entry := range entries {
		isLicense := licenseFile.MatchString(entry.Name())
		wanted := isLicense || noticeFile.MatchString(entry.Name())
		if !wanted || entry.IsDir() || sourceFile.MatchString(entry.Name()) {
			continue
		}
		file := filepath.Join(dir, entry.Name())
		text, err := os.ReadFile(filepath.Join(p.root, file))
		if err != nil {
			return false, err
		}
		if len(bytes.TrimSpace(text)) > 0 {
			t[p.module+" "+file] = text
			licensed = licensed || isLicense
		}
	}
	return licensed, nil
}

// addHeaders adds the copyright notices of C headers. NVIDIA's nvml.h has other terms than the module that contains it.
func (t texts) addHeaders(p linkedPackage) error {
	for _, header := range p.headers {
		file := filepath.Join(p.dir, header)
		code, err := os.ReadFile(filepath.Join(p.root, file))
		if err != nil {
			return err
		}
		if notice := leadingComments.Find(code); bytes.Contains(notice, []byte("Copyright")) {
			t[p.module+" "+file] = notice
		}
	}
	return nil
}
