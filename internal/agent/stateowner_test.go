package agent

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/agent/statedir"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/nodewright/sealing"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestAdoptStateDir(t *testing.T) {
	one := statedir.Owner{MachineID: "a", Hardware: "x"}
	for _, tc := range []struct {
		name         string
		owner, now   statedir.Owner
		copied       bool
		ownerFromNow statedir.Owner
	}{
		{name: "same host", owner: one, now: one, ownerFromNow: one},
		{name: "directory without an owner", now: one, ownerFromNow: one},
		{name: "clone with a new machine ID", owner: one, now: statedir.Owner{MachineID: "b", Hardware: "x"}, copied: true, ownerFromNow: statedir.Owner{MachineID: "b", Hardware: "x"}},
		{name: "clone with the same machine ID", owner: one, now: statedir.Owner{MachineID: "a", Hardware: "y"}, copied: true, ownerFromNow: statedir.Owner{MachineID: "a", Hardware: "y"}},
		{name: "an unreadable ID is not a conflict and keeps its saved value", owner: one, now: statedir.Owner{MachineID: "a"}, ownerFromNow: one},
		{name: "no ID is readable", owner: one, ownerFromNow: one},
		{name: "a clone does not inherit IDs from the original", owner: one, now: statedir.Owner{MachineID: "b"}, copied: true, ownerFromNow: statedir.Owner{MachineID: "b"}},
		{name: "a newly readable ID is added", owner: statedir.Owner{MachineID: "a"}, now: one, ownerFromNow: one},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			if tc.owner != (statedir.Owner{}) {
				if err := statefile.Write(filepath.Join(dir, statedir.OwnerFile), statedir.OwnerFormat, tc.owner); err != nil {
					t.Fatal(err)
				}
			}
			theirs := append([]string{"token.json", "kernel-log.json"}, hostSpecificFiles...)
			for _, name := range theirs {
				write(t, filepath.Join(dir, name), "")
			}
			used, lost := adoptStateDir(dir, tc.now, slog.New(slog.DiscardHandler))
			if used != dir || (lost != nil) != tc.copied {
				t.Errorf("got dir %q, lost %v", used, lost)
			}
			for _, name := range theirs {
				_, err := os.Stat(filepath.Join(dir, name))
				if gone, hostSpecific := err != nil, strings.Contains(strings.Join(hostSpecificFiles, " "), name); gone != (tc.copied && hostSpecific) {
					t.Errorf("%s: removed = %t", name, gone)
				}
			}
			if copied, owner := statedir.IsCopied(dir, tc.now); copied || owner != tc.ownerFromNow {
				t.Errorf("afterwards: copied %t, owner %+v", copied, owner)
			}
		})
	}
}

func TestReadHostIdentity(t *testing.T) {
	const id, uuid = "0123456789abcdef0123456789abcdef", "4C4C4544-0042-3010-8057-B4C04F463733"
	for _, tc := range []struct {
		name          string
		files         map[string]string
		machine, hard string // IDs whose hashes are expected
	}{
		{name: "both", files: map[string]string{identity.MachineIDPath: id + "\n", identity.UUIDPath: uuid + "\n"}, machine: id, hard: uuid},
		{name: "a first boot", files: map[string]string{identity.MachineIDPath: "uninitialized\n", identity.UUIDPath: strings.ToLower(uuid)}, hard: uuid},
		{name: "transient machine ID", files: map[string]string{identity.MachineIDPath: id, identity.TransientIDPath: id, identity.UUIDPath: "none"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			root := t.TempDir()
			for path, content := range tc.files {
				if err := os.MkdirAll(filepath.Join(root, filepath.Dir(path)), 0o755); err != nil {
					t.Fatal(err)
				}
				write(t, filepath.Join(root, path), content)
			}
			host, err := hostfs.Open(root)
			if err != nil {
				t.Fatal(err)
			}
			defer host.Close()
			got := statedir.ReadOwner(host)
			if got.MachineID != identity.HashID([]byte(tc.machine)) || got.Hardware != identity.HashID([]byte(tc.hard)) {
				t.Errorf("%+v", got)
			}
			if strings.Contains(got.MachineID, id) {
				t.Error("the machine ID is stored unhashed")
			}
		})
	}
}

// An agent that finds another host's state creates a new key and drops that host's faults.
func TestAgentDiscardsCopiedState(t *testing.T) {
	host, err := hostfs.Open("/")
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	here := statedir.ReadOwner(host)
	if here == (statedir.Owner{}) {
		t.Fatal("this host has no ID, which the agent needs to detect copies")
	}
	dir := t.TempDir()
	l := newStandaloneAgent(t, dir)
	write(t, l.faultFile, "")
	l.runUntilVerdict(t, slog.New(slog.NewTextHandler(t.Output(), nil)), "fatal")
	theirs, err := sealing.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(l.faultFile); err != nil {
		t.Fatal(err)
	}
	l.runUntilVerdict(t, slog.New(slog.NewTextHandler(t.Output(), nil)), "fatal") // the fault is latched

	other := statedir.Owner{MachineID: identity.HashID([]byte("fedcba9876543210fedcba9876543210")), Hardware: identity.HashID([]byte("fedcba98-7654-3210-fedc-ba9876543210"))}
	if err := statefile.Write(filepath.Join(dir, statedir.OwnerFile), statedir.OwnerFormat, other); err != nil {
		t.Fatal(err)
	}
	log := &sharedLog{}
	l.runUntilVerdict(t, slog.New(slog.NewTextHandler(log, nil)), "ok")
	if !log.hasLine("level=WARN", "copied from another host") {
		t.Errorf("missing warning:\n%s", log.String())
	}
	if ours, err := sealing.Load(dir); err != nil || ours.PublicKey() == theirs.PublicKey() {
		t.Errorf("the agent did not create a new key: %v", err)
	}
}

func TestReadOnlyCopiedStateIsNotUsed(t *testing.T) {
	tier.Root(t)
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=64k"); err != nil {
		t.Fatalf("mount tmpfs (requires root): %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	write(t, filepath.Join(dir, "lease-holder.json"), "")
	if err := statefile.Write(filepath.Join(dir, statedir.OwnerFile), statedir.OwnerFormat, statedir.Owner{MachineID: "a"}); err != nil {
		t.Fatal(err)
	}
	remount(t, dir, unix.MS_RDONLY)
	if used, lost := adoptStateDir(dir, statedir.Owner{MachineID: "b"}, slog.New(slog.DiscardHandler)); used != "" || lost == nil {
		t.Errorf("got dir %q, lost %v", used, lost)
	}
}
