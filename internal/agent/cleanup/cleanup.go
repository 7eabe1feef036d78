// Package cleanup removes what the agent has published for its node, and its state files. It must not import package agent.
package cleanup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/credential"
	"github.com/fettle-dev/fettle/internal/agent/heartbeat"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/agent/reporter"
	"github.com/fettle-dev/fettle/internal/agent/statedir"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// Options configures Run.
type Options struct {
	Config config.Config
	// NodeName is the name of the agent's Node.
	NodeName string
	// Version is the version of the binary.
	Version string
	// Getenv reads an environment variable.
	Getenv func(string) string
	Log    *slog.Logger
	// Force cleans up even if another running agent holds the Lease. That agent will publish everything again.
	Force bool
	// State also removes the agent's files from the state directory.
	State bool
	// RequireCluster makes it an error if no cluster is configured. Set it when the configuration is invalid, so that
	// it is unknown whether a cluster was intended.
	RequireCluster bool
	// Print is called with one line for each step that was done or was already done.
	Print func(what string)
}

// attempts is how often a step is tried if the object changes concurrently.
const attempts = 5

// Run removes what agents published for this node: its conditions, the status of its Host, and its Lease. It is
// idempotent. Events remain until they expire, and the Host remains because the controller owns it. A failure to remove
// one object does not skip the others. Run returns nil if nothing is left.
func Run(ctx context.Context, o Options) error {
	host, err := hostfs.Open(o.Config.HostRoot)
	if err != nil {
		return err
	}
	defer func() { _ = host.Close() }() // read-only, so the error is irrelevant
	release, err := lockForCleanup(o.Config.StateDir)
	if err != nil {
		return err
	}
	defer release()
	connector := &kubeclient.Connector{
		Source: kubeclient.NewSource(o.Config.Kubeconfig, o.Getenv, host.ReadFile), NodeName: o.NodeName, UserAgent: userAgent(o.Version), Log: o.Log,
		Authenticate: credential.New(credential.Options{StateDir: o.Config.StateDir, Node: o.NodeName, Log: o.Log}).Use,
	}
	candidate, err := connector.Try(ctx)
	switch {
	case errors.Is(err, kubeclient.ErrStandalone) && o.RequireCluster:
		return errors.New("the configuration is invalid and the fallback configuration has no cluster: pass the agent's kubeconfig with --kubeconfig and its node with --node-name")
	case errors.Is(err, kubeclient.ErrStandalone):
		o.Print("no cluster is configured, so there is nothing to remove from a cluster")
	case err != nil:
		return err // keep the state, so that the next attempt recognizes the Lease as ours
	default:
		if err := cleanupCluster(ctx, o, candidate, predecessors(o, host)); err != nil {
			return err
		}
	}
	if o.State {
		return removeState(o.Config.StateDir, o.Print)
	}
	return nil
}

func userAgent(version string) string { return "fettle-nodeagent/" + version + " (cleanup)" }

// predecessors returns the identities under which earlier agents on this host may hold the Lease. It returns none if
// the state was copied from another host.
func predecessors(o Options, host *hostfs.Root) []string {
	if copied, _ := statedir.IsCopied(o.Config.StateDir, statedir.ReadOwner(host)); copied {
		o.Log.Warn("ignoring Lease identities copied from another host", "stateDir", o.Config.StateDir)
		return nil
	}
	names, err := heartbeat.Predecessors(o.Config.StateDir, o.NodeName)
	if err != nil {
		o.Log.Warn("cannot read previous Lease identities", "error", err)
	}
	return names
}

func cleanupCluster(ctx context.Context, o Options, candidate kubeclient.Candidate, predecessors []string) error {
	client, err := kubeclient.New(candidate.Config, kubeclient.Settings{
		UserAgent: userAgent(o.Version), CallTimeout: 10 * time.Second, CallsPerSecond: 5, Burst: 20,
	})
	if err != nil {
		return err
	}
	defer client.DropConnections()
	c := cleanup{Options: o, api: client, self: heartbeat.Self{Predecessors: predecessors}}
	if err := c.checkNoLiveAgent(ctx); err != nil {
		return err
	}
	// Delete the Lease last: while it exists, no other agent starts to publish for the node.
	return errors.Join(c.removeAllConditions(ctx), c.clearHostStatus(ctx), c.deleteLease(ctx))
}

type cleanup struct {
	Options
	api  *kubeclient.Client
	self heartbeat.Self // identities of this host's agents
}

// checkNoLiveAgent returns an error if an agent from another host holds the Lease and renews it. It watches the Lease
// until that is known.
func (c *cleanup) checkNoLiveAgent(ctx context.Context) error {
	if c.Force {
		return nil
	}
	for seen := (heartbeat.Observation{}); ; {
		lease, err := c.api.Lease(ctx, fettlev1alpha1.LeaseNamespace, c.NodeName)
		switch {
		case apierrors.IsNotFound(err):
			return nil
		case err != nil:
			return err
		}
		action, now := heartbeat.Decide(lease, c.self, seen, time.Now())
		switch {
		case action != heartbeat.Yield:
			return nil
		case seen.Holder != "" && seen != now:
			return fmt.Errorf("agent %s is running and renews the lease of node %s; stop it first, "+
				"or use --force to clean up anyway (that agent will publish everything again)", now.Holder, c.NodeName)
		case seen.Holder == "":
			c.Print("waiting to see whether lease holder " + now.Holder + " is still running")
		}
		seen = now
		if !backoff.Sleep(ctx, time.Second) {
			return ctx.Err()
		}
	}
}

// removeAllConditions removes the agent's conditions from the Node, including those that the controller partly owns. If
// the API server rejects the removal of one, the others are still removed and the error names it.
func (c *cleanup) removeAllConditions(ctx context.Context) error {
	rejected := rejectedRemovals{}
	for range attempts {
		node, err := c.api.Node(ctx, c.NodeName)
		if apierrors.IsNotFound(err) {
			c.Print("node " + c.NodeName + " does not exist")
			return nil
		}
		if c.waitIfBusy(ctx, err) {
			continue
		}
		if err != nil {
			return err
		}
		names := rejected.without(reporter.AgentConditionTypes(node))
		if len(names) == 0 && len(rejected) > 0 {
			return rejected.toError(c.NodeName)
		}
		if len(names) == 0 && len(node.Owned) == 0 {
			c.Print("node " + c.NodeName + " has no Fettle conditions")
			return nil
		}
		err = c.removeConditions(ctx, node, names)
		if len(names) > 0 && reporter.IsRejection(err) {
			err = c.removeEach(ctx, names, rejected)
		}
		if err != nil && !c.waitIfBusy(ctx, err) && !kubeclient.IsOutdated(err) {
			return errors.Join(err, rejected.toError(c.NodeName))
		}
	}
	return errors.Join(rejected.toError(c.NodeName), fmt.Errorf("remove conditions from node %s: they reappeared or the node changed %d times in a row; is an agent running?",
		c.NodeName, attempts))
}

// removeConditions removes the named conditions regardless of their field manager, and then releases the agent's
// remaining managed fields.
func (c *cleanup) removeConditions(ctx context.Context, node kubeclient.Node, names []string) error {
	if len(names) > 0 {
		if err := c.removeItems(ctx, node, names); err != nil {
			return err
		}
	}
	body, err := reporter.NodeStatus(c.NodeName, node.UID, nil)
	if err != nil {
		return err
	}
	return c.api.ApplyNodeStatus(ctx, c.NodeName, body, kubeclient.ApplyOptions{})
}

func (c *cleanup) removeItems(ctx context.Context, node kubeclient.Node, names []string) error {
	patch, err := reporter.RemovePatch(node, names)
	if err != nil {
		return err
	}
	if err := c.api.PatchNodeStatus(ctx, c.NodeName, patch); err != nil {
		return err
	}
	for _, name := range names {
		c.Print("removed condition " + name + " from node " + c.NodeName)
	}
	return nil
}

// removeEach removes the conditions one at a time, to find out which of them caused the combined removal to be
// rejected.
func (c *cleanup) removeEach(ctx context.Context, names []string, rejected rejectedRemovals) error {
	for _, name := range names {
		if err := c.removeOne(ctx, name, rejected); err != nil {
			return err
		}
	}
	return nil
}

// removeOne removes one condition. It records a rejection only if the Node has not changed since it was read, because a
// JSON patch with a failed test can produce the same error.
func (c *cleanup) removeOne(ctx context.Context, name string, rejected rejectedRemovals) error {
	var rejection error
	tried := ""
	for range attempts {
		node, err := c.api.Node(ctx, c.NodeName)
		switch {
		case apierrors.IsNotFound(err):
			return nil
		case err != nil:
			return err
		case !slices.Contains(reporter.AgentConditionTypes(node), name):
			return nil
		}
		if node.ResourceVersion == tried {
			break
		}
		tried, rejection = node.ResourceVersion, c.removeItems(ctx, node, []string{name})
		if !reporter.IsRejection(rejection) {
			return rejection
		}
	}
	rejected[name] = rejection
	return nil
}

// rejectedRemovals maps each condition type that the agent may not remove to the API server's error.
type rejectedRemovals map[string]error

func (r rejectedRemovals) without(names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool { _, is := r[name]; return is })
}

// toError returns one error for all rejected removals, or nil if there are none.
func (r rejectedRemovals) toError(node string) error {
	if len(r) == 0 {
		return nil
	}
	var all []error
	for _, name := range slices.Sorted(maps.Keys(r)) {
		all = append(all, fmt.Errorf("condition %s stays on node %s because the API server rejected its removal: %w", name, node, r[name]))
	}
	return errors.Join(all...)
}

// clearHostStatus clears the status of the Host. The controller then records there that no agent has reported.
func (c *cleanup) clearHostStatus(ctx context.Context) error {
	for range attempts {
		hosts, _, err := c.api.ListHost(ctx, c.NodeName)
		switch {
		case apierrors.IsNotFound(err), err == nil && len(hosts) == 0:
			c.Print("host " + c.NodeName + " does not exist")
			return nil
		case c.waitIfBusy(ctx, err):
			continue
		case err != nil:
			return err
		}
		host := hosts[0]
		if host.Status.Agent == nil && host.Status.Health == nil && len(host.Status.ConditionTypes) == 0 {
			c.Print("the status of host " + c.NodeName + " has no agent data")
			return nil
		}
		err = c.api.ClearHostStatus(ctx, c.NodeName, host.ResourceVersion)
		if err == nil {
			c.Print("cleared the status of host " + c.NodeName)
			return nil
		}
		if !c.waitIfBusy(ctx, err) && !kubeclient.IsOutdated(err) && !apierrors.IsNotFound(err) {
			return err
		}
	}
	return fmt.Errorf("clear status of host %s: it changed or the API server was busy %d times in a row", c.NodeName, attempts)
}

func (c *cleanup) deleteLease(ctx context.Context) error {
	for range attempts {
		lease, err := c.api.Lease(ctx, fettlev1alpha1.LeaseNamespace, c.NodeName)
		if err == nil {
			err = c.api.DeleteLease(ctx, lease)
			if err == nil {
				c.Print("deleted lease " + fettlev1alpha1.LeaseNamespace + "/" + c.NodeName)
				return nil
			}
		}
		switch {
		case apierrors.IsNotFound(err):
			c.Print("lease " + fettlev1alpha1.LeaseNamespace + "/" + c.NodeName + " does not exist")
			return nil
		case !c.waitIfBusy(ctx, err) && !apierrors.IsConflict(err):
			return err
		}
	}
	return fmt.Errorf("delete lease %s/%s: it was renewed or the API server was busy %d times in a row", fettlev1alpha1.LeaseNamespace, c.NodeName, attempts)
}

// waitIfBusy waits if err indicates that the API server is temporarily overloaded or unavailable, and reports whether
// the caller should retry.
func (c *cleanup) waitIfBusy(ctx context.Context, err error) bool {
	if err == nil || !apierrors.IsTooManyRequests(err) && !apierrors.IsServerTimeout(err) && !apierrors.IsServiceUnavailable(err) {
		return false
	}
	wait := time.Second
	if s, ok := apierrors.SuggestsClientDelay(err); ok {
		wait = time.Duration(s) * time.Second
	}
	return backoff.Sleep(ctx, wait)
}
