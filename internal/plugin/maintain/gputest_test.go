package maintain

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/test/must"
)

const aTest = `spec: {steps: [{testGPUs: {}}]}`

func capture() (*session.Session, *strings.Builder) {
	out := &strings.Builder{}
	return session.New(session.DefaultProgram, strings.NewReader(""), out, out), out
}

func TestWaitForAGPUTestSucceedsOnlyIfItPasses(t *testing.T) {
	for name, test := range map[string]struct {
		m    *fettlev1alpha1.Maintenance
		want outcome
	}{
		"running":    {parse("m", aTest, active), pending},
		"passed":     {parse("m", aTest, finished), reached},
		"failed":     {parse("m", aTest, quarantined), missed},
		"not tested": {parse("m", aTest, cancelled, `status: {reason: NotTested}`), missed},
	} {
		if got := gpuTest.goal.check(test.m); got != test.want {
			t.Errorf("%s: got the outcome %d, want %d", name, got, test.want)
		}
	}
}

func TestRepeatedGPUTestMustHaveTheSameDuration(t *testing.T) {
	for name, test := range map[string]struct {
		earlier  *fettlev1alpha1.Maintenance
		duration time.Duration
		rejected bool
	}{
		"the default":      {parse("m", aTest), time.Minute, false},
		"another duration": {parse("m", aTest), time.Hour, true},
		"it has begun":     {parse("m", aTest, active, acted), time.Hour, false},
		"another reason":   {parse("m", aTest, `spec: {reason: other}`), time.Hour, false},
	} {
		s, _ := capture()
		r := &request{requestVerb: gpuTest, reason: "r", duration: test.duration}
		orders, err := r.orders(map[string][]*fettlev1alpha1.Maintenance{"a": {test.earlier}}, []string{"a"}, time.Now())
		must.NoError(t, err)
		err = r.checkDuration(s, orders)
		if (err != nil) != test.rejected || err != nil && !strings.Contains(err.Error(), "cancel maintenance/m") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestShortPassDoesNotReplaceALongGPUTest(t *testing.T) {
	for duration, want := range map[time.Duration]string{time.Minute: "b", time.Hour: "a b"} {
		s, _ := capture()
		r := &request{requestVerb: gpuTest, reason: "r", duration: duration, bulk: true}
		if got := r.skipDone(s, []fettlev1alpha1.Maintenance{*parse("m", aTest, finished)}, []string{"a", "b"}); strings.Join(got, " ") != want {
			t.Errorf("%s: got the nodes %q", duration, got)
		}
	}
}

func TestUntestableNodesAreNamedByCause(t *testing.T) {
	scheme := runtime.NewScheme()
	must.NoError(t, fettlev1alpha1.AddToScheme(scheme))
	builder := fake.NewClientBuilder().WithScheme(scheme)
	for name, test := range map[string]*fettlev1alpha1.HostGPUTest{"able": {}, "cpu": nil, "mig1": {Unavailable: "MIG\nis on"}, "mig2": {Unavailable: "MIG\nis on"}} {
		builder.WithObjects(&fettlev1alpha1.Host{Name: name, Status: fettlev1alpha1.HostStatus{Agent: &fettlev1alpha1.HostAgent{}, GPUTest: test}})
	}
	s, out := capture()
	if got := warnOfUntestable(t.Context(), s, builder.Build(), []string{"able", "bare", "cpu", "mig1", "mig2"}); strings.Join(got, " ") != "able" {
		t.Errorf("got the nodes %q", got)
	}
	fleettest.InOrder(t, out.String(), "mig1, mig2", "MIG is on", "node cpu", "no NVIDIA GPU", "node bare", "no agent", "!node able")
}

func TestResultsOfGPUTests(t *testing.T) {
	ended := func(node, result string) *entry {
		return &entry{outcome: reached, Maintenance: parse("m", aTest, `spec: {nodeName: `+node+`}`,
			`status: {gpuTest: {result: `+result+`, gpus: [{address: gpu-of-`+node+`, result: `+result+`, message: "x\e[2J\nforged"}]}}`)}
	}
	several := []*entry{
		ended("a", "Passed"), ended("b", "Failed"), ended("c", "NotTested"),
		{outcome: missed, Maintenance: parse("m", `spec: {nodeName: expired}`)}, {Maintenance: parse("m", `spec: {nodeName: running}`)},
		{Maintenance: parse("m", awaitsRelease, `spec: {nodeName: held}`)},
	}
	for name, test := range map[string]struct {
		entries []*entry
		output  session.Format
		want    []string
	}{
		"one node": {several[:1], session.Table, []string{"Node a:", "gpu-of-a", " forged", "!1 node", "!\x1b"}},
		"several nodes": {several, session.Table,
			[]string{"Node b:", "gpu-of-b", "Passed: 1 node (a)", "NotTested: 3 nodes (c, expired, held)", "Failed: 1 node (b)", "!gpu-of-a", "!running"}},
		"wide": {several, session.Wide, []string{"gpu-of-a", "gpu-of-b", "gpu-of-c"}},
	} {
		t.Run(name, func(t *testing.T) {
			s, out := capture()
			s.Output = test.output
			(&tracker{s: s, entries: test.entries}).printGPUTests()
			fleettest.InOrder(t, out.String(), test.want...)
		})
	}
}
