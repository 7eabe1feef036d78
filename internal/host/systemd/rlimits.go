package systemd

import (
	"context"
	"math"
	"strconv"
	"strings"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
)

// Unlimited is the value of a limit that does not restrict anything.
const Unlimited = math.MaxUint64

// Rlimit is a resource limit of a process. See getrlimit(2).
type Rlimit struct{ Soft, Hard uint64 }

// Rlimits holds resource limits by their names without the prefix RLIMIT_, such as NOFILE.
type Rlimits map[string]Rlimit

// rlimitTitles maps the name of each limit to its title in /proc/PID/limits.
var rlimitTitles = map[string]string{
	"AS": "Max address space", "CORE": "Max core file size", "CPU": "Max cpu time", "DATA": "Max data size",
	"FSIZE": "Max file size", "LOCKS": "Max file locks", "MEMLOCK": "Max locked memory", "MSGQUEUE": "Max msgqueue size",
	"NICE": "Max nice priority", "NOFILE": "Max open files", "NPROC": "Max processes", "RSS": "Max resident set",
	"RTPRIO": "Max realtime priority", "RTTIME": "Max realtime timeout", "SIGPENDING": "Max pending signals", "STACK": "Max stack size",
}

// ParseRlimits parses the content of /proc/PID/limits. It skips lines that it does not recognize.
func ParseRlimits(text string) Rlimits {
	number := func(field string) (uint64, bool) {
		if field == "unlimited" {
			return Unlimited, true
		}
		n, err := strconv.ParseUint(field, 10, 64)
		return n, err == nil
	}
	limits := Rlimits{}
	for line := range strings.Lines(text) {
		for name, title := range rlimitTitles {
			rest, found := strings.CutPrefix(line, title)
			if !found {
				continue
			}
			if fields := strings.Fields(rest); len(fields) >= 2 {
				soft, softOK := number(fields[0])
				if hard, hardOK := number(fields[1]); softOK && hardOK {
					limits[name] = Rlimit{Soft: soft, Hard: hard}
				}
			}
		}
	}
	return limits
}

// properties returns the limits as properties of a unit, without unknown names. systemd lowers a limit that it may not set.
func (l Rlimits) properties() (all []dbus.Property) {
	for name, limit := range l {
		if _, known := rlimitTitles[name]; known {
			all = append(all,
				dbus.Property{Name: "Limit" + name, Value: godbus.MakeVariant(limit.Hard)},
				dbus.Property{Name: "Limit" + name + "Soft", Value: godbus.MakeVariant(min(limit.Soft, limit.Hard))})
		}
	}
	return all
}

// Daemon describes an installed service.
type Daemon struct {
	// Enabled is true if the service starts at boot.
	Enabled bool
	// PID is its main process, or 0 unless the service is active.
	PID uint32
	// Rlimits are the limits that its next start gets, including those of drop-in files.
	Rlimits Rlimits
}

// Daemon returns the settings of a service, which need not be running.
func (b *Bus) Daemon(ctx context.Context, name string) (Daemon, error) {
	ctx, cancel := b.withTimeout(ctx)
	defer cancel()
	conn, err := b.connection(ctx)
	if err != nil {
		return Daemon{}, err
	}
	properties, err := conn.GetAllPropertiesContext(ctx, name)
	if err != nil {
		return Daemon{}, b.handleCallError(conn, "get the properties of "+name, err)
	}
	state, _ := properties["UnitFileState"].(string)
	d := Daemon{Enabled: strings.HasPrefix(state, "enabled"), Rlimits: Rlimits{}}
	if active := properties["ActiveState"]; active == "active" || active == "reloading" {
		d.PID, _ = properties["MainPID"].(uint32)
	}
	for limit := range rlimitTitles {
		soft, softOK := properties["Limit"+limit+"Soft"].(uint64)
		if hard, hardOK := properties["Limit"+limit].(uint64); softOK && hardOK {
			d.Rlimits[limit] = Rlimit{Soft: soft, Hard: hard}
		}
	}
	return d, nil
}
