package maintain

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// Parts of a Maintenance, which parse merges.
const (
	aReboot       = `spec: {steps: [{reboot: {}}]}`
	aHold         = `{spec: {steps: [{hold: {}}]}, status: {attempts: [{action: hold}]}}`
	aRepair       = `spec: {repair: {policy: p}}`
	active        = `{metadata: {finalizers: [fettle.dev/maintenance]}, status: {phase: Working, startTime: "2026-01-01T00:00:00Z", admission: {}}}`
	acted         = `status: {attempts: [{actionTime: "2026-01-01T00:00:00Z"}]}`
	finished      = `status: {phase: Succeeded, endTime: "2026-01-01T00:00:00Z"}`
	quarantined   = `status: {phase: Quarantined, endTime: "2026-01-01T00:00:00Z"}`
	cancelled     = `status: {phase: Cancelled, endTime: "2026-01-01T00:00:00Z"}`
	released      = `spec: {released: true}`
	awaitsRelease = `status: {phase: Waiting, waitingFor: {reason: NodeOnHold}}`
)

var parse = fleettest.Maintenance

func TestCommandsPickTheirMaintenances(t *testing.T) {
	all := []*fettlev1alpha1.Maintenance{
		parse("done", aReboot, aRepair, finished), parse("quarantine", aReboot, aRepair, quarantined), parse("reboot", aReboot),
		parse("repair", aReboot, aRepair), parse("next-hold", aHold), parse("hold", aHold, active),
	}
	for _, test := range []struct {
		verb    changeVerb
		history []*fettlev1alpha1.Maintenance
		want    string
	}{
		{release, all, "quarantine hold"},
		{release, all[:5], "quarantine next-hold"},
		{release, []*fettlev1alpha1.Maintenance{all[1], parse("visit", aHold, `spec: {notBefore: "2100-01-01T00:00:00Z"}`)}, "quarantine"},
		{cancel, all, "reboot repair next-hold hold"},
		{approve, all, "repair"},
		{approve, []*fettlev1alpha1.Maintenance{parse("automatic", aReboot, aRepair, active)}, ""},
	} {
		var got []string
		for _, m := range test.verb.pick(test.history) {
			got = append(got, m.Name)
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%s: got %q, want %q", test.verb.verb, got, test.want)
		}
	}
}

func TestRepeats(t *testing.T) {
	for name, test := range map[string]struct {
		kind    string
		earlier *fettlev1alpha1.Maintenance
		want    bool
	}{
		"a waiting reboot":         {aReboot, parse("m", aReboot), true},
		"a reboot that drains":     {aReboot, parse("m", aReboot, active), true},
		"a reboot that has begun":  {aReboot, parse("m", aReboot, active, acted), false},
		"a finished reboot":        {aReboot, parse("m", aReboot, finished), false},
		"a repair":                 {aReboot, parse("m", aReboot, aRepair), false},
		"a hold for a reboot":      {aReboot, parse("m", aHold), false},
		"a hold that is active":    {aHold, parse("m", aHold, active, acted), true},
		"a released hold":          {aHold, parse("m", aHold, active, released), false},
		"a hold for another cause": {aHold, parse("m", aHold, `spec: {reason: other}`), false},
	} {
		if got := repeats(parse("", test.kind), test.earlier); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestOnlyOneNameMakesARequestForOneNode(t *testing.T) {
	for name, test := range map[string]struct {
		patterns, selected []string
		want               bool
	}{
		"one name":                 {[]string{"a1"}, []string{"a1"}, true},
		"two names":                {[]string{"a1", "a2"}, []string{"a1", "a2"}, false},
		"a pattern with one match": {[]string{"a.*"}, []string{"a1"}, false},
		"a selector":               {nil, []string{"a1"}, false},
	} {
		if got := (&options{patterns: test.patterns}).namesOneNode(test.selected); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestGeneratedNamesAreValid(t *testing.T) {
	for _, node := range []string{"a", strings.Repeat("a", 49) + ".example.com", strings.Repeat("a.", 126) + "a"} {
		name := (&request{requestVerb: reboot}).newMaintenance(node).GenerateName + "x7k2p"
		if len(name) > 63 || len(validation.IsDNS1123Subdomain(name)) > 0 {
			t.Errorf("%s: got %s", node, name)
		}
	}
}

func TestExitCodeOfAWait(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := fettlev1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		goal   goal
		wait   bool
		stored *fettlev1alpha1.Maintenance
		code   int
		want   string
	}{
		"no controller":               {succeeded, false, parse("m"), 3, "has not processed"},
		"answered":                    {succeeded, false, parse("m", active), 0, "kubectl fettle why a"},
		"rebooted":                    {succeeded, true, parse("m", finished), 0, "a: Succeeded"},
		"rebooted but still cordoned": {succeeded, true, parse("m", active, finished), 3, "continues"},
		"reboot failed":               {succeeded, true, parse("m", active, quarantined), 2, "kubectl fettle ticket a"},
		"reboot cancelled":            {succeeded, true, parse("m", cancelled), 2, "Cancelled"},
		"reboot after a release":      {succeeded, true, parse("m", awaitsRelease), 2, "waits until node a is released"},
		"its cancellation":            {returned, true, parse("m", awaitsRelease, stopping), 3, ""},
		"the answer is outdated":      {succeeded, false, parse("m", `{metadata: {generation: 2}, status: {phase: Waiting, observedGeneration: 1}}`), 3, "has not processed"},
		"reboot deleted":              {succeeded, true, parse("m", `metadata: {uid: other}`), 2, "deleted"},
		"hold drains":                 {onHold, true, parse("m", active), 3, "kubectl fettle why a"},
		"on hold":                     {onHold, true, parse("m", active, `status: {phase: OnHold}`), 0, "kubectl fettle release a"},
		"on hold with new pods":       {onHold, true, parse("m", active, `status: {phase: OnHold, conditions: [{type: SafeToSwitchOff, reason: PodsRemain}]}`), 3, "continues"},
		"hold released by another":    {onHold, true, parse("m", active, released, `status: {phase: OnHold}`), 2, ""},
		"release not processed":       {returned, true, parse("m", active, quarantined, released), 3, ""},
		"release failed":              {returned, true, parse("m", active, quarantined, released, failedOnce, `status: {message: GPULost}`), 2, "stays in quarantine: GPULost"},
		"release repeated":            {returned, true, parse("m", active, quarantined, failedOnce, `spec: {releaseRequests: 2}`), 3, "(verifying)"},
		"forced":                      {returned, true, parse("m", active, quarantined, released, stopping), 3, "a: Quarantined\n"},
		"forced after a failure":      {returned, true, parse("m", active, quarantined, released, failedOnce, stopping), 3, ""},
		"node deleted meanwhile":      {returned, true, parse("m", quarantined, released, `status: {releaseTime: "2026-01-01T00:00:00Z", releaseReason: NodeDeleted}`), 2, "node deleted"},
		"cancel ends in quarantine":   {returned, true, parse("m", active, quarantined), 2, ""},
		"cancelled":                   {returned, true, parse("m", cancelled), 0, ""},
		"cancelled and deleted":       {returned, true, parse("m", `metadata: {uid: other}`), 0, ""},
	} {
		c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(test.stored).WithIndex(test.stored, "spec.nodeName", func(o client.Object) []string {
			return []string{o.(*fettlev1alpha1.Maintenance).Spec.NodeName}
		}).Build()
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			s := session.New(session.DefaultProgram, strings.NewReader(""), &out, &out)
			tracker := newTracker(s, c, test.goal, &options{wait: test.wait, timeout: 5 * time.Second})
			tracker.add(parse("m"), "created")
			err := tracker.await(t.Context(), "", answered)
			if code := s.Finish(t.Context(), "", err); code != test.code || !strings.Contains(out.String(), test.want) {
				t.Errorf("%s: exit code %d, output:\n%s", name, code, &out)
			}
		})
	}
}
