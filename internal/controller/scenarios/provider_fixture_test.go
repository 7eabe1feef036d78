package scenarios

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	plugin "github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/tier"
)

const withProvider = "Working/AwaitsProvider *"

// cloud is a gpuFleet with the values file of a provider. The test acts as that provider.
type cloud struct {
	*gpuFleet
	// key is the provider's label, and idle its value without a request.
	key, idle string
	// requests has the values that the controller has given the label. stateMu guards it.
	requests []string
}

// onCloud renders a values file with Helm, and runs each scenario with its policy and its flag.
func (s fleetSetup) onCloud(t *testing.T, name, idle string, scenarios map[string]func(*cloud)) {
	tier.Integration(t) // it builds helm
	render := func(template string) string {
		const chart = repoRoot + "deploy/chart"
		out, err := exec.CommandContext(t.Context(), programs.Path(t, "tools/helm"), "template", "fettle", chart, "--show-only=templates/"+template+".yaml",
			"--values="+chart+"/values-gpu-fleet.yaml", "--values="+chart+"/values-"+name+".yaml").Output()
		must.NoError(t, err)
		return strings.TrimPrefix(string(out), "---\n")
	}
	policy := render("optional/repairpolicy")
	keys := strings.Split(regexp.MustCompile(`--provider-keys=(.*)`).FindStringSubmatch(render("controller/deployment"))[1], ",")
	s.providerKeys = keys
	for title, scenario := range scenarios {
		s.runAs(t, title, func(g *gpuFleet) {
			c := &cloud{gpuFleet: g, key: keys[0], idle: idle}
			g.f.sim.OnWrite(c.recordRequest)
			for _, i := range g.all() {
				c.endRequest(i)
			}
			g.apply("%s", policy)
			g.after(time.Minute)
			scenario(c)
		})
	}
}

func (c *cloud) recordRequest(w memapi.Write) {
	if _, isNode := w.New.(*corev1.Node); !isNode || w.Request.User != simcluster.ControllerUser {
		return
	}
	c.stateMu.Lock()
	defer c.stateMu.Unlock()
	if value := w.New.GetLabels()[c.key]; value != c.idle && value != w.Old.GetLabels()[c.key] {
		c.requests = append(c.requests, value)
	}
}

// asked checks all requests so far.
func (c *cloud) asked(want ...string) check {
	return func(context.Context) error {
		c.stateMu.Lock()
		defer c.stateMu.Unlock()
		if !slices.Equal(c.requests, want) {
			return fmt.Errorf("the provider got the requests %q, want %q", c.requests, want)
		}
		return nil
	}
}

func (c *cloud) endRequest(i int) {
	value := "null"
	if c.idle != "" {
		value = `"` + c.idle + `"`
	}
	c.f.patch(c.t, c.f.node(c.t, c.Name(i)), fmt.Sprintf(`{"metadata":{"labels":{%q:%s}}}`, c.key, value))
}

// labelIs checks the label of the first node, and is its Maintenances.
func (c *cloud) labelIs(want string) check {
	return c.shows("node/"+c.Name(0), "{.metadata.labels."+strings.ReplaceAll(c.key, ".", `\.`)+"}", want)
}

func (c *cloud) is(patterns ...string) check { return c.history(c.Name(0), patterns...) }

// report begins a fault on a node, and waits until the provider has the request.
func (c *cloud) report(fault fettlev1alpha1.HostCheck, i int) {
	c.t.Helper()
	c.fail(fault, i)
	c.within(repairTime, c.history(c.Name(i), withProvider))
}

// hasProviderTicket checks that the ticket list, the alert and the status agree that the first node waits for its provider.
func (c *cloud) hasProviderTicket(reason, action string) check {
	return func(ctx context.Context) error {
		o, err := c.loader.Load(ctx, status.Parts|tickets.TicketParts)
		if err != nil {
			return err
		}
		tickets := tickets.List(o, advice.Hints{}).Tickets
		alerts := ticket.List(ticket.Fleet{Nodes: o.Nodes, Hosts: o.Hosts, History: plugin.History(o.Maintenances)}, o.Now)
		if len(tickets) != 1 || len(alerts) != 1 {
			return fmt.Errorf("got %d tickets and %d alerts, want one of each", len(tickets), len(alerts))
		}
		t := tickets[0]
		problems := status.Of(o, advice.Hints{}).Problems
		pointsToTicket := func(p status.Problem) bool {
			return p.Reason == "AwaitsProvider" && strings.HasSuffix(p.Command, "ticket "+c.Name(0))
		}
		switch {
		case t.WaitsFor != "provider" || len(t.Tasks) != 1 || t.Tasks[0].Reason != reason || !strings.HasPrefix(t.Tasks[0].Action, action):
			return fmt.Errorf("the ticket waits for %q, and has the tasks %+v", t.WaitsFor, t.Tasks)
		case alerts[0].Reason != reason || !alerts[0].Since.Equal(t.WaitsSince()):
			return fmt.Errorf("the alert has %s since %s, but the ticket %s since %s", alerts[0].Reason, alerts[0].Since, reason, t.WaitsSince())
		case !slices.ContainsFunc(problems, pointsToTicket):
			return fmt.Errorf("the status does not point to the ticket: %+v", problems)
		}
		return nil
	}
}

func (g *gpuFleet) deleteNode(i int) {
	g.powerOff(i)
	g.remove("node/" + g.Name(i))
	must.NoError(g.t, client.IgnoreNotFound(g.Client.Delete(g.t.Context(), named("lease/"+fettlev1alpha1.LeaseNamespace+"/"+g.Name(i)))))
}

func (c *cloud) backUp() *unstructured.Unstructured {
	return (&restorable{pool: c.pool}).backUp("Maintenance")[0]
}

// lose removes a Maintenance without the controller's cleanup, and starts a new leader.
func (c *cloud) lose(saved *unstructured.Unstructured) {
	c.leader.Stop()
	must.NoError(c.t, c.Client.Patch(c.t.Context(), saved.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))))
	c.remove("maintenance/" + saved.GetName())
	c.startLeader()
}

func (c *cloud) restore(saved *unstructured.Unstructured) {
	c.lose(saved)
	c.f.create(c.t, saved.DeepCopy())
}
