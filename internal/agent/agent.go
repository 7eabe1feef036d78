package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"uuid"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/config/reload"
	"github.com/fettle-dev/fettle/internal/agent/statedir"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/nodewright/sealing"
	"github.com/fettle-dev/fettle/internal/statefile"
)

// Options configures an agent.
type Options struct {
	Config config.Config
	// Configuration watches for changes to Config. If nil, the configuration is never reloaded.
	Configuration *reload.Watcher
	// Hangup triggers a reload of the configuration.
	Hangup <-chan os.Signal
	// NodeName is the name of the agent's Node.
	NodeName string
	// Version is the version of the binary.
	Version string
	// Getenv reads an environment variable.
	Getenv func(string) string
	Log    *slog.Logger
	// LogLevel controls the level of Log. If nil, a reload does not change the level.
	LogLevel *slog.LevelVar
}

// Run runs the agent until ctx is canceled, which is not an error. Published conditions are left in place on exit.
func Run(ctx context.Context, o Options) error {
	host, err := hostfs.Open(o.Config.HostRoot)
	if err != nil {
		return err
	}
	defer func() { _ = host.Close() }() // read-only, so the error is irrelevant
	release, err := lockStateDir(o.Config.StateDir, o.Log)
	if err != nil {
		return err
	}
	defer release()
	stateDir, copied := adoptStateDir(o.Config.StateDir, statedir.ReadOwner(host), o.Log)
	self, err := identify(o, host)
	if err != nil {
		return err
	}
	key := loadSealingKey(stateDir, o.Log)
	if key != nil {
		self.PublicKey = key.PublicKey()
	}
	p := assemble(o, host, stateDir, self, key) //nolint:contextcheck // its callbacks only queue work for the scheduler
	defer p.close()
	if copied != nil {
		p.healthStore.loadErr = copied
	}
	o.Log.Info("agent starting", "version", o.Version, "node", o.NodeName, "id", self.ID, "mode", self.Mode)
	err = p.run(ctx)
	o.Log.Info("agent stopping, published conditions remain")
	return err
}

// loadSealingKey returns the agent's key pair, and creates it on the first start. It returns nil if there is none. The
// agent then still runs, but cannot decrypt sealed values.
func loadSealingKey(stateDir string, log *slog.Logger) *sealing.Key {
	if stateDir == "" {
		return nil
	}
	key, err := sealing.LoadOrCreate(stateDir)
	if err != nil {
		log.Warn("sealing key unavailable, sealed values disabled", "error", err)
		return nil
	}
	return key
}

// lockStateDir locks the state directory. It fails only if another process holds the lock. The agent can run without a
// state directory. It also uses a read-only one, because the existing state, especially a latched fault, must not be
// lost.
func lockStateDir(dir string, log *slog.Logger) (release func(), err error) {
	lock, err := statefile.Lock(dir)
	if errors.Is(err, statefile.ErrInUse) {
		return nil, fmt.Errorf("%w; is another agent running on this host, as a service or in a pod?", err)
	}
	if err == nil {
		err = statefile.Writable(dir)
	}
	if err != nil {
		log.Warn("state directory not writable, new state is lost on restart", "stateDir", dir, "error", err)
	}
	return func() { _ = lock.Close() }, nil // safe on a nil lock
}

// Deployment modes of the agent.
const (
	modeDaemonSet = "DaemonSet"
	modeService   = "Service"
)

// bootIDPath holds the ID of the current boot. The ID is the same in every container of a host.
const bootIDPath = "/proc/sys/kernel/random/boot_id"

func identify(o Options, host *hostfs.Root) (fettlev1alpha1.HostAgent, error) {
	bootID, err := readBootID(host)
	if err != nil {
		return fettlev1alpha1.HostAgent{}, err
	}
	mode := modeService
	if o.Getenv("KUBERNETES_SERVICE_HOST") != "" {
		mode = modeDaemonSet
	}
	return fettlev1alpha1.HostAgent{
		Version:    o.Version,
		ID:         o.NodeName + "_" + uuid.New().String(),
		Mode:       mode,
		BootID:     bootID,
		StartedAt:  metav1.Now(),
		PlanFormat: plan.Format,
	}, nil
}
