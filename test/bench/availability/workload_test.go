package availability

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster"
)

// timeLimit ends a run that does not finish.
const timeLimit = 3 * 24 * time.Hour

var jobLabels = map[string]string{"job": "training"}

// workload is a fleet of which three quarters run a protected job.
type workload struct {
	seed       uint64
	nodes      int
	longestJob time.Duration
	// arrivals replaces each job that ends with one on a random free node. It ignores MaintenancePlanned.
	arrivals bool
}

func (w workload) jobLength(random *rand.Rand) time.Duration {
	return (shortestJob + time.Duration(random.Int64N(int64(w.longestJob-shortestJob)))).Truncate(time.Second)
}

// firstJobs returns the time that each node's job has left, or zero.
func (w workload) firstJobs(random *rand.Rand) []time.Duration {
	left := make([]time.Duration, w.nodes)
	for _, node := range random.Perm(w.nodes)[:w.nodes*3/4] {
		left[node] = w.jobLength(random)
	}
	return left
}

// cluster is one run of a workload.
type cluster struct {
	*simcluster.Cluster
	t     *testing.T
	nodes *fleet.Fleet
	// cordoned has the names of the cordoned nodes as keys.
	cordoned sync.Map
}

// run starts the work, and returns when each node was back in service after its reboot.
func (w workload) run(t *testing.T, start func(*cluster)) (done []time.Duration) {
	simcluster.Run(t, w.seed, func(t *testing.T, sim *simcluster.Cluster) {
		c := startCluster(t, sim, w.nodes)
		random := rand.New(rand.NewPCG(w.seed, 0))
		jobEnds := w.firstJobs(random)
		for node, end := range jobEnds {
			if end > 0 {
				must.NoError(t, c.Create(t.Context(), c.job(node)))
			}
		}
		start(c)
		done = make([]time.Duration, w.nodes)
		queued := 0
		for now := time.Second; slices.Contains(done, 0); now += time.Second {
			if now > timeLimit {
				t.Fatalf("seed %d: the work did not finish: %v", w.seed, done)
			}
			time.Sleep(time.Second)
			var free []int
			for node := range w.nodes {
				_, cordoned := c.cordoned.Load(c.nodes.Name(node))
				if done[node] == 0 && !cordoned && c.nodes.Boots(node) > 0 {
					done[node] = now
				}
				if jobEnds[node] == now {
					c.endJob(node)
					queued++
				}
				if jobEnds[node] <= now && !cordoned {
					free = append(free, node)
				}
			}
			if w.arrivals && queued > 0 && len(free) > 0 {
				node := free[random.IntN(len(free))]
				jobEnds[node] = now + w.jobLength(random)
				must.NoError(t, c.Create(t.Context(), c.job(node)))
				queued--
			}
		}
		for node, end := range jobEnds {
			if end > slices.Max(done) {
				c.endJob(node)
			}
		}
	})
	return done
}

func startCluster(t *testing.T, sim *simcluster.Cluster, nodes int) *cluster {
	c := &cluster{Cluster: sim, t: t}
	must.NoError(t, c.Create(t.Context(), &fettlev1alpha1.FleetPolicy{
		Name: fettlev1alpha1.FleetPolicyName,
		Spec: fettlev1alpha1.FleetPolicySpec{
			Disruption:            &fettlev1alpha1.DisruptionPolicy{MaxUnavailable: intstr.FromString(fmt.Sprint(budgetPercent, "%"))},
			PodNonInterruptLabels: &metav1.LabelSelector{MatchLabels: jobLabels},
		},
	}))
	c.StartController()
	// Renewing the Leases at the default interval would take most of the CPU time.
	c.nodes = c.StartFleet(fleet.Options{Nodes: nodes, LeaseInterval: 10 * time.Minute, Work: &fleet.Work{Takes: func(_ int, task stages.Task) time.Duration {
		if task.Stage == stages.Interrupt {
			return rebootTime
		}
		return 0
	}}})
	changes, err := c.Watch(t.Context(), &corev1.NodeList{})
	must.NoError(t, err)
	go func() {
		for change := range changes.ResultChan() {
			switch node, ok := change.Object.(*corev1.Node); {
			case ok && node.Spec.Unschedulable:
				c.cordoned.Store(node.Name, true)
			case ok:
				c.cordoned.Delete(node.Name)
			}
		}
	}()
	time.Sleep(time.Minute + 123*time.Millisecond) // the jobs change between the controller's timers
	return c
}

func (c *cluster) job(node int) *corev1.Pod {
	return &corev1.Pod{
		Namespace: metav1.NamespaceDefault, Name: c.nodes.Name(node), Labels: jobLabels,
		Spec: corev1.PodSpec{NodeName: c.nodes.Name(node), TerminationGracePeriodSeconds: new(int64(0))},
	}
}

func (c *cluster) endJob(node int) {
	if err := c.Delete(c.t.Context(), c.job(node)); err != nil {
		c.t.Errorf("the protected pod on %s was evicted: %v", c.nodes.Name(node), err)
	}
}

func rollOut(c *cluster) {
	nw := &nodewrightv1alpha1.NodeWright{Name: "kernel"}
	nw.Spec.InterruptionBudget = &nodewrightv1alpha1.InterruptionBudget{Percent: new(int32(budgetPercent))}
	nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{
		"kernel": {Version: "1.0.0", Image: "example.com/kernel", Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot}},
	}
	must.NoError(c.t, c.Create(c.t.Context(), nw))
}

// rebootWhenIdle creates what kubectl fettle reboot --when-idle creates.
func rebootWhenIdle(c *cluster) {
	for node := range c.nodes.Size() {
		must.NoError(c.t, c.Create(c.t.Context(), &fettlev1alpha1.Maintenance{
			GenerateName: c.nodes.Name(node) + "-",
			Spec: fettlev1alpha1.MaintenanceSpec{
				NodeName: c.nodes.Name(node), Reason: "kernel", WhenIdle: true, Steps: []fettlev1alpha1.MaintenanceStep{{Reboot: &fettlev1alpha1.EmptyStep{}}},
			},
		}))
	}
}
