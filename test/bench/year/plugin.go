package year

import (
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	pluginfleet "github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/inspect"
	"github.com/fettle-dev/fettle/internal/plugin/maintain"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// tickets returns what kubectl fettle ticket lists for some nodes. It takes the objects from the store, because decoding is slow.
func (r *replay) tickets(machines ...*machine) map[string]*tickets.Ticket {
	if len(machines) == 0 {
		return nil
	}
	names := sets.New[string]()
	for _, m := range machines {
		names.Insert(m.name)
	}
	objects := pluginfleet.Objects{
		Now:            time.Now(),
		Nodes:          stored(r.API, func(n *corev1.Node) bool { return names.Has(n.Name) }),
		Hosts:          stored(r.API, func(h *fettlev1alpha1.Host) bool { return names.Has(h.Name) }),
		Maintenances:   stored(r.API, func(m *fettlev1alpha1.Maintenance) bool { return names.Has(m.Spec.NodeName) }),
		RepairPolicies: stored(r.API, func(*fettlev1alpha1.RepairPolicy) bool { return true }),
	}
	byNode := map[string]*tickets.Ticket{}
	for _, ticket := range tickets.List(&objects, advice.Hints{Program: session.DefaultProgram}).Tickets {
		byNode[ticket.Node] = &ticket
	}
	return byNode
}

func stored[T any, P interface {
	*T
	client.Object
}](api *memapi.API, keep func(P) bool) (all []T) {
	for _, p := range memapi.Stored[P](api) {
		if keep(p) {
			all = append(all, *p)
		}
	}
	return all
}

// runPlugin runs a command of kubectl fettle for repairs, and returns its output. Any goroutine may call it.
func (r *replay) runPlugin(args ...string) (string, error) {
	var out strings.Builder
	s := session.New(session.DefaultProgram, strings.NewReader(""), &out, &out)
	defer func() { *s = session.Session{} }() // cobra keeps each flag's completion forever, and with it the session and the cluster
	s.UseConfig(r.Connect(simcluster.AdminUser).Config())
	root := &cobra.Command{SilenceErrors: true, SilenceUsage: true}
	root.AddGroup(&cobra.Group{ID: session.GroupInspect}, &cobra.Group{ID: session.GroupOperate})
	s.AddFlags(root)
	root.AddCommand(inspect.Commands(s)...)
	root.AddCommand(maintain.Commands(s)...)
	root.SetArgs(append([]string{"--yes"}, args...))
	err := root.ExecuteContext(r.t.Context())
	return out.String(), err
}

// startPlugin runs a command in the background, because it can wait for the controller. The report shows a failure.
func (r *replay) startPlugin(args ...string) {
	go func() {
		out, err := r.runPlugin(args...)
		r.at(r.now(), func() {
			r.logf("command %v prints %q", args, out)
			if err != nil {
				r.notef("command %v failed: %v", args, err)
			}
		})
	}()
}
