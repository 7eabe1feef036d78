package interrupts

import (
	"fmt"
	"path"
	"regexp"
	"slices"
)

// Command is one command of an interrupt, run on the host.
type Command struct {
	// Name is what its flag and log files are named after.
	Name string
	Argv []string
	// Service that has to stand afterwards, by the full name of its unit; empty for none.
	Service string
}

// Commands of an interrupt that restarts services, in their order. A reboot has none: it is asked of logind.
func Commands(kind string, services []string) []Command {
	switch kind {
	case "service":
		all := []Command{{Name: "service_restart_0", Argv: []string{"systemctl", "daemon-reload"}}}
		for i, service := range services {
			all = append(all, Command{Name: fmt.Sprintf("service_restart_%d", i+1), Argv: []string{"systemctl", "restart", service}, Service: unitOf(service)})
		}
		return all
	case "restartAllServices":
		return []Command{{Name: "restart_all_services_0", Argv: []string{"service", "procps", "force-reload"}}}
	}
	return nil
}

// What the names of units are made of, and what they end in. Source: systemd.unit(5).
var (
	unitName  = regexp.MustCompile(`^[A-Za-z0-9:_.\\-][A-Za-z0-9:_.\\@-]*$`)
	unitTypes = []string{".service", ".socket", ".device", ".mount", ".automount", ".swap", ".target", ".path", ".timer", ".slice", ".scope"}
)

// unitOf is the full name of a unit that may be given without its suffix, as systemctl takes it. It is "" for what else
// systemctl takes, such as a pattern: systemd cannot be asked about that.
func unitOf(service string) string {
	switch {
	case !unitName.MatchString(service):
		return ""
	case slices.Contains(unitTypes, path.Ext(service)):
		return service
	}
	return service + ".service"
}
