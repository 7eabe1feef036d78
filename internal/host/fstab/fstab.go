// Package fstab reads which filesystems a host is meant to mount.
package fstab

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// Entry is a line of fstab(5).
type Entry struct {
	Source, Mountpoint, FSType string
	Options                    []string
}

// Read returns the entries of /etc/fstab, or none if it cannot be read.
func Read(host *hostfs.Root) []Entry {
	content, _ := host.ReadFile("/etc/fstab") // many hosts have none
	return Parse(string(content))
}

// Parse returns the entries that have a mount point. Like systemd, it skips malformed lines.
func Parse(content string) []Entry {
	var entries []Entry
	for line := range strings.Lines(content) {
		fields := strings.Fields(line)
		if len(fields) < 3 || strings.HasPrefix(fields[0], "#") || !strings.HasPrefix(fields[1], "/") || fields[2] == "swap" || fields[2] == "ignore" {
			continue
		}
		e := Entry{Source: Unescape(fields[0]), Mountpoint: path.Clean(Unescape(fields[1])), FSType: fields[2], Options: []string{"defaults"}}
		if len(fields) > 3 {
			e.Options = strings.Split(fields[3], ",")
		}
		entries = append(entries, e)
	}
	return entries
}

// Unescape decodes octal escapes such as \040.
func Unescape(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+3 < len(s) {
			if n, err := strconv.ParseUint(s[i+1:i+4], 8, 8); err == nil {
				b.WriteByte(byte(n))
				i += 3
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}

// Has reports whether the entry has an option.
func (e Entry) Has(option string) bool { return slices.Contains(e.Options, option) }

// OnDevice reports whether the entry's source is a block device.
func (e Entry) OnDevice() bool {
	return strings.HasPrefix(e.Source, "/dev/") || slices.ContainsFunc([]string{"UUID=", "LABEL=", "PARTUUID=", "PARTLABEL="}, func(tag string) bool { return strings.HasPrefix(e.Source, tag) })
}

// MustBeMounted reports whether the entry is expected to be mounted at boot and to stay mounted.
func (e Entry) MustBeMounted() bool {
	return !e.Has("noauto") && !e.Has("nofail") && !e.Has("x-systemd.automount")
}

// Device returns the device that a udev symlink or a tag such as UUID= refers to, or "" if source does not name a device. It reads
// only /dev.
func Device(host *hostfs.Root, source string) string {
	for tag, dir := range map[string]string{"UUID=": "by-uuid", "LABEL=": "by-label", "PARTUUID=": "by-partuuid", "PARTLABEL=": "by-partlabel"} {
		if value, found := strings.CutPrefix(source, tag); found {
			source = path.Join("/dev/disk", dir, value)
		}
	}
	if !strings.HasPrefix(source, "/dev/") {
		return ""
	}
	resolved, err := host.Resolve(source)
	if err != nil {
		return ""
	}
	return resolved
}
