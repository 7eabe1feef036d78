package gpu

import (
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
)

// kindOf returns what ports with the same purpose have in common, and whether the port belongs to an SR-IOV function.
func (i *infinibandProbe) kindOf(device, number string) (kind string, virtual bool) {
	dir := path.Join(infinibandClass, device)
	board, _ := i.host.ReadFile(dir + "/board_id") // not every driver has these files
	layer, _ := i.host.ReadFile(path.Join(dir, "ports", number, "link_layer"))
	_, err := i.host.Stat(dir + "/device/physfn")
	return string(board) + string(layer), err == nil
}

// withInferredFault replaces a passing result if ports have been missing since boot.
func (i *infinibandProbe) withInferredFault(r health.Result, ports []port) health.Result {
	if i.Ports > 0 {
		return r
	}
	have, suspects := i.countSinceBoot(ports)
	kind := "active InfiniBand ports"
	if len(i.Ignore) > 0 || i.MinRate > 0 { // other settings count other ports
		kind += fmt.Sprintf(" (ignore %v, minRate %d)", i.Ignore, i.MinRate)
	}
	want := i.inventory.Expect(kind, have, have+len(suspects))
	if have >= want || r.Verdict != health.OK && r.Verdict != health.NotApplicable || i.isBooting() {
		return r
	}
	which := ""
	if len(suspects) > 0 {
		which = "; down since boot: " + joinSorted(suspects)
	}
	return probes.ResultFor(infinibandReasons, InfiniBandPortsFewer, "%d of %d ports are active%s; %s", have, want, which, inventory.AcceptHint).About(portsIn(suspects)...)
}

// minActivePerSuspect is how many ports of a kind must be active for each one that is suspected. Cards with two ports
// often have one cable.
const minActivePerSuspect = 3

// countSinceBoot returns the number of physical ports that have been active since boot, and describes the others that
// should be. A disabled port is not suspected, because it has no transceiver or was turned off.
func (e *portsEvaluator) countSinceBoot(ports []port) (have int, suspects []string) {
	active, waiting := map[string]int{}, map[string][]string{}
	for _, p := range ports {
		switch {
		case p.virtual:
		case e.states[p.name] != nil:
			have++
			active[p.kind]++
		case p.physical != "Disabled":
			waiting[p.kind] = append(waiting[p.kind], p.describe())
		}
	}
	for kind, down := range waiting {
		if active[kind] >= minActivePerSuspect*len(down) {
			suspects = append(suspects, down...)
		}
	}
	return have, suspects
}

// isBooting reports whether the host has run for less than dropAfter. The subnet manager can take minutes to activate a
// port.
func (i *infinibandProbe) isBooting() bool {
	content, _ := i.host.ReadFile("/proc/uptime") // without it, the host counts as booted
	seconds, _, _ := strings.Cut(string(content), " ")
	uptime, err := time.ParseDuration(seconds + "s")
	return err == nil && uptime < i.DropAfter
}

// portsIn returns the port that each description starts with.
func portsIn(descriptions []string) (names []string) {
	for _, d := range descriptions {
		name, _, _ := strings.Cut(d, " ")
		names = append(names, name)
	}
	return names
}
