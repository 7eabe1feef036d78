package machines

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/scratch"
	"github.com/fettle-dev/fettle/test/tier"
)

// Options describes a machine.
type Options struct {
	// Name is the host name. The default is "machine".
	Name string
	// Binds are host files and directories that are bind-mounted into the machine.
	Binds []Bind
	// Files are written into the machine before its first boot.
	Files []File
	// Packages are Debian packages that the root file system has in addition to the usual ones.
	Packages []string
	// Bridge, if set, gives the machine its own network namespace. Its interface host0 is connected to this bridge.
	Bridge string
	// Controllers gives the machine a cgroup in the hierarchy of every controller, which a kubelet needs.
	Controllers bool
	// Init, if set, is the program that starts as PID 1. It must execute systemd.
	Init string
	// ExtraArgs are further arguments of systemd-nspawn.
	ExtraArgs []string
}

// Bind is a host file or directory that is bind-mounted into a machine.
type Bind struct {
	Source   string // absolute path on the host
	Target   string // absolute path in the machine; defaults to Source
	Writable bool
}

// File is a file in a machine. Missing parent directories are created.
type File struct {
	Path string // absolute path in the machine
	Text string
	Mode os.FileMode // default 0644
}

// Machine is a systemd machine, running or powered off. Its methods may be called from any goroutine.
type Machine struct {
	opts   Options
	dir    *scratch.Dir
	groups []string
	holder *process.Process // keeps the mount and PID namespaces alive
	anchor int              // host PID of PID 1 in the holder's PID namespace

	notify *net.UnixConn // receives systemd's readiness notification

	mu      sync.Mutex
	nspawn  *process.Process // process of the current boot
	ready   bool             // the current boot is complete
	running chan struct{}    // closed when the machine is off
	stayOff bool             // the next reboot ends with the machine off
}

// groupPrefix is the prefix of the name that a machine's scratch directory and cgroup share.
const groupPrefix = "fettle-machine-"

// ForTest boots a machine, waits until it is up, and removes it at the end of the test. If the test failed, it logs the
// end of the machine's journal.
func ForTest(t testing.TB, opts Options) *Machine {
	t.Helper()
	tier.Root(t)
	m, err := Boot(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			output := m.logTail()
			t.Logf("journal of %s:\n%s", m.Name(), output)
			if hint := inotifyHint(output); hint != "" {
				t.Logf("%s: %s", m.Name(), hint)
			}
		}
		if err := m.Remove(); err != nil {
			t.Error(err)
		}
	})
	return m
}

// Boot creates and boots a machine, and waits until systemd reports that it is ready. The caller must call Remove.
func Boot(ctx context.Context, opts Options) (*Machine, error) {
	if opts.Name == "" {
		opts.Name = "machine"
	}
	if err := requirePrograms("systemd-nspawn", "unshare", "nsenter"); err != nil {
		return nil, err
	}
	root, err := Root(ctx, os.Stderr, opts.Packages...)
	if err != nil {
		return nil, err
	}
	dir, err := scratch.New("machine")
	if err != nil {
		return nil, err
	}
	m := &Machine{opts: opts, dir: dir}
	if err := errors.Join(m.prepare(ctx, root), ctx.Err()); err != nil {
		return nil, errors.Join(err, m.Remove())
	}
	if err := m.PowerOn(ctx); err != nil {
		if hint := inotifyHint(m.console()); hint != "" {
			err = fmt.Errorf("%s: %s: %w", m.Name(), hint, err)
		}
		return nil, errors.Join(err, m.Remove())
	}
	return m, nil
}

// Name returns the machine's host name.
func (m *Machine) Name() string { return m.opts.Name }

// prepare creates everything that survives a reboot: the namespaces, the root file system and the files.
func (m *Machine) prepare(ctx context.Context, root string) (err error) {
	if err := removeStaleGroups(m.dir.Path()); err != nil {
		return err
	}
	if m.groups, err = cgroupDirs(filepath.Base(m.dir.Path()), m.opts.Controllers); err != nil {
		return err
	}
	if err := m.startHolder(ctx, root); err != nil {
		return err
	}
	if m.notify, err = net.ListenUnixgram("unixgram", m.notifySocket()); err != nil {
		return fmt.Errorf("listen for readiness notification: %w", err)
	}
	go m.listen()
	for _, file := range append([]File{{Path: "/etc/hostname", Text: m.opts.Name + "\n"}}, m.opts.Files...) {
		mode := file.Mode
		if mode == 0 {
			mode = 0o644
		}
		if err := m.writeFile(ctx, file.Path, strings.NewReader(file.Text), mode); err != nil {
			return err
		}
	}
	return nil
}

// PowerOn boots a machine that is off, and waits until it is up.
func (m *Machine) PowerOn(ctx context.Context) error {
	m.mu.Lock()
	if m.isOn() {
		m.mu.Unlock()
		return fmt.Errorf("power on %s: already on", m.Name())
	}
	err := m.spawn()
	if err == nil {
		m.running = make(chan struct{})
		go m.supervise(m.nspawn, m.running)
	}
	m.mu.Unlock()
	if err != nil {
		return err
	}
	_, err = m.AwaitBoot(ctx, "")
	return err
}

// spawnScript moves itself into the machine's cgroups and execs systemd-nspawn. It first deletes the host's end of the
// machine's link, which the kernel removes only some time after a power cut.
const spawnScript = `
groups=$1 link=$2; shift 2
[ -z "$link" ] || ip link delete "$link" 2> /dev/null
for group in $groups; do echo $$ > "$group/cgroup.procs" || exit; done
exec systemd-nspawn "$@" < /dev/null`

// spawn starts one boot. m.mu must be held.
func (m *Machine) spawn() (err error) {
	if err := resetGroups(m.groups); err != nil {
		return err
	}
	link := ""
	if m.opts.Bridge != "" {
		link = "vb-" + m.Name()
	}
	command := append(m.nsenterPrefix("--pid"), "sh", "-c", spawnScript, "sh", strings.Join(m.groups, " "), link,
		"--quiet", "--directory="+m.root(), "--machine="+m.Name(), "--settings=no",
		"--notify-ready=yes",
		"--register=no", "--keep-unit", // works without machined or a system bus on the host
		"--link-journal=no", "--timezone=off", "--console=read-only")
	if m.opts.Bridge != "" {
		command = append(command, "--network-bridge="+m.opts.Bridge, "--resolv-conf=off")
	} else {
		command = append(command, "--resolv-conf=copy-host")
	}
	for _, bind := range m.opts.Binds {
		target, flag := bind.Target, "--bind-ro="
		if target == "" {
			target = bind.Source
		}
		if bind.Writable {
			flag = "--bind="
		}
		command = append(command, flag+bind.Source+":"+target)
	}
	command = append(command, m.opts.ExtraArgs...)
	command = append(command, cmp.Or(m.opts.Init, "--boot"))
	m.ready = false
	m.nspawn, err = process.Start(process.Spec{
		Command: command,
		Env:     append(os.Environ(), "NOTIFY_SOCKET="+m.notifySocket().Name),
		Log:     m.dir.Join("console.log"),
	})
	return err
}

// rebootExitCode is the exit status with which systemd-nspawn --keep-unit requests a restart.
const rebootExitCode = 133

// supervise restarts systemd-nspawn after every reboot, including those that the machine starts itself.
func (m *Machine) supervise(nspawn *process.Process, off chan struct{}) {
	for nspawn.ExitCode() == rebootExitCode {
		if nspawn = m.bootAgain(); nspawn == nil {
			break
		}
	}
	close(off)
}

// bootAgain starts the boot that follows a reboot. It returns nil if the machine stays off.
func (m *Machine) bootAgain() *process.Process {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stayOff {
		m.stayOff = false
		return nil
	}
	if err := m.spawn(); err != nil {
		fmt.Fprintf(os.Stderr, "reboot %s: %v\n", m.Name(), err)
		return nil
	}
	return m.nspawn
}

// StayOffAtReboot makes the next reboot end with the machine off, like a server that spends minutes in its firmware.
// PowerOn completes the reboot.
func (m *Machine) StayOffAtReboot() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stayOff = true
}

// IsOn reports whether the machine is running or rebooting.
func (m *Machine) IsOn() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.isOn()
}

// isOn reports whether the machine is running or rebooting. m.mu must be held.
func (m *Machine) isOn() bool {
	if m.running == nil {
		return false
	}
	select {
	case <-m.running:
		return false
	default:
		return true
	}
}

// AwaitBoot waits until the machine is up with a boot ID other than before, and returns that ID. If before is empty,
// any ID matches. Some units may have failed.
func (m *Machine) AwaitBoot(ctx context.Context, before string) (bootID string, err error) {
	err = poll(ctx, fmt.Sprintf("%s is up", m.Name()), func() (bool, error) {
		m.mu.Lock()
		on, ready, nspawn := m.isOn(), m.ready, m.nspawn
		m.mu.Unlock()
		if !on {
			return false, fmt.Errorf("%s is off: %w", m.Name(), nspawn.Failure())
		}
		if !ready {
			return false, nil
		}
		bootID, err = m.BootID()
		return err == nil && bootID != before, nil // an error means that the machine went down again
	})
	return bootID, err
}

// bootIDPath is the file that contains the boot ID.
const bootIDPath = "/proc/sys/kernel/random/boot_id"

// BootID returns the machine's boot ID. It fails while the machine is being set up, because the file still shows the
// host's boot ID at that time.
func (m *Machine) BootID() (string, error) {
	initPID, err := m.initPID()
	if err != nil {
		return "", fmt.Errorf("read boot ID of %s: %w", m.Name(), err)
	}
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/root%s", initPID, bootIDPath))
	if err != nil {
		return "", fmt.Errorf("read boot ID of %s: %w", m.Name(), err)
	}
	hostBootID, err := os.ReadFile(bootIDPath)
	if err != nil {
		return "", fmt.Errorf("read boot ID of the host: %w", err)
	}
	if bytes.Equal(text, hostBootID) {
		return "", fmt.Errorf("read boot ID of %s: %w", m.Name(), errOff)
	}
	return strings.TrimSpace(string(text)), nil
}

// Reboot reboots the machine like `machinectl reboot`, waits until it is up again, and returns its new boot ID.
func (m *Machine) Reboot(ctx context.Context) (bootID string, err error) {
	before, err := m.BootID()
	if err != nil {
		return "", err
	}
	if err := m.signal(startReboot); err != nil {
		return "", fmt.Errorf("reboot: %w", err)
	}
	return m.AwaitBoot(ctx, before)
}

// PowerOff shuts the machine down like `machinectl poweroff`, and waits until it is off. PowerOn boots it again.
func (m *Machine) PowerOff(ctx context.Context) error {
	if err := m.signal(startPowerOff); err != nil {
		return fmt.Errorf("power off: %w", err)
	}
	select {
	case <-m.off():
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait until %s is off: %w", m.Name(), ctx.Err())
	}
}

// Kill kills all processes of the machine at once, like a power failure, and waits until it is off. Unsynced writes
// survive in the host's page cache. PowerOn boots it again.
func (m *Machine) Kill() {
	m.mu.Lock()
	nspawn, stayOff := m.nspawn, m.stayOff
	m.stayOff = true // a reboot can be too far along for the signal to stop it
	m.mu.Unlock()
	if err := m.signal(syscall.SIGKILL); err != nil && nspawn != nil { // otherwise nspawn cleans up and exits by itself
		nspawn.Kill()
	}
	<-m.off()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stayOff = stayOff
}

// off returns a channel that is closed when the machine is off.
func (m *Machine) off() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.running == nil {
		closed := make(chan struct{})
		close(closed)
		return closed
	}
	return m.running
}

// Remove kills the machine and removes its files and cgroups.
func (m *Machine) Remove() error {
	if m.holder != nil {
		m.holder.Kill()
		<-m.off()
	}
	if m.notify != nil {
		_ = m.notify.Close() // stops listen
	}
	return errors.Join(removeGroups(m.groups), m.dir.Remove())
}

// logTail returns the end of the journal, or of the console output if the journal is unavailable.
func (m *Machine) logTail() string {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	out, err := m.Exec(ctx, "journalctl", "--no-pager", "--lines=60", "--output=short-monotonic")
	if err == nil {
		return out
	}
	return cmp.Or(m.console(), err.Error())
}

// console returns the end of the machine's console output.
func (m *Machine) console() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.nspawn == nil {
		return ""
	}
	return m.nspawn.LogTail()
}

// poll calls holds every 20 ms until it returns true or an error.
func poll(ctx context.Context, what string, holds func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, bootLimit)
	defer cancel()
	for {
		done, err := holds()
		if done || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait until %s: %w", what, ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// bootLimit is the timeout of one boot or shutdown. A boot takes about a second.
const bootLimit = 2 * time.Minute
