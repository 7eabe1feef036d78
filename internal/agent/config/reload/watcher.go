package reload

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/host/pathwatch"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/text"
)

// Status describes the state of an agent's configuration.
type Status struct {
	// Path is the watched file, which may not exist.
	Path string
	// Generation counts the configurations applied since startup. The first is 1.
	Generation int
	// LoadedAt is when the active configuration was read.
	LoadedAt time.Time
	// Hash is a prefix of the hex SHA-256 of the active file content. It is empty if there is no file.
	Hash string
	// Err is a *LoadError, a *RestartNeeded, or nil if the latest configuration is fully applied or the agent is
	// about to restart.
	Err error
}

// Watcher keeps a running agent's configuration up to date.
type Watcher struct {
	source config.Source
	// filtered is source without the variables and flags that were invalid at startup.
	filtered config.Source
	path     string
	log      *slog.Logger
	// BeforeReload and AfterReload are optional hooks around each reload. Set them before Run. They are called from a
	// single goroutine.
	BeforeReload, AfterReload func()
	// Restarter, if set, applies the keys that need a restart. Set it before the Watcher is used concurrently.
	Restarter Restarter
	startedAt time.Time
	// pollInterval is the time between reloads if the file cannot be watched or a reload has to be retried.
	pollInterval time.Duration

	// The active configuration. After Start, only the reload goroutine accesses these fields.
	config       config.Config
	content      []byte   // nil if the defaults are active
	workDisabled bool     // host work is disabled because no valid file is known
	restartKeys  []string // changed keys that need a restart
	// wanted is config with the new values of restartKeys. It is nil if the latest file was rejected.
	wanted *config.Config
	// files lists path, the file of variables, and all files that the latest configuration references, even if it was rejected.
	files []string
	// labelsSaved is true if the state directory has the latest labels.
	labelsSaved bool
	// saveFailed is true if the active content could not be saved in the state directory.
	saveFailed bool
	// labelsChanged requests a reload after the labels change.
	labelsChanged chan struct{}

	mu     sync.Mutex
	status Status
	env    envState
	// obstacle is why the agent does not restart, or nil.
	obstacle error
	// labels are the latest Node labels. usedLabels are those that the latest configuration was built with.
	labels, usedLabels nodeLabels
	// labelsSet is true once SetLabels has been called.
	labelsSet bool
	// labelKeys are the labels that the overlays of the active configuration select by.
	labelKeys []string
}

// Start loads the configuration of an agent whose flags config.AddFlags registered. It never fails. If the file is
// invalid, it uses the last valid copy from the state directory, or else the defaults. If it uses the defaults although
// a file exists, it disables host work, because the file may have been meant to do that. Invalid variables and flags
// are ignored. Watcher.Err returns the errors.
func Start(flags *pflag.FlagSet, kinds []probes.Kind) (config.Config, *Watcher) {
	w := &Watcher{pollInterval: pathwatch.DefaultPollInterval, log: slog.New(slog.DiscardHandler), labelsChanged: make(chan struct{}, 1), labelsSaved: true}
	w.source = config.NewSource(flags, kinds).WithLabels(w.currentLabels)
	w.startedAt = time.Now()
	w.path, _ = w.source.Path()
	w.filtered, w.env.problems = w.source, w.source.EnvFile().Problems
	content, err := w.source.Read()
	read := err == nil
	c, parseErr := w.parse(content) // determines the state directory even if the file was not read
	last := loadLastGood(c.StateDir, w.path)
	switch {
	case !read:
	case content != nil && isBlank(content) && !isBlank(last):
		read, err = false, errEmpty // a power failure can leave an unsynced file empty
	default:
		err = parseErr
	}
	w.status = Status{Path: w.path, Generation: 1, LoadedAt: time.Now()}
	if err == nil {
		w.config, w.content = c, content
		w.status.Hash = hashOf(content)
	} else {
		w.startWithFallback(err, read, content, last)
	}
	w.labelKeys = w.config.OverlaySelection.LabelKeys()
	return w.config, w
}

// noWorkContent replaces an invalid file if no valid copy is known.
const noWorkContent = "work: {disabled: true}"

// startWithFallback uses the first valid one of: the file if it was read, its last valid content, and the defaults.
func (w *Watcher) startWithFallback(cause error, read bool, content, last []byte) {
	contents, fallbacks := [][]byte{[]byte(noWorkContent)}, []string{fallbackNoWork}
	if errors.Is(cause, fs.ErrNotExist) {
		contents, fallbacks = [][]byte{nil}, []string{fallbackDefaults}
	}
	if last != nil {
		contents, fallbacks = append([][]byte{last}, contents...), append([]string{fallbackLastGood}, fallbacks...)
	}
	if read {
		contents, fallbacks = append([][]byte{content}, contents...), append([]string{fallbackValidValues}, fallbacks...)
	}
	var used int
	w.config, used, w.filtered = w.source.ParseBestEffort(contents...)
	if w.workDisabled = fallbacks[used] == fallbackNoWork; !w.workDisabled {
		w.content = contents[used]
	}
	w.status.Hash = hashOf(w.content)
	w.status.Err = &LoadError{Cause: cause, Fallback: fallbacks[used]}
}

// Err returns the problem with the latest configuration, or nil if it is fully applied. It does not block.
func (w *Watcher) Err() error { return w.Status().Err }

// Status returns the state of the configuration. It does not block.
func (w *Watcher) Status() Status {
	w.mu.Lock()
	defer w.mu.Unlock()
	status := w.status
	status.Err = w.env.addTo(status.Err)
	switch restart, needed := errors.AsType[*RestartNeeded](status.Err); {
	case needed && w.obstacle != nil:
		status.Err = &RestartNeeded{Keys: restart.Keys, Obstacle: w.obstacle}
	case w.awaitsRestart(status.Err):
		status.Err = nil // otherwise every restart would change the node's conditions
	}
	return status
}

// reload reads the files and passes a new, valid configuration to apply. It returns false if a retry could succeed
// without a file change, for example after a failed read or save.
func (w *Watcher) reload(apply func(config.Config)) (done bool) {
	w.checkEnvFile()
	content, err := w.read()
	if err != nil {
		w.reselectOverlay(apply)
		w.saveLabels()
		w.reject(err)
		return errors.Is(err, fs.ErrNotExist) && w.labelsSaved
	}
	// Parse even if the content is unchanged, because referenced files or the host's profile may have changed.
	next, err := w.parse(content)
	var ignoredErr error // errors of the ignored variables and flags
	if err != nil {
		if filtered, filteredErr := w.filtered.Parse(content); filteredErr == nil {
			next, ignoredErr, err = filtered, err, nil
		}
	}
	if err != nil {
		w.reselectOverlay(apply)
	}
	// Store the labels after parsing, so that the stored labels are never older than the applied configuration.
	w.saveLabels()
	if err != nil {
		w.reject(err)
		return false // the cause may be a failed read of a referenced file
	}
	w.accept(content, next, ignoredErr, apply)
	return w.labelsSaved && !w.saveFailed
}

// parse builds the configuration from content and records the files that it references.
func (w *Watcher) parse(content []byte) (config.Config, error) {
	c, err := w.source.Parse(content)
	w.files = append([]string{w.path, w.source.EnvFile().Path}, c.NPDConfigs...)
	identityChanged := c.Kubeconfig != w.config.Kubeconfig || c.NodeName != w.config.NodeName
	if w.Restarter != nil && identityChanged && c.Kubeconfig != "" { // a restart may be waiting for it
		w.files = append(w.files, c.Kubeconfig)
	}
	return c, err
}

// read reads the file. A file that has become empty or was deleted is an error, because it is probably about to be
// rewritten.
func (w *Watcher) read() ([]byte, error) {
	content, err := w.source.Read()
	switch {
	case err != nil:
		return nil, err
	case content == nil && !isBlank(w.content):
		return nil, errGone
	case isBlank(content) && !isBlank(w.content):
		return nil, errEmpty
	}
	return content, nil
}

// reject records cause and keeps the active configuration.
func (w *Watcher) reject(cause error) {
	w.wanted = nil
	fallback := fallbackLastGood
	switch {
	case w.workDisabled:
		fallback = fallbackNoWork
	case w.content == nil:
		fallback = fallbackDefaults
	}
	if w.setErr(&LoadError{Cause: cause, Fallback: fallback, Restart: w.restartKeys}) {
		w.log.Warn("configuration rejected", "file", w.path, "error", summarize(cause), "inForce", fallback)
	}
}

func (w *Watcher) accept(content []byte, next config.Config, ignoredErr error, apply func(config.Config)) {
	w.wanted = new(next)
	kept := next.KeepRestartOnlyKeys(w.config)
	changed := next.Changes(w.config)
	w.config, w.content, w.workDisabled, w.restartKeys = next, content, false, kept
	if len(kept) == 0 || w.Restarter == nil { // otherwise the Restarter has to accept it first
		w.store(content)
	}
	w.mu.Lock()
	w.status.LoadedAt, w.status.Hash = time.Now(), hashOf(content)
	w.labelKeys = next.OverlaySelection.LabelKeys()
	if len(changed) > 0 {
		w.status.Generation++
	}
	generation := w.status.Generation
	w.mu.Unlock()

	var loadErr error
	switch {
	case ignoredErr != nil:
		loadErr = &LoadError{Cause: ignoredErr, Fallback: fallbackValidValues, Restart: kept}
	case len(kept) > 0:
		loadErr = &RestartNeeded{Keys: kept}
	}
	switch errChanged := w.setErr(loadErr); {
	case w.awaitsRestart(loadErr):
	case errChanged && loadErr != nil:
		w.log.Warn("configuration not fully applied", "file", w.path, "error", loadErr)
	case errChanged:
		w.log.Info("configuration fully applied", "file", w.path)
	}
	if len(changed) > 0 {
		w.log.Info("configuration changed", "file", w.path, "generation", generation, "keys", changed)
		apply(next)
	}
}

// setErr sets Status.Err and reports whether it changed.
func (w *Watcher) setErr(loadErr error) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	was := w.status.Err
	w.status.Err = loadErr
	return !sameError(was, loadErr)
}

func sameError(a, b error) bool { return fmt.Sprint(a) == fmt.Sprint(b) }

// store saves content as the fallback for a later start with an invalid file. A failure is not fatal.
func (w *Watcher) store(content []byte) {
	err := saveLastGood(w.config.StateDir, w.path, content)
	if err != nil && !w.saveFailed {
		w.log.Warn("cannot save configuration for the next start", "error", err)
	}
	w.saveFailed = err != nil
}

func isBlank(content []byte) bool { return len(bytes.TrimSpace(text.ToUTF8(content))) == 0 }

func hashOf(content []byte) string {
	if content == nil {
		return ""
	}
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:6])
}
