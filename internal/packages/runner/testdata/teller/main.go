// Command teller is a test step that needs no files from its root. It reports what it finds there.
package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
)

func main() {
	// In an image, the host is mounted at /root. On the host there is no prefix.
	host := "/root"
	if _, err := os.Stat("/root/proc/self"); err != nil {
		host = ""
	}
	of, _ := os.ReadFile("/of") // the file may not exist
	dir, _ := os.Getwd()
	name, _ := os.ReadFile("/etc/hostname")
	text := fmt.Sprintf("%s|%s|%s|%s|%s\n", os.Args[1], of, dir, os.Getenv("OF_IMAGE"), bytes.TrimSpace(name))
	file := filepath.Join(host, os.Getenv("SKYHOOK_ROOT_DIR"), "seen")
	f, err := os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = f.WriteString(text)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
