package network

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/probes/baselines"
)

func TestOnlyABondMemberThatHasWorkedNeedsAVisit(t *testing.T) {
	up := func(name string) link { return wired(10+int(name[3]), name, memberOf(2)) }
	down := func(name string) link { return wired(10+int(name[3]), name, memberOf(2), noCarrier, memberIsDown) }
	for name, c := range map[string]struct {
		// boots has the other links of each boot.
		boots [][]link
		want  string
	}{
		"it never had a cable":         {[][]link{{up("eth0"), down("eth1")}, {up("eth0"), down("eth1")}}, "BondDegraded eth1 (information)"},
		"it has worked":                {[][]link{{up("eth0"), up("eth1")}, {up("eth0"), down("eth1")}, {up("eth0"), down("eth1")}}, "BondDegraded eth1"},
		"beside one without a cable":   {[][]link{{up("eth0"), down("eth1"), up("eth2")}, {up("eth0"), down("eth1"), down("eth2")}}, "BondDegraded eth2"},
		"its card is gone":             {[][]link{{up("eth0"), up("eth1")}, {up("eth0")}, {up("eth0")}}, "BondDegraded eth1"},
		"its new card has a new name":  {[][]link{{up("eth0"), up("eth1")}, {up("eth0")}, {up("eth0"), up("eth5")}}, "OK "},
		"it was taken out of the bond": {[][]link{{up("eth0"), up("eth1")}, {up("eth0"), wired(3, "eth1", noCarrier)}, {up("eth0")}}, "OK "},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "baselines.json")
			var got string
			for i, others := range c.boots {
				store := baselines.Open(file, strings.Repeat("b", i+1), slog.New(slog.DiscardHandler))
				links := append([]link{lo(), wired(2, "bond0", withKind("bond"))}, others...)
				members := loadMembers(store).update(links, func(name string) bool { return name == "bond0" })
				store.Save(membersBaseline, members)
				store.Close()
				r := InterfacesOptions{}.evaluate(links, []string{"bond0"}, members)
				if got = r.Reason + " " + strings.Join(r.Subjects.List(), ","); r.NoVisit {
					got += " (information)"
				}
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
