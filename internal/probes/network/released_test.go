package network

import (
	"log/slog"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/stored"
)

func TestLostCardOfAReleaseStaysKnown(t *testing.T) {
	file := stored.AgentState(t, "c6275df4") + "/baselines.json"
	stored.DecodeState(t, file, &savedCards{}, "seen", cardsBaseline)
	host, err := hostfs.Open(t.TempDir())
	must.NoError(t, err)
	defer host.Close()
	store := baselines.Open(file, stored.BootID, slog.New(slog.DiscardHandler))
	defer store.Close()
	p := newInterfacesProbe(probes.Env{Host: host, Baselines: store}, InterfacesOptions{DefaultRoute: true})
	links := []link{lo(), wired(9, "bond0", withKind("bond")), wired(3, "eth1", memberOf(9))}
	if r := p.evaluate(links, p.uplinks, nil, p.followCards(links)...); r.Reason != BondDegraded || r.Subjects != "eth0" {
		t.Errorf("got %+v, want %s for eth0", r, BondDegraded)
	}
}

func TestBondMemberOfAReleaseIsMissedAfterAReboot(t *testing.T) {
	file := stored.AgentState(t, "d2062c16") + "/baselines.json"
	stored.DecodeState(t, file, &bondMembers{}, "seen", membersBaseline)
	store := baselines.Open(file, "next", slog.New(slog.DiscardHandler))
	defer store.Close()
	links := []link{lo(), wired(9, "bond0", withKind("bond")), wired(3, "eth1", memberOf(9))}
	r := InterfacesOptions{}.evaluate(links, []string{"bond0"}, loadMembers(store))
	if r.Reason != BondDegraded || r.Subjects != "eth0" || r.NoVisit {
		t.Errorf("got %+v, want %s and a visit for eth0", r, BondDegraded)
	}
}
