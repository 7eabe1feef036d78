package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/preflight"
	"github.com/fettle-dev/fettle/internal/agent/work"
	"github.com/fettle-dev/fettle/internal/agent/work/plandir"
	"github.com/fettle-dev/fettle/internal/agent/work/plandir/edit"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// localPlan gives commands access to the plan directory of this host.
type localPlan struct {
	dir    edit.Directory
	config config.Config
	// agentRunning is true if an agent responded. work is then the state that it reported.
	agentRunning bool
	work         api.Work
}

// planKeys are the configuration keys that determine the location of the plan.
var planKeys = []string{"kubeconfig", "nodeName", "stateDir", "work.planFolder", "work.stateFolder"}

// findPlan gets the plan directory from the running agent, or else from the configuration. It fails if the host accepts
// no local plan, for example because it has joined a cluster.
func findPlan(cmd *cobra.Command, r *request) (*localPlan, error) {
	c, err := config.Load(cmd.Flags(), catalogue.Kinds())
	if err != nil {
		return nil, err
	}
	if c.Work.Disabled { // also for an agent that has not been restarted since
		return nil, errors.New("host work is off on this host: work.disabled is set; to see where, run: nodeagent config print")
	}
	p := &localPlan{config: c}
	ctx, cancel := context.WithTimeout(cmd.Context(), queryTimeout)
	defer cancel()
	switch p.work, err = api.GetWork(ctx, r.socket, "", 0); {
	case err == nil:
		p.agentRunning = true
	case !isNotListening(err):
		return nil, withAgentHint(err)
	}
	if p.agentRunning && p.work.State == api.WorkOff {
		return nil, fmt.Errorf("host work is off on this agent: %s", joinReason(p.work.Reason, p.work.Message))
	}
	if !p.agentRunning && c.Kubeconfig != "" {
		return nil, errors.New(plandir.JoinedToCluster)
	}
	if !p.agentRunning {
		// Without --wait the plan may be meant for later, as when a machine image is built.
		if err := checkHostWork(cmd.Context(), c); err != nil && r.wait {
			return nil, err
		} else if err != nil {
			warn(cmd.ErrOrStderr(), err.Error())
		}
	}
	p.dir = edit.Directory{Dir: c.Work.PlanDir}
	if p.work.PlanDir != "" {
		p.dir.Dir = p.work.PlanDir
	}
	return p, nil
}

// checkHostWork returns what would keep an agent with this configuration from running packages.
func checkHostWork(ctx context.Context, c config.Config) error {
	host, err := hostfs.Open(c.HostRoot)
	if err != nil {
		return err
	}
	defer func() { _ = host.Close() }() // only read from
	_, missing := work.FindStep(c.Work)
	return errors.Join(preflight.HostWorkSupport(ctx, host, os.Getenv), missing)
}

// blockedMessage explains a Blocked state. An agent that is blocked from its start lists no NodeWrights.
func blockedMessage(w api.Work) string {
	return "the plan is written, but the agent cannot run it yet: " + joinReason(w.Reason, w.Message)
}

// rejection returns why the agent did not accept a NodeWright, or "" if it did.
func (p *localPlan) rejection(w api.Work, nodeWright string) string {
	if findNodeWright(w, nodeWright) == nil {
		if w.State == api.WorkBlocked {
			return blockedMessage(w) + describeFaults(w)
		}
		return fmt.Sprintf("the agent did not load NodeWright %s%s", nodeWright, describeFaults(w))
	}
	at, err := p.dir.Locate(nodeWright)
	if err != nil {
		return err.Error()
	}
	for _, f := range w.Errors {
		if f.File == at.Path {
			return fmt.Sprintf("the agent rejected %s%s:\n%s", f.File, choose(f.PreviousActive, "; its last valid version stays active", ""), indented(f.Message))
		}
	}
	return ""
}

// pruneImages removes the archives that no manifest references.
func (p *localPlan) pruneImages() error {
	dir := filepath.Join(p.config.Work.StateDir, imageFilesDir)
	kept, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("list image archives: %w", err)
	}
	manifests, err := p.dir.Text()
	if err != nil {
		return err
	}
	for _, e := range kept {
		if strings.HasPrefix(e.Name(), ".") || bytes.Contains(manifests, []byte(e.Name())) {
			continue
		}
		if err := os.Remove(filepath.Join(dir, e.Name())); err != nil {
			return fmt.Errorf("remove unused image archive: %w", err)
		}
	}
	return nil
}
