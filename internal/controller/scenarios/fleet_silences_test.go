package scenarios

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	plugin "github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// silence silences a fault on one node, or on all if there is none.
func (g *gpuFleet) silence(fault fettlev1alpha1.HostCheck, d time.Duration, node ...int) *fettlev1alpha1.Silence {
	s := &fettlev1alpha1.Silence{GenerateName: "silence-", Spec: fettlev1alpha1.SilenceSpec{
		SilencedFault: fettlev1alpha1.SilencedFault{Reason: fault.Reason, Part: fault.Subjects[0], Expires: metav1.NewTime(time.Now().Add(d))},
		NodeSelector:  &metav1.LabelSelector{}, Author: "on-call", Comment: "false alarm",
	}}
	if len(node) > 0 {
		s.Spec.NodeSelector = nil
		s.Spec.NodeName = g.Name(node[0])
	}
	must.NoError(g.t, g.Client.Create(g.t.Context(), s))
	return s
}

// ticketsOnlyFor is the nodes whose ticket, alert and status name only this fault.
func (g *gpuFleet) ticketsOnlyFor(reason, part string) nodeSet {
	return g.ticketsWhere("with a ticket for "+reason+" on "+part, func(t tickets.Ticket) bool {
		o, err := g.loader.LoadNamed(g.t.Context(), tickets.TicketParts, t.Node)
		must.NoError(g.t, err)
		alert := ticket.List(ticket.Fleet{Nodes: o.Nodes, Hosts: o.Hosts, History: plugin.History(o.Maintenances)}, o.Now)[0]
		got := slices.Concat([]string{o.Summarize()[0].Reason, alert.Reason}, alert.Parts)
		for _, task := range t.Tasks {
			got = slices.Concat(got, []string{task.Reason}, task.Subjects)
		}
		return slices.Equal(got, []string{reason, reason, part, reason, part})
	})
}

func TestSilenceReturnsOnlyItsNodeWithinSeconds(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, fault := range []fettlev1alpha1.HostCheck{failedFan, failedRemap, fatalXid} {
		fleetSetup{gpuNodes: 8}.runAs(t, fault.Reason, func(g *gpuFleet) {
			g.fail(fault, 0, 1)
			g.within(time.Hour, g.tickets().are(0, 1), g.cordons().are(0, 1))
			g.silence(fault, time.Hour, 0)
			g.after(10*time.Second, g.closed().are(1), g.tainted().are(1), g.tickets().are(1))
			g.after(15*time.Minute, g.closed().are(1), g.rebooted().none())
		})
	}
}

func TestSilences(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, scenario := range map[string]func(*gpuFleet){
		"the fault counts again after the expiry or the deletion": func(g *gpuFleet) {
			g.silence(failedRemap, 10*time.Minute, 0)
			deleted := g.silence(failedRemap, time.Hour, 1)
			g.after(time.Second)
			g.fail(failedRemap, 0, 1)
			g.after(9*time.Minute, g.closed().none())
			g.after(2*time.Minute, g.closed().are(0))
			must.NoError(g.t, g.Client.Delete(g.t.Context(), deleted))
			g.within(10*time.Minute, g.tickets().are(0, 1))
		},
		"one silence ends a storm": func(g *gpuFleet) {
			g.startJobs(g.all()...)
			g.fail(failedFan, g.all()...)
			g.after(20*time.Minute, g.closed().number(2))
			g.silence(failedFan, time.Hour)
			g.after(10*time.Second, g.closed().none(), g.tickets().none())
			g.after(5*time.Minute, g.problems().none(), g.evicted().none())
		},
		"a node gets the label later": func(g *gpuFleet) {
			s := g.silence(failedRemap, time.Hour)
			s.Spec.NodeSelector.MatchLabels = map[string]string{"model": "x"}
			must.NoError(g.t, g.Client.Update(g.t.Context(), s))
			g.fail(failedRemap, 0)
			g.after(time.Minute, g.closed().are(0))
			g.label(g.Name(0), "model", "x")
			g.after(10*time.Second, g.closed().none())
		},
		"a Node joins later": func(g *gpuFleet) {
			g.remove("node/" + g.Name(0))
			g.silence(failedRemap, time.Hour)
			time.Sleep(time.Minute)
			must.NoError(g.t, g.Rejoin(g.t.Context(), 0))
			g.fail(failedRemap, 0)
			g.after(10*time.Minute, g.closed().none(), g.tickets().none())
		},
		"another part keeps the quarantine": func(g *gpuFleet) {
			g.fail(fleet.Failure("bmc", "FanFailed", "Fan 3", "Fan 4"), 0)
			g.within(time.Hour, g.tickets().are(0))
			g.silence(failedFan, time.Hour, 0)
			g.after(15*time.Minute, g.ticketsOnlyFor("FanFailed", "Fan 4").are(0), g.tainted().are(0))
		},
		"a later fault keeps the node closed": func(g *gpuFleet) {
			g.fail(failedRemap, 0)
			g.within(time.Hour, g.tickets().are(0))
			g.fail(failedFan, 0)
			g.silence(failedRemap, time.Hour, 0)
			g.after(15*time.Minute, g.cordons().are(0), g.ticketsOnlyFor("FanFailed", "Fan 3").are(0))
			g.silence(failedFan, time.Hour, 0)
			g.after(10*time.Second, g.closed().none())
		},
		"a node that was rebooted for the fault is verified": func(g *gpuFleet) {
			g.fail(lostGPU, 0)
			g.within(2*time.Hour, g.tickets().are(0), g.rebooted().are(0))
			g.silence(lostGPU, time.Hour, 0)
			g.after(10*time.Second, g.tainted().none(), g.cordons().are(0))
			g.within(15*time.Minute, g.closed().none())
		},
		"a repair that waits for a job ends": func(g *gpuFleet) {
			g.startJobs(0)
			g.fail(pendingRemap, 0)
			g.within(time.Hour, g.cordons().are(0))
			g.silence(pendingRemap, time.Hour, 0)
			g.after(10*time.Second, g.closed().none(), g.evicted().none())
		},
		"a requested quarantine stays": func(g *gpuFleet) {
			g.fail(failedFan, 0)
			g.request(g.Name(0), "[{quarantine: {}}]")
			g.within(time.Hour, g.tickets().are(0))
			g.silence(failedFan, time.Hour, 0)
			g.after(15*time.Minute, g.cordons().are(0), g.tainted().none())
		},
		"a rollout that a false alarm has failed continues": func(g *gpuFleet) {
			g.onNextBoot(g.all(), func(i int) error { return g.SetCheck(g.t.Context(), i, failedRemap) })
			g.rollOutDriver("1.0.0")
			g.after(time.Hour, g.closed().include(0))
			g.silence(failedRemap, 24*time.Hour)
			g.within(4*time.Hour, g.rolloutIsComplete(), g.closed().none())
		},
		"only a generated one is deleted after a week": func(g *gpuFleet) {
			old := g.silence(failedFan, -8*24*time.Hour)
			g.silence(failedFan, -6*24*time.Hour)
			must.NoError(g.t, g.Client.Create(g.t.Context(), &fettlev1alpha1.Silence{Name: "from-git", Spec: old.Spec}))
			g.after(time.Hour)
			var left fettlev1alpha1.SilenceList
			must.NoError(g.t, g.Client.List(g.t.Context(), &left))
			if len(left.Items) != 2 || left.Items[0].Name != "from-git" || left.Items[1].Name == old.Name {
				g.t.Errorf("these remain: %+v", left.Items)
			}
		},
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, name, scenario)
	}
}

func TestSilenceOfAPoolEndsTheStormForTheRealFault(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, fault := range []fettlev1alpha1.HostCheck{failedFan, withCodes(rebootXid, "Xid79")} {
		fleetSetup{gpuNodes: 12}.runAs(t, fault.Reason, func(g *gpuFleet) {
			const real = 11
			pool := g.all()[:8]
			for _, i := range pool {
				g.label(g.Name(i), "pool", "a100")
			}
			g.startJobs(pool...)
			g.fail(fault, pool...)
			g.after(time.Minute)
			g.fail(fault, real)
			g.after(5 * time.Minute)
			name := cmp.Or(append(fault.Codes[fault.Subjects[0]], fault.Reason)...)
			want := advice.Hints{}.Silence([]string{"-l", "pool=a100"}, name, fault.Subjects[0])
			if got := g.silenceAdvice(); !slices.Equal(got, []string{want}) {
				g.t.Errorf("got the advice %q, want %q", got, want)
			}
			s := g.silence(fettlev1alpha1.HostCheck{Reason: name, Subjects: fault.Subjects}, time.Hour, 0)
			s.Spec.NodeName = ""
			s.Spec.NodeSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"pool": "a100"}}
			must.NoError(g.t, g.Client.Update(g.t.Context(), s))
			g.after(5 * time.Second)
			if got := g.silenceAdvice(); len(got) > 0 {
				g.t.Errorf("the advice remains: %q", got)
			}
			g.after(time.Minute)
			for _, p := range g.status().Problems {
				if p.Reason == fettlev1alpha1.RepairPolicyStorm || p.Reason == fettlev1alpha1.RepairPolicySharedCause {
					g.t.Errorf("the status still has %+v", p)
				}
			}
			g.within(30*time.Minute, g.closed().are(real), g.tickets().are(real))
			for _, m := range g.objects().Maintenances {
				if m.Spec.NodeName == g.Name(real) && maintenance.HasSharedCause(&m) {
					g.t.Errorf("%s is still marked as part of an incident", m.Name)
				}
			}
		})
	}
}

func TestQuarantineNamesNoIncidentOnceTheOtherNodesAreSilenced(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		namesIncident := func() bool {
			repairs, err := g.maintenancesOf(g.t.Context(), g.Name(2))
			must.NoError(g.t, err)
			return strings.Contains(repairs[0].Status.Message, "other nodes share the fault")
		}
		for i := range 3 {
			g.fail(fatalXid, i)
			g.after(time.Minute)
		}
		if !namesIncident() {
			g.t.Fatal("the third quarantine does not name its incident")
		}
		g.silence(fatalXid, time.Hour, 0)
		g.silence(fatalXid, time.Hour, 1)
		g.after(time.Minute, g.closed().are(2))
		if namesIncident() {
			g.t.Error("the quarantine still promises that the node returns when the incident ends")
		}
	})
}

func (g *gpuFleet) objects() *plugin.Objects {
	o, err := g.loader.Load(g.t.Context(), status.Parts)
	must.NoError(g.t, err)
	return o
}

func (g *gpuFleet) status() status.Status { return status.Of(g.objects(), advice.Hints{}) }

// silenceAdvice returns the distinct commands with which status offers to silence a fault.
func (g *gpuFleet) silenceAdvice() (commands []string) {
	for _, p := range g.status().Problems {
		commands = append(commands, p.SilenceCommands...)
	}
	return slices.Compact(commands)
}

func withCodes(c fettlev1alpha1.HostCheck, codes ...string) fettlev1alpha1.HostCheck {
	c.Codes = map[string]fettlev1alpha1.FaultCodes{c.Subjects[0]: codes}
	return c
}

func TestNarrowSilences(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	named := func(reason, part string) fettlev1alpha1.HostCheck {
		return fettlev1alpha1.HostCheck{Reason: reason, Subjects: []string{part}}
	}
	for name, scenario := range map[string]func(*gpuFleet){
		"a quarantine ends with the silence of its last code": func(g *gpuFleet) {
			g.fail(withCodes(fatalXid, "Xid54", "Xid99"), 0)
			g.within(time.Hour, g.tickets().are(0), g.cordons().are(0))
			g.silence(named("Xid54", "11:00.0"), time.Hour, 0)
			g.after(10*time.Minute, g.tickets().are(0), g.cordons().are(0), g.tainted().are(0))
			g.silence(named("Xid99", "11:00.0"), time.Hour, 0)
			g.after(10*time.Second, g.closed().none())
		},
		"a broken replacement counts": func(g *gpuFleet) {
			g.fail(failedRemap, 0)
			g.within(time.Hour, g.tickets().are(0), g.cordons().are(0))
			var host fettlev1alpha1.Host
			must.NoError(g.t, g.Client.Get(g.t.Context(), client.ObjectKey{Name: g.Name(0)}, &host))
			g.silence(named(failedRemap.Reason, host.Status.Faults[0].Serial), 24*time.Hour, 0)
			g.after(10*time.Second, g.closed().none())
			must.NoError(g.t, g.ChangeHardware(g.t.Context(), 0, func(h *fettlev1alpha1.HostHardware) {
				for _, gpu := range fettlev1alpha1.DevicesIn(h.GPUs) {
					gpu.Serial += "-new"
				}
			}))
			g.after(time.Minute, g.closed().are(0))
			g.within(time.Hour, g.tickets().are(0), g.cordons().are(0))
		},
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, name, scenario)
	}
}

func TestNewPartReturnsANodeWhoseOtherPartIsSilenced(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.begin(fleet.Failure("gpu-xid", "XidFatal", fleet.GPUAddress(1), fleet.GPUAddress(0)))
		quarantine := s.quarantine(needsPart)
		must.NoError(s.t, s.Client.Create(s.t.Context(), &fettlev1alpha1.Silence{Name: "gpu", Spec: fettlev1alpha1.SilenceSpec{
			NodeName: s.node, SilencedFault: fettlev1alpha1.SilencedFault{Reason: "XidFatal", Part: fleet.GPUAddress(0), Expires: metav1.NewTime(time.Now().Add(24 * time.Hour))},
		}}))
		s.rebootByHand()
		s.after(5*time.Minute, s.hasCordon(s.node))
		s.replaceGPU(1)
		s.returns(quarantine, fettlev1alpha1.ReleasedPartReplaced)
	})
}
