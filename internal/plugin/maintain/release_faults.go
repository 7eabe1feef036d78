package maintain

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// faultRelease is the part of a release for the remembered faults of nodes without a quarantine. The controller passes on the
// release of a quarantine.
type faultRelease struct {
	// hosts have faults that the release ends.
	hosts []*fettlev1alpha1.Host
	// remaining describes the faults that it cannot end.
	remaining []string
	// toReboot is the node of the first of those.
	toReboot string
	// held names the nodes that keep their faults, because their hold may have been for other work.
	held []string
}

// findFaults reads the remembered faults of the selected nodes. picked are the Maintenances that the command releases.
func (ch *change) findFaults(ctx context.Context, c client.Client, nodes []string, picked []*fettlev1alpha1.Maintenance) (r faultRelease, _ error) {
	quarantined := nodesOf(fleet.Where(picked, (*fettlev1alpha1.Maintenance).Quarantines))
	hasOthers := ch.all || len(nodes) > 0 && !slices.Equal(nodes, quarantined)
	if !ch.endsFaults || !hasOthers {
		return r, nil
	}
	held := nodesOf(fleet.Where(picked, func(m *fettlev1alpha1.Maintenance) bool { return !m.Spec.Released }))
	hosts, err := listHosts(ctx, c, nodes)
	for i := range hosts {
		host := &hosts[i]
		remembers := slices.ContainsFunc(host.Status.Faults, func(f fettlev1alpha1.HostFault) bool { return f.Remembered })
		switch selected := ch.all || slices.Contains(nodes, host.Name); {
		case !selected, !remembers, slices.Contains(quarantined, host.Name):
		case slices.Contains(held, host.Name):
			r.held = append(r.held, host.Name)
		default:
			r.add(host)
		}
	}
	if apierrors.IsForbidden(err) && len(picked) > 0 { // a role that may only release holds
		return r, nil
	}
	return r, err
}

func (r *faultRelease) add(host *fettlev1alpha1.Host) {
	if len(hoststatus.Releasable(host)) > 0 {
		r.hosts = append(r.hosts, host)
	}
	for _, f := range host.Status.Faults {
		if f.AwaitsReboot() {
			r.toReboot = cmp.Or(r.toReboot, host.Name)
			r.remaining = append(r.remaining, fmt.Sprintf("check %s of node %s still finds %s", f.Check, host.Name, f.Describe()))
		}
	}
}

// listHosts returns the Hosts of the nodes, and possibly others.
func listHosts(ctx context.Context, c client.Client, nodes []string) ([]fettlev1alpha1.Host, error) {
	var only []client.ListOption
	if len(nodes) == 1 {
		only = append(only, client.MatchingFields{"metadata.name": nodes[0]})
	}
	var list fettlev1alpha1.HostList
	if err := c.List(ctx, &list, only...); err != nil {
		return nil, fmt.Errorf("list Hosts: %w", err)
	}
	return list.Items, nil
}

func (r *faultRelease) nodes() (names []string) {
	for _, host := range r.hosts {
		names = append(names, host.Name)
	}
	return names
}

// describe completes the sentence "This will", or returns "".
func (r *faultRelease) describe() string {
	var reasons []string
	for _, host := range r.hosts {
		for _, f := range hoststatus.Releasable(host) {
			reasons = append(reasons, f.Reason)
		}
	}
	if len(reasons) == 0 {
		return ""
	}
	slices.Sort(reasons)
	return fmt.Sprintf("mark the faults (%s) of %s as repaired", strings.Join(slices.Compact(reasons), ", "), operate.DescribeNodes(r.nodes()))
}

// apply requests the end of the faults that the user has confirmed.
func (r *faultRelease) apply(ctx context.Context, t *tracker, user string) error {
	for _, node := range r.held {
		t.s.Warnf("%s: this command ends only the hold. The node also has a fault that stays open until you mark it as repaired. If the fault is repaired, also run: %s",
			node, t.s.Hints().ReleaseFaults(node))
	}
	for _, host := range r.hosts {
		if patch := hoststatus.ReleasePatchWith(host, fleet.FaultReleaseNames(host, user)); patch != nil {
			err := t.writer().Patch(ctx, host.DeepCopy(), client.RawPatch(types.MergePatchType, patch), operate.FieldOwner)
			if apierrors.IsForbidden(err) {
				t.s.Warnf("%s: the node is not quarantined, so Fettle would mark its faults as repaired without verifying them. That needs the role fettle-on-call", host.Name)
			}
			if err != nil {
				return fmt.Errorf("release the faults of node %s: %w", host.Name, err)
			}
		}
		for _, f := range hoststatus.Releasable(host) {
			if !t.s.DryRun {
				t.printf("host/%s fault marked as repaired: %s", host.Name, f.Describe())
			}
		}
	}
	return nil
}

// await waits with --wait until the agents have ended the faults.
func (r *faultRelease) await(ctx context.Context, t *tracker) error {
	if !t.options.wait || t.s.DryRun || len(r.hosts) == 0 {
		return nil
	}
	nodes := r.nodes()
	waiting := nodes[0]
	err := t.s.Poll(ctx, t.options.timeout, func(ctx context.Context) (bool, error) {
		hosts, err := listHosts(ctx, t.c, nodes)
		for i := range hosts {
			if host := &hosts[i]; slices.Contains(nodes, host.Name) && slices.ContainsFunc(host.Status.Faults, host.Releases) {
				waiting = host.Name
				return false, nil
			}
		}
		return err == nil, err
	})
	return session.TimedOut(err, t.options.timeout, "the agent of node "+waiting+" has not received the release yet", t.s.Hints().Plugin("why", waiting))
}

// failure returns an error if a remembered fault stays open.
func (r *faultRelease) failure(hints advice.Hints) error {
	if len(r.remaining) == 0 {
		return nil
	}
	first := session.OneLine(r.remaining[0])
	if more := len(r.remaining) - 1; more > 0 {
		first += " (and " + fleet.Count(more, "other fault") + ")"
	}
	command := hints.Plugin("reboot", r.toReboot, "--reason=clear a fault")
	return session.Exit(session.ExitAttention, fmt.Errorf("the fault stays open, because %s. If the part has been repaired, reboot the node and repeat the release. To reboot the node, run: %s", first, command))
}
