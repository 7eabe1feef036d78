package maintain

import (
	"io"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

const (
	failedOnce = `status: {failedReleases: 1}`
	stopping   = `spec: {cancelled: true}`
)

func TestOnlyAFlagSkipsTheVerification(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := fettlev1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	type texts = []string
	for name, test := range map[string]struct {
		verb changeVerb
		// meanwhile changes the Maintenance after the command has read it.
		read, meanwhile texts
	}{
		"release of a quarantine":           {release, texts{aReboot, quarantined}, nil},
		"release after a failed one":        {release, texts{aReboot, quarantined, released, failedOnce}, nil},
		"release while one fails":           {release, texts{aReboot, quarantined, released}, texts{failedOnce}},
		"release of a cancelled quarantine": {release, texts{aReboot, quarantined, stopping}, nil},
		"release of a cancelled hold":       {release, texts{aHold, active, stopping}, nil},
		"release during a cancellation":     {release, texts{aHold, active}, texts{stopping}},
		"cancel of a released hold":         {cancel, texts{aHold, active, released}, nil},
		"cancel during a release":           {cancel, texts{aHold, active}, texts{released}},
	} {
		for _, force := range []bool{false, true} {
			stored := parse("m", append(test.read, test.meanwhile...)...)
			stored.ResourceVersion = "2"
			read := parse("m", test.read...)
			read.ResourceVersion = "1"
			c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(stored).Build()
			ch := &change{changeVerb: test.verb, force: force}
			s := session.New(session.DefaultProgram, strings.NewReader(""), io.Discard, io.Discard)
			if err := ch.apply(t.Context(), newTracker(s, c, returned, &ch.options), read); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if err := c.Get(t.Context(), client.ObjectKeyFromObject(stored), stored); err != nil {
				t.Fatal(err)
			}
			if fleet.IsForced(stored) != force || !force && maintenance.ReleasePending(stored) != stored.Quarantines() {
				t.Errorf("%s, force %t: got %+v", name, force, stored.Spec)
			}
		}
	}
}

func TestOnlyTheLastQuarantineReturnsTheNode(t *testing.T) {
	const passed = `status: {releaseTime: "2026-01-01T01:00:00Z", message: returned to service}`
	for second, want := range map[string]bool{released: false, failedOnce: false, passed: true} {
		history := []*fettlev1alpha1.Maintenance{parse("fan", quarantined, passed), parse("gpu", quarantined, second)}
		var out strings.Builder
		s := session.New(session.DefaultProgram, strings.NewReader(""), &out, &out)
		newTracker(s, nil, returned, &options{}).printProgress(&entry{Maintenance: history[0]}, history)
		if got := out.String(); strings.Contains(got, "returned to service") != want || strings.Contains(got, "Maintenance gpu") == want {
			t.Errorf("%s: got %s", second, got)
		}
	}
}
