package scenarios

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster"
)

// errorLog collects the entries of level ERROR.
type errorLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *errorLog) Write(entry []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(entry)
}

func (l *errorLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (l *errorLog) elected(standby bool) func(*controller.Options) {
	return func(o *controller.Options) {
		o.LeaderElect = true
		o.Standby = standby
		o.Log = logr.FromSlogHandler(slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelError}))
	}
}

func (f *fixture) awaitLeader(t *testing.T, standby bool) {
	t.Helper()
	f.waiter().Observed(t, "the right replica leads", func() (bool, string) {
		lease := &coordinationv1.Lease{}
		must.NoError(t, client.IgnoreNotFound(f.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: controller.LeaderLease}, lease)))
		holder := ptr.Deref(lease.Spec.HolderIdentity, "")
		return holder != "" && strings.HasPrefix(holder, controller.StandbyPrefix) == standby, holder
	})
}

func (f *fixture) createRecordsPolicy(t *testing.T) {
	t.Helper()
	meta := metav1.ObjectMeta{Name: "noderecords.fettle.dev"}
	binding := &admissionregistrationv1.ValidatingAdmissionPolicyBinding{ObjectMeta: meta}
	binding.Spec.PolicyName = meta.Name
	binding.Spec.ValidationActions = []admissionregistrationv1.ValidationAction{admissionregistrationv1.Deny}
	f.create(t, &admissionregistrationv1.ValidatingAdmissionPolicy{ObjectMeta: meta}, binding)
}

func (f *fixture) createExampleRule(t *testing.T, name string, changes ...func(*readinessv1alpha1.NodeReadinessRule)) {
	t.Helper()
	manifest, err := os.ReadFile(repoRoot + "deploy/examples/" + name + ".yaml")
	must.NoError(t, err)
	rule := &readinessv1alpha1.NodeReadinessRule{}
	must.NoError(t, yaml.UnmarshalStrict(manifest, rule))
	rule.Spec.DryRun = true // as in the chart
	for _, change := range changes {
		change(rule)
	}
	f.create(t, rule)
}

func enforce(rule *readinessv1alpha1.NodeReadinessRule) { rule.Spec.DryRun = false }

// withoutGPUs returns the conditions of a healthy node without GPUs.
func withoutGPUs() (conditions []fleet.Condition) {
	for _, kind := range []string{fettlev1alpha1.ConditionAgentReady, fettlev1alpha1.ConditionNetworkReady, fettlev1alpha1.ConditionStorageReady} {
		conditions = append(conditions, fleet.Condition{Type: kind, Status: corev1.ConditionTrue, Reason: "Passed"})
	}
	return conditions
}

func TestOrdinaryLifeOfTheControllerIsQuiet(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		log := &errorLog{}
		start := func(standby bool) *simcluster.Controller { return f.startController(t, log.elected(standby)) }

		standby := start(true)
		time.Sleep(3 * time.Second) // Helm creates the Deployments first, and agents start last
		f.createPolicy(t)
		f.createRecordsPolicy(t)
		for _, name := range []string{"gpu-hardware", "hardware-service", "network-ready", "storage-bootstrap"} {
			f.createExampleRule(t, name)
		}
		time.Sleep(10 * time.Second)
		const nodes = 3
		unchecked := withoutGPUs()
		for i := range unchecked {
			unchecked[i].Status = corev1.ConditionUnknown
		}
		agents := f.sim.StartFleet(fleet.Options{Nodes: nodes, Conditions: unchecked})
		time.Sleep(10 * time.Second) // no node meets the rules before its first checks
		for i := range nodes {
			for _, c := range withoutGPUs() {
				must.NoError(t, agents.SetCondition(t.Context(), i, c))
			}
		}
		f.awaitLeader(t, true)

		replicas := []*simcluster.Controller{start(false), start(false)}
		f.awaitLeader(t, false)
		f.settle()
		for i, old := range replicas { // a rolling upgrade
			replicas[i] = start(false)
			time.Sleep(5 * time.Second)
			old.Stop()
		}
		f.settle()
		for _, replica := range replicas {
			replica.Stop()
		}
		f.awaitLeader(t, true)
		f.settle()
		standby.Stop()

		if text := log.String(); text != "" {
			t.Errorf("errors were logged:\n%s", text)
		}
		var events eventsv1.EventList
		must.NoError(t, f.List(t.Context(), &events))
		for _, e := range events.Items {
			if e.Type == corev1.EventTypeWarning {
				t.Errorf("warning %s about %s: %s", e.Reason, e.Regarding.Name, e.Note)
			}
		}
	})
}

func TestLosingTheRaceForTheLeaderLeaseIsQuiet(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		f.createRecordsPolicy(t)
		log := &errorLog{}
		slowReads := f.observedConfig(func(r *http.Request, _ *http.Response) {
			if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, "/leases/"+controller.LeaderLease) {
				time.Sleep(time.Second) // both replicas read that there is no Lease
			}
		})
		simcluster.StartController(t, slowReads, log.elected(false))
		simcluster.StartController(t, slowReads, log.elected(false))
		f.awaitLeader(t, false)
		f.settle()
		if text := log.String(); text != "" {
			t.Errorf("errors were logged:\n%s", text)
		}
	})
}

func TestLossOfTheLeaderLeaseIsAnError(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		f.createRecordsPolicy(t)
		log := &errorLog{}
		o := controller.DefaultOptions()
		o.HealthProbeBindAddress = "0"
		o.Metrics = prometheus.NewRegistry()
		log.elected(false)(&o)
		time.AfterFunc(time.Minute, func() { f.sim.SetDown(true) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := controller.Run(ctx, f.config, o); err == nil || !strings.Contains(err.Error(), "lost the leader Lease") {
			t.Errorf("Run returned %v", err)
		}
		if !strings.Contains(log.String(), controller.LeaderLease) {
			t.Errorf("no error names the Lease:\n%s", log)
		}
	})
}

func TestMissingRecordsPolicyIsAnError(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		log := &errorLog{}
		f.startController(t, log.elected(false))
		f.waiter().Observed(t, "the error", func() (bool, string) { return strings.Contains(log.String(), "not protected"), log.String() })
	})
}

func TestRuleWarnsAboutAConditionThatItCannotGet(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*readinessv1alpha1.NodeReadinessRule){
		"a typo": func(r *readinessv1alpha1.NodeReadinessRule) {
			r.Spec.Conditions[0].Type = "fettle.dev/GPUHardwareHelthy"
		},
		"no defaultStatus": func(r *readinessv1alpha1.NodeReadinessRule) { r.Spec.Conditions[0].DefaultStatus = "" },
	} {
		t.Run(name, func(t *testing.T) {
			simulateAllTimers(t, func(t *testing.T, f *fixture) {
				f.startController(t)
				f.createExampleRule(t, "gpu-hardware", change)
				f.settle()
				f.sim.StartFleet(fleet.Options{Nodes: 3, Conditions: withoutGPUs()})
				f.waitForEvent(t, "gpu-hardware", "ConditionTypeUnseen", "EvaluateRule", "fettle.dev/GPUHardwareHe")
			})
		})
	}
}
