package network

import (
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/test/must"
)

func TestVanishedInterface(t *testing.T) {
	bond := wired(9, "bond0", withKind("bond"))
	members := []link{bond, wired(2, "eth0", memberOf(9)), wired(3, "eth1", memberOf(9))}
	for name, tc := range map[string]struct {
		uplink        string
		before, after []link
		staysOnBus    bool
		want          string
	}{
		"the only uplink's card":    {uplink: "eth0", before: []link{wired(2, "eth0")}, want: NetworkCardLost + " eth0"},
		"the card under a VLAN":     {uplink: "vlan7", before: []link{wired(2, "eth0", bare), wired(5, "vlan7", vlanOn(2))}, want: NetworkCardLost + " eth0"},
		"its driver is unloaded":    {uplink: "eth0", before: []link{wired(2, "eth0")}, staysOnBus: true, want: InterfaceMissing + " eth0"},
		"a tunnel":                  {uplink: "wg0", before: []link{wired(7, "wg0", withKind("wireguard"))}, want: InterfaceMissing + " wg0"},
		"a bond member's card":      {uplink: "bond0", before: members, after: []link{bond, members[2]}, want: BondDegraded + " eth0"},
		"a member that is replaced": {uplink: "bond0", before: members, after: []link{bond, members[2], wired(4, "eth2", memberOf(9))}, want: health.ReasonOK},
		"a member that is released": {uplink: "bond0", before: members, after: []link{bond, members[2], wired(2, "eth0")}, want: health.ReasonOK},
		"another card":              {uplink: "eth1", before: []link{wired(2, "eth0"), wired(3, "eth1")}, after: []link{wired(3, "eth1")}, want: health.ReasonOK},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			for _, name := range []string{"eth0", "eth1", "eth2"} {
				must.NoError(t, os.MkdirAll(root+"/sys/devices/card-"+name, 0o755))
				must.NoError(t, os.MkdirAll(root+"/sys/class/net/"+name, 0o755))
				must.NoError(t, os.Symlink("/sys/devices/card-"+name, root+"/sys/class/net/"+name+"/device"))
			}
			host, err := hostfs.Open(root)
			must.NoError(t, err)
			defer host.Close()
			p := &interfacesProbe{host: host, uplinks: []string{tc.uplink}}
			p.cards = p.followCards(tc.before)
			p.cards = p.followCards(tc.after) // the kernel removes the interface first
			if !tc.staysOnBus {
				must.NoError(t, os.Remove(root+"/sys/devices/card-eth0"))
			}
			store := baselines.Open(t.TempDir()+"/baselines.json", "boot", slog.New(slog.DiscardHandler))
			defer store.Close()
			store.Save(cardsBaseline, savedCards{Uplinks: p.uplinks, Cards: p.cards})
			p = newInterfacesProbe(probes.Env{Host: host, Baselines: store}, InterfacesOptions{DefaultRoute: true})
			p.cards = p.followCards(tc.after)
			r := p.evaluate(append(tc.after, lo()), p.uplinks, nil, p.cards...)
			if got := strings.Join(append([]string{r.Reason}, r.Subjects.List()...), " "); got != tc.want {
				t.Errorf("got %q, want %q: %s", got, tc.want, r.Message)
			}
		})
	}
}
