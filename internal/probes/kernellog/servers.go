package kernellog

import (
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
)

// serverWithin is how long a message about a silent server counts without other evidence.
const serverWithin = 10 * time.Minute

// timeoutWithin is how long a timeout on a hard NFSv4 mount counts if the host cannot show the recovery.
const timeoutWithin = time.Hour

// nfsAndSMBRule keeps both of the messages that NFS can log about a server.
var nfsAndSMBRule = tally.Rule{
	Reason: ServerSilent, Texts: []string{" not responding, still trying", " not responding, timed out", " has not responded in "},
	Pattern: tally.NewPattern(`^(?:nfs: server (?P<object>\S+) not responding|(?:CIFS|CIFS VFS): .*\\\\(?P<object>[^\\ ]+) has not responded)`),
	Within:  serverWithin, KeepRecent: 2,
	Ends: &tally.Rule{Texts: []string{"nfs: server "}, Pattern: tally.NewPattern(`^nfs: server (?P<object>\S+) OK`)},
}

// lustreTag starts each message of Lustre. Some versions add an error number.
const lustreTag = `^Lustre(?:Error)?: (?:[0-9a-f]+-[0-9a-f]: )?`

// lustrePrefix starts a message about an import, which is a client's connection to one target. The object is its name,
// such as fs1-OST0003-osc-ffff8e2c41a3b000 or MGC192.0.2.7@tcp.
const lustrePrefix = lustreTag + `(?P<object>[^\s/]+): `

var lustreRule = tally.Rule{
	Reason: ServerSilent, Texts: []string{" was lost; in progress"}, Pattern: tally.NewPattern(lustrePrefix + `Connection to `),
	Within: serverWithin,
	Ends:   &tally.Rule{Texts: []string{"Connection restored to "}, Pattern: tally.NewPattern(lustrePrefix + `Connection restored to `)},
}

// lustreEvictionRule names the target that evicted a client. The reconnection follows at once and does not undo the
// failed operations, so the fault only expires. Old versions omit the import. Imports between servers, such as
// fs1-MDT0000-lwp-OST0001, do not count.
var lustreEvictionRule = tally.Rule{
	Reason: ClientEvicted, Texts: []string{"This client was evicted by "},
	Pattern: tally.NewPattern(lustreTag + `(?:\S+-(?:osc|mdc)-[^\sA-Z]+: )?This client was evicted by (?P<object>[^\s;]+)`),
	Within:  30 * time.Minute,
}

// cephPrefix starts a message of the CephFS client. Since Linux 6.7, it names the cluster and the client.
const cephPrefix = `^ceph: (?:\[[^]]*\]:? )?`

// cephEvictionRule expires, because the kernel does not log a new mount.
var cephEvictionRule = tally.Rule{
	Reason: CephEvicted, Texts: []string{" reconnect denied", " rejected session"}, Pattern: tally.NewPattern(cephPrefix + `mds\d+ re`),
	Within: 24 * time.Hour,
	Ends:   &tally.Rule{Texts: []string{"auto reconnect after "}, Pattern: tally.NewPattern(cephPrefix + `auto reconnect`)},
}

// lacksCephMount reports whether the host is known to have no CephFS mount.
func lacksCephMount(host *hostfs.Root) bool {
	mounts, err := blockdev.Mounts(host)
	return err == nil && !slices.ContainsFunc(mounts, func(m *mountinfo.Info) bool { return m.FSType == "ceph" })
}

// fileServers decides which of the servers that the kernel reported are still silent. The log alone does not show that:
// the kernel reports an outage once per request or connection, and can omit the recovery because of rate limits or
// because the waiting process was killed.
type fileServers struct {
	log      *Log
	host     *hostfs.Root
	previous map[string]serverState // from the previous run, by object
}

// serverState is what the host shows about a server.
type serverState struct {
	// mounted is true if a mount waits for the server indefinitely.
	mounted   bool
	connected bool
	// replies grows when the server responds. It is 0 if unknown.
	replies uint64
	// timedOut is true if the requests have failed. The kernel logs a recovery only for those that it still retries.
	timedOut bool
	lease    leaseState
}

// leaseState is the state of an NFSv4 client's lease, which even an idle client renews. Older kernels do not show it.
type leaseState int

const (
	leaseUnknown leaseState = iota
	leaseValid
	leaseExpired
)

// hasRecovered reports whether an outage is over. quiet is the time since its last message.
func (s serverState) hasRecovered(previous serverState, quiet time.Duration) bool {
	switch {
	case s.connected, previous.mounted && !s.mounted:
		return true
	case quiet <= serverWithin: // the mount may be in progress, or in another namespace
		return false
	case s.timedOut && s.lease != leaseUnknown:
		return s.lease == leaseValid
	case s.timedOut && previous.replies == 0 && quiet > timeoutWithin:
		return true
	}
	return !s.mounted || previous.replies > 0 && s.replies > previous.replies
}

// silent returns the faults of the servers that are still silent, and clears the others.
func (s *fileServers) silent(now time.Duration) []tally.Fault {
	faults, _ := s.log.activeAt(0)
	faults = slices.DeleteFunc(faults, func(f tally.Fault) bool { return s.log.reasonOf(f) != ServerSilent })
	previous := s.previous
	s.previous = map[string]serverState{}
	if len(faults) == 0 {
		return nil
	}
	mounts, err := blockdev.Mounts(s.host)
	if err != nil {
		return slices.DeleteFunc(faults, func(f tally.Fault) bool { return now-f.Last > serverWithin })
	}
	return slices.DeleteFunc(faults, func(f tally.Fault) bool {
		state := s.readState(f, mounts)
		if state.hasRecovered(previous[f.Object], now-f.Last) {
			s.log.Resolve(f)
			return true
		}
		s.previous[f.Object] = state
		return false
	})
}

func (s *fileServers) readState(f tally.Fault, mounts []*mountinfo.Info) serverState {
	stillTrying := func(text string) bool { return strings.Contains(text, "still trying") }
	switch {
	case strings.HasPrefix(f.Text, "Lustre"):
		return readLustreState(s.host, f.Object, mounts)
	case stillTrying(f.Text), slices.ContainsFunc(f.Recent, stillTrying):
		return readNFSState(s.host, f.Object, mounts)
	case strings.HasPrefix(f.Text, "nfs"):
		// Lease renewals time out even on a hard mount, and other requests may wait for them without a message.
		state := readNFSState(s.host, f.Object, slices.DeleteFunc(slices.Clone(mounts), func(m *mountinfo.Info) bool {
			return m.FSType != "nfs4" || !slices.Contains(strings.Split(m.VFSOptions, ","), "hard")
		}))
		state.timedOut = true
		return state
	}
	return serverState{} // the request has failed, and no message will report the recovery
}

func readNFSState(host *hostfs.Root, server string, mounts []*mountinfo.Info) serverState {
	var sources []string
	for _, m := range mounts {
		name, _, _ := strings.Cut(m.Source, ":/")
		isServer := strings.Trim(name, "[]") == server || slices.Contains(strings.Split(m.VFSOptions, ","), "addr="+server)
		if isServer && strings.HasPrefix(m.FSType, "nfs") {
			sources = append(sources, m.Source)
		}
	}
	if len(sources) == 0 {
		return serverState{}
	}
	replies, lease := parseNFSStats(readAttribute(host, "/proc/1/mountstats"), sources)
	return serverState{mounted: true, replies: replies, lease: lease}
}

// repliesField is the position of the number of replies in an "xprt:" line of mountstats, by transport.
var repliesField = map[string]int{"udp": 5, "tcp": 8, "rdma": 8}

// parseNFSStats returns the most replies that a connection of the sources has received, and their worst lease.
// Mounts share connections, so a sum would grow with each bind mount.
func parseNFSStats(mountstats string, sources []string) (replies uint64, lease leaseState) {
	selected := false
	for line := range strings.Lines(mountstats) {
		switch fields := strings.Fields(line); {
		case len(fields) < 2:
		case fields[0] == "device":
			selected = slices.Contains(sources, fields[1])
		case selected && strings.Contains(line, ",lease_expired=0"):
			lease = max(lease, leaseValid)
		case selected && strings.Contains(line, ",lease_expired="):
			lease = leaseExpired
		case selected && fields[0] == "xprt:" && repliesField[fields[1]] < len(fields):
			if n, err := strconv.ParseUint(fields[repliesField[fields[1]]], 10, 64); err == nil {
				replies = max(replies, n)
			}
		}
	}
	return replies, lease
}

// lustreFilesystem extracts the name of the filesystem from that of an import.
var lustreFilesystem = tally.NewPattern(`^(?P<object>.+?)-(?:MDT|OST)[0-9a-f]{4}-`)

func readLustreState(host *hostfs.Root, name string, mounts []*mountinfo.Info) serverState {
	filesystem, isTarget := lustreFilesystem.Parse(name)
	client := "mgc"
	if strings.Contains(name, "-mdc-") {
		client = "mdc"
	} else if isTarget {
		client = "osc"
	}
	for _, dir := range []string{"/proc/fs/lustre", "/sys/kernel/debug/lustre"} { // depends on the version
		line, _, _ := strings.Cut(readAttribute(host, path.Join(dir, client, name, "state")), "\n")
		if state, found := strings.CutPrefix(line, "current_state: "); found {
			return serverState{mounted: true, connected: state == "FULL" || state == "IDLE"}
		}
	}
	if isMissing(host, "/sys/fs/lustre/"+client, name) { // each mount has imports with new names
		return serverState{}
	}
	return serverState{mounted: slices.ContainsFunc(mounts, func(m *mountinfo.Info) bool {
		return m.FSType == "lustre" && (!isTarget || strings.Contains(m.Source+"/", ":/"+filesystem+"/"))
	})}
}
