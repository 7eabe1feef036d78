package maintain

import (
	"cmp"
	"io"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/moment"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

func TestDateFlags(t *testing.T) {
	for flags, want := range map[string]string{
		"--expires 3d":                                  "",
		"--not-before 3d --evict-after none":            "",
		"--not-before 2d --evict-after 2d --expires 3d": "",
		"--drain-timeout 1d --wait --timeout 2d":        "",
		"--not-before 3d --expires 2d":                  "can never start",
		"--not-before 3d --evict-after 2d":              "must not be earlier than --not-before",
		"--evict-after 2020-01-01T00:00:00Z":            "is not in the future",
	} {
		cmd := hold.command(session.New(session.DefaultProgram, strings.NewReader(""), io.Discard, io.Discard))
		err := cmd.ParseFlags(strings.Fields(flags))
		at := func(name string) *metav1.Time { return cmd.Flag(name).Value.(*date).at }
		err = cmp.Or(err, validateDates(&fettlev1alpha1.MaintenanceSpec{NotBefore: at(notBeforeFlag), EvictAfter: at(evictAfterFlag), Expires: at(expiresFlag)}))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", flags, err)
		}
	}
}

func TestOnlyAWeekdayOrADurationMoves(t *testing.T) {
	for text, want := range map[string]bool{"3d": true, "Fri 12:00": true, "2037-01-14": false, "Wed 2037-01-14 12:00": false, "14 Jan 2037 06:00:00 GMT": false} {
		var d date
		if err := d.Set(text); err != nil || d.moves != want {
			t.Errorf("%s: got %t and the error %v", text, d.moves, err)
		}
	}
}

func TestRequestForSeveralNodesLeavesOutThoseThatAreDone(t *testing.T) {
	history := []fettlev1alpha1.Maintenance{*parse("a", aReboot, finished), *parse("b", aReboot, cancelled, `spec: {nodeName: b}`)}
	when := moment.Format(history[0].Status.EndTime.Local())
	for name, test := range map[string]struct {
		request       request
		want, warning string
	}{
		"the same reason": {request{requestVerb: reboot, bulk: true, reason: "r"}, "b c", "a: skipped, because a reboot with the same --reason already succeeded on " + when},
		"a new reason":    {request{requestVerb: reboot, bulk: true, reason: "new"}, "a b c", ""},
		"another step":    {request{requestVerb: hold, bulk: true, reason: "r"}, "a b c", ""},
		"one named node":  {request{requestVerb: reboot, reason: "r"}, "a b c", "requests another reboot"},
	} {
		var out strings.Builder
		got := test.request.skipDone(session.New(session.DefaultProgram, strings.NewReader(""), &out, &out), history, []string{"a", "b", "c"})
		if strings.Join(got, " ") != test.want || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), test.warning) {
			t.Errorf("%s: got the nodes %q, and the output %q", name, got, &out)
		}
	}
	if !repeats(parse("", aReboot, `spec: {bulk: true}`), parse("m", aReboot, active, acted)) {
		t.Error("a node that is rebooting gets a second request")
	}
}
