package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/coreos/go-systemd/v22/journal"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/credential"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/agent/statedir"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/statefile"
)

// restartTimeout limits the shutdown before a restart, so that a hung component cannot let the Lease expire.
const restartTimeout = 15 * time.Second

// Restart is the error with which RunUntilRestart requests a new process.
type Restart struct {
	// Environ is the environment of the new process.
	Environ  []string
	stateDir string
}

func (*Restart) Error() string { return "the configuration needs a restart" }

// RunUntilRestart is like Run, but also stops the agent and returns a *Restart when a setting changes that it reads only at
// startup. The caller must then replace the process. o.Configuration must be set.
func RunUntilRestart(ctx context.Context, o Options) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	o.Configuration.Restarter = restarter{o: o, stop: stop}
	var err error
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		defer stop(nil)
		err = Run(ctx, o)
	}()
	<-ctx.Done()
	restart := restartOf(ctx)
	if restart == nil {
		<-stopped
		return err
	}
	select {
	case <-stopped:
	case <-time.After(restartTimeout):
		o.Log.Warn("shutdown timed out, restarting anyway")
	}
	if restart.stateDir != o.Config.StateDir {
		if err := copyState(o.Config.StateDir, restart.stateDir); err != nil {
			o.Log.Warn("cannot copy all state to the new directory", "stateDir", restart.stateDir, "error", err)
		}
	}
	return restart
}

// restartOf returns the Restart that canceled ctx, or nil.
func restartOf(ctx context.Context) *Restart {
	restart, _ := errors.AsType[*Restart](context.Cause(ctx))
	return restart
}

// restarter implements reload.Restarter for the agent that started with o.
type restarter struct {
	o    Options
	stop context.CancelCauseFunc
}

func (r restarter) Restart(next config.Config, environ []string) {
	r.stop(&Restart{Environ: environ, stateDir: next.StateDir})
}

func (r restarter) Check(ctx context.Context, next config.Config) error {
	if err := CheckStartable(r.o.Config, next); err != nil {
		return err
	}
	if err := checkPackageRecords(r.o.Config.Work, next.Work); err != nil {
		return err
	}
	if next.StateDir != r.o.Config.StateDir {
		if err := checkNewStateDir(next.StateDir); err != nil {
			return err
		}
	}
	return r.checkCluster(ctx, next)
}

// CheckStartable returns an error if a setting that differs from last cannot work on this host. It does not use the network.
// Endpoints are not checked, because the agent runs without them and retries.
func CheckStartable(last, next config.Config) error {
	if next.HostRoot != last.HostRoot {
		host, err := hostfs.Open(next.HostRoot)
		if err != nil {
			return err
		}
		_ = host.Close() // read-only
	}
	if next.Log.Format != last.Log.Format && next.Log.Format == "journal" && !journal.Enabled() {
		return errors.New("log.format: the journal's socket is not available; choose another format")
	}
	switchesKubeconfig := next.Kubeconfig != last.Kubeconfig && next.Kubeconfig != ""
	if switchesKubeconfig && hasCluster(last) {
		if _, err := (kubeclient.Source{Kubeconfig: next.Kubeconfig}).Candidates(); err != nil {
			return err
		}
	}
	return nil
}

func hasCluster(c config.Config) bool {
	return !kubeclient.Source{Kubeconfig: c.Kubeconfig, ServiceAccountDir: kubeclient.ServiceAccountDir}.Standalone()
}

// checkCluster returns an error if a new kubeconfig or node name would lock the agent out of its cluster.
func (r restarter) checkCluster(ctx context.Context, next config.Config) error {
	o := r.o
	unchanged := next.Kubeconfig == o.Config.Kubeconfig && next.NodeName == o.Config.NodeName
	if unchanged || !hasCluster(o.Config) || !hasCluster(next) {
		return nil
	}
	host, err := hostfs.Open(next.HostRoot)
	if err != nil {
		return err
	}
	defer func() { _ = host.Close() }() // read-only
	node := next.NodeOrHostName()
	quiet := slog.New(slog.DiscardHandler)
	tokens := credential.New(credential.Options{StateDir: o.Config.StateDir, Node: node, Log: quiet})
	o.Config = next
	connector := kubeclient.Connector{Source: kubeclient.NewSource(o.Config.Kubeconfig, o.Getenv, host.ReadFile), NodeName: node, UserAgent: "fettle-nodeagent/" + o.Version + " (connect)", Authenticate: tokens.Use, Log: quiet}
	if _, err := connector.Try(ctx); err != nil {
		return fmt.Errorf("connect with the new settings: %w", err)
	}
	if token := tokens.Status(); token.NodeMismatch != "" {
		return fmt.Errorf("the token is bound to node %s, not to %s; correct nodeName or kubeconfig", token.Node, node)
	}
	return nil
}

// checkPackageRecords returns an error if the agent would no longer find what it has applied. It could then lose a running
// stage, and repeat finished ones with their reboots.
func checkPackageRecords(last, next config.Work) error {
	for _, dir := range []struct{ from, to string }{{last.StateDir, next.StateDir}, {last.PackageRoot, next.PackageRoot}} {
		if dir.from == dir.to {
			continue
		}
		records, err := runner.ReadState(last.StateDir)
		if len(records) > 0 || errors.Is(err, statefile.ErrDamaged) {
			return fmt.Errorf("%s has the records of this host's packages; while no stage runs, stop the agent, move the directory to %s, and start the agent", dir.from, dir.to)
		}
	}
	return nil
}

func checkNewStateDir(dir string) error {
	lock, err := statefile.Lock(dir)
	if err != nil {
		return err
	}
	return errors.Join(statefile.Writable(dir), lock.Close())
}

// copyState copies the agent's own files, so that it keeps its Lease, token, key and latched faults.
func copyState(from, to string) error {
	entries, err := os.ReadDir(from)
	errs := []error{err}
	for _, entry := range entries {
		if !statedir.IsStateFile(entry) {
			continue
		}
		content, err := os.ReadFile(filepath.Join(from, entry.Name()))
		if err == nil {
			err = statefile.Replace(filepath.Join(to, entry.Name()), content, 0o600)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
