package hostexec

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/host/subprocess"
	"github.com/fettle-dev/fettle/internal/host/systemd"
)

// runPluginArgument, followed by the path of a socket, makes this binary run servePlugin and exit.
const runPluginArgument = "fettle-run-plugin"

func init() { serveIfInvokedWith(runPluginArgument, servePlugin) }

// minSecretLength is the length from which the value of a variable is removed from a plugin's standard error.
const minSecretLength = 8

// Plugin is a command that expects to be a child of the kubelet.
type Plugin struct {
	Argv []string
	// Env is added to the kubelet's environment. DefaultEnv replaces the kubelet's if that is unknown.
	Env, DefaultEnv []string
	Stdin           []byte
	// Output is the number of bytes captured from each stream.
	Output int
}

// pluginResponse is an Outcome that can be encoded: Error replaces its Err.
type pluginResponse struct {
	Outcome subprocess.Outcome
	Error   string
}

// RunOnHost has the host's systemd run this binary, which runs the plugin with the kubelet's environment. The agent itself
// lacks the capabilities to read that environment. All data passes through a socket, so no file, journal entry or property of
// the unit has a secret. ctx must have a deadline. An error means that the service gave no result.
func (p Plugin) RunOnHost(ctx context.Context, host *hostfs.Root, bus *systemd.Bus) (subprocess.Outcome, error) {
	self, err := host.Resolve("/proc/self") // has the process ID of the host's namespace
	if err != nil {
		return subprocess.Outcome{}, err
	}
	dir, err := makeExchangeDir(host, "plugin-")
	if err != nil {
		return subprocess.Outcome{}, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: dir + "/socket"})
	if err != nil {
		return subprocess.Outcome{}, err
	}
	var response pluginResponse
	exchanged := make(chan error, 1)
	go func() { exchanged <- p.exchange(ctx, listener, &response) }()

	name := path.Base(dir)
	argv := []string{self + "/exe", runPluginArgument, path.Join(runDir, name, "socket")}
	if _, err := host.Stat(shell); err == nil { // SELinux may not let systemd itself execute a file of a container
		argv = append([]string{shell, "-c", `exec "$0" "$@"`}, argv...)
	}
	_, err = bus.Try(ctx, "fettle-"+name+".service", argv...)
	_ = listener.Close() // ends the exchange if the service never connected
	if <-exchanged != nil {
		return subprocess.Outcome{}, cmp.Or(err, errors.New("the service failed; see journalctl --unit='fettle-plugin-*'"))
	}
	if response.Error != "" {
		response.Outcome.Err = errors.New(response.Error)
	}
	return response.Outcome, nil
}

func (p Plugin) exchange(ctx context.Context, listener net.Listener, response *pluginResponse) error {
	conn, err := listener.Accept()
	if err != nil {
		return err
	}
	disconnect := func() { _ = conn.Close() } // nothing is buffered
	defer disconnect()
	defer context.AfterFunc(ctx, disconnect)()
	if err := json.NewEncoder(conn).Encode(p); err != nil {
		return err
	}
	return json.NewDecoder(conn).Decode(response)
}

// servePlugin is the main function of the service. systemd limits its time.
func servePlugin(socketPath string) error {
	host, err := hostfs.Open("/")
	if err != nil {
		return err
	}
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socketPath})
	if err != nil {
		return err
	}
	var p Plugin
	if err := json.NewDecoder(conn).Decode(&p); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, conn) // returns when the agent no longer waits
		cancel()
	}()
	response := pluginResponse{Outcome: p.RunAsChild(ctx, host)}
	if err := response.Outcome.Err; err != nil {
		response.Error = err.Error()
		response.Outcome.Err = nil
	}
	_ = json.NewEncoder(conn).Encode(response) // an agent that has stopped must not leave a failed unit
	return nil
}

// RunAsChild runs the plugin with the privileges and the root directory of this process.
func (p Plugin) RunAsChild(ctx context.Context, host *hostfs.Root) subprocess.Outcome {
	env, dir := hostlayout.KubeletEnvironment(host)
	if len(env) == 0 {
		env = p.DefaultEnv
	}
	if !host.IsProcessRoot() {
		dir = "/"
		binary, err := host.Resolve(p.Argv[0])
		if err != nil {
			return subprocess.Outcome{Err: err, Exit: -1}
		}
		p.Argv = append([]string{host.Path(binary)}, p.Argv[1:]...)
	}
	env = slices.Concat(env, p.Env)
	outcome := subprocess.Run(ctx, subprocess.Spec{
		Key: "kubelet-plugin\x00" + p.Argv[0], Argv: p.Argv, Env: env, OnlyEnv: true, Dir: dir, Stdin: p.Stdin, Output: p.Output,
	})
	outcome.Stderr = []byte(hideValues(string(outcome.Stderr), env))
	return outcome
}

// hideValues replaces the values of variables with their names.
func hideValues(text string, env []string) string {
	names := map[string]string{}
	for _, variable := range env {
		if name, value, _ := strings.Cut(variable, "="); len(value) >= minSecretLength {
			names[value] = name
		}
	}
	longestFirst := func(a, b string) int { return len(b) - len(a) }
	var pairs []string
	for _, value := range slices.SortedFunc(maps.Keys(names), longestFirst) {
		pairs = append(pairs, value, "$"+names[value])
	}
	return strings.NewReplacer(pairs...).Replace(text)
}
