package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/recording"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

const unusedGID = "0000:0000:0000:0000:0000:0000:0000:0000"

// newRoCEHost has eight RoCE cards whose GIDs start with a prefix, and a card that manages NVSwitches.
func newRoCEHost(t *testing.T, prefix string) *recordedHost {
	h := newRecordedHost(t)
	h.SetSystem("PowerEdge XE9680", "J7QX4Z3")
	for i := range 8 {
		card := fakenvml.ConnectX(i)
		h.AddCard(card)
		h.Write("/sys/class/infiniband/"+card.Name+"/ports/1/link_layer", "Ethernet\n")
		h.Write(fmt.Sprintf("/sys/class/net/enxa088c2e75b0%d/flags", i), "0x1003\n")
		h.setGID(i, 0, fmt.Sprintf("fe80:0000:0000:0000:a288:c2ff:fee7:5b0%d", i))
		h.setGID(i, 3, fmt.Sprint(prefix, i))
	}
	manager := fakenvml.ConnectX(8)
	manager.Description += " SMDL=SW_MNG " + manager.Serial + "MLNXS0D0F0"
	h.AddCard(manager)
	h.setPort(8, "2: INIT", "5: LinkUp")
	h.Write("/proc/net/route", "Iface\tDestination\tGateway\neth9\t001E140A\t011E140A\t0003\t0\t0\t100\t00FFFFFF\t0\t0\t0\n")
	h.Write("/proc/net/ipv6_route", fmt.Sprintf("%032d 00 %032d 00 fd7e3456000000000000000000000001 00000400 00000001 00000000 00000003 eth9\n", 0, 0))
	h.messages = []string{"found MT2319XZ0403 at a088c20300e75b03 next to 1654923000003"}
	return h
}

func (h *recordedHost) setGID(card, index int, gid string) {
	for dir, value := range map[string]string{"gids": gid, "gid_attrs/types": "RoCE v2", "gid_attrs/ndevs": fmt.Sprint("enxa088c2e75b0", card)} {
		h.Write(fmt.Sprintf("/sys/class/infiniband/mlx5_%d/ports/1/%s/%d", card, dir, index), value+"\n")
	}
}

func TestRoCEHostReplaysWithoutItsIdentifiers(t *testing.T) {
	const ipv4, ipv6 = "0000:0000:0000:0000:0000:ffff:0a14:1e2", "fd7e:3456:0000:0000:0000:0000:0000:002"
	for _, tc := range []struct {
		name, prefix string
		// gids changes the table of one card.
		gids map[int]string
		want string
	}{
		{"healthy", ipv4, nil, "Healthy"},
		{"a lost IPv4 address", ipv4, map[int]string{3: unusedGID}, "Degraded"},
		{"a lost IPv6 address", ipv6, map[int]string{3: unusedGID}, "Degraded"},
		{"a moved GID", ipv4, map[int]string{3: unusedGID, 5: ipv4 + "6"}, "Degraded"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := newRoCEHost(t, tc.prefix)
			for index, gid := range tc.gids {
				h.setGID(6, index, gid)
			}
			content, live := h.record()
			replayed, _ := checkAsJSON(t, replayFlag(t, content))
			if live.Status != tc.want || !slices.Equal(verdictsOf(replayed), verdictsOf(live)) {
				t.Errorf("want %s, recorded %s, replayed %s", tc.want, verdictsOf(live), verdictsOf(replayed))
			}
			r, err := recording.Read(strings.NewReader(content))
			if err != nil || len(r.Hardware.RDMACards) != 1 {
				t.Fatalf("the recording does not list the cards: %v", err)
			}
			if !strings.Contains(content, `"text": "SW_MNG"`) {
				t.Error("the recording lacks what the check read from the product data")
			}
			texts := []string{content}
			for _, file := range r.Files {
				texts = append(texts, string(file.Bytes))
			}
			for _, identifier := range []string{"J7QX4Z3", "MT2319", "16549230000", "a088:", "a088c2", "a288:", "0a14:", "1E140A", "fd7e:", "fd7e34"} {
				if strings.Contains(strings.Join(texts, " "), identifier) {
					t.Errorf("%s was not replaced", identifier)
				}
			}
		})
	}
}
