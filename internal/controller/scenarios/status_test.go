package scenarios

import (
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	plugin "github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/tier"
)

// assertStatus follows `kubectl fettle status` for a time. want is the sequence of its states, each with the reasons of its entries.
// An entry that needs no person is in parentheses.
func (p *pool) assertStatus(d time.Duration, want string) {
	p.t.Helper()
	kube, err := kubernetes.NewForConfig(p.f.sim.Connect(simcluster.AdminUser).Config())
	must.NoError(p.t, err)
	loader := &plugin.Loader{Kube: kube, Namespace: namespace}
	var states []string
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(10 * time.Second) {
		o, err := loader.Load(p.t.Context(), status.Parts)
		must.NoError(p.t, err)
		s := status.Of(o, advice.Hints{})
		var reasons []string
		for _, entry := range s.Problems {
			reasons = append(reasons, entry.Reason)
		}
		for _, entry := range s.Expected {
			if entry.Reason != "Rebooted" { // it lasts too briefly here for every run to see it
				reasons = append(reasons, "("+entry.Reason+")")
			}
		}
		if state := strings.Join(reasons, "+"); len(states) == 0 || state != states[len(states)-1] {
			states = append(states, state)
		}
	}
	if got := strings.TrimSpace(strings.Join(states, " ")); got != want {
		p.t.Errorf("the states were %q, want %q", got, want)
	}
}

func TestStatusFollowsANodeThatGoesDown(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	rollOut := func(p *pool) { p.rollOut(p.Name(0)) }
	request := func(p *pool) { p.request(p.Name(0), reboot) }
	kill := func(nodes int) func(*pool) {
		return func(p *pool) {
			for i := range nodes {
				must.NoError(p.t, p.KillNode(p.t.Context(), i))
			}
		}
	}
	const never = 24 * time.Hour
	for name, test := range map[string]struct {
		start    func(*pool)
		downtime time.Duration
		want     string
	}{
		"a rollout reboots it":        {rollOut, 5 * time.Minute, "(Rebooting)"},
		"a rollout loses it":          {rollOut, never, "(Rebooting) RebootOverdue"},
		"a request reboots it":        {request, 5 * time.Minute, "(Rebooting)"},
		"a request loses it":          {request, never, "(Rebooting) StepsFailed"},
		"it dies":                     {kill(1), 0, "NodeStatusUnknown"},
		"it dies with half the fleet": {kill(3), 0, "NodeStatusUnknown"},
		"it is switched off on hold":  {func(p *pool) { p.holdFirstNode(); kill(1)(p) }, 0, "(DownForMaintenance)"},
	} {
		t.Run(name, func(t *testing.T) {
			simulateAllTimers(t, onPool(func(p *pool) {
				p.f.createExampleRule(p.t, "network-ready", enforce)
				p.start(fleet.Options{Nodes: 6, Conditions: withoutGPUs(), Work: &fleet.Work{Takes: func(_ int, task stages.Task) time.Duration {
					if task.Stage != stages.Interrupt {
						return 0
					}
					return test.downtime
				}}})
				p.f.settle()
				test.start(p)
				p.assertStatus(50*time.Minute, test.want)
			}))
		})
	}
}
