package hostlayout

import (
	"cmp"
	"encoding/json"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// runtimeUnits lists the systemd units whose processes start containers, in the order of runtimeSockets. Docker starts
// its containers through containerd.service if that exists.
var runtimeUnits = []struct {
	name    string
	sockets []string
}{
	{"k3s.service", []string{rancherSocket}},
	{"k3s-agent.service", []string{rancherSocket}},
	{"rke2-server.service", []string{rancherSocket}},
	{"rke2-agent.service", []string{rancherSocket}},
	{"k0sworker.service", []string{k0sSocket}},
	{"k0scontroller.service", []string{k0sSocket}},
	{"snap.microk8s.daemon-containerd.service", []string{microK8sSocket}},
	{"crio.service", []string{crioSocket}},
	{"containerd.service", []string{containerdSocket, dockerSocket, rancherDockerSocket}},
	{"docker.service", []string{dockerSocket, rancherDockerSocket}},
}

// RuntimeUnits returns the systemd units that may start the host's containers, the most likely first. It returns only
// those for the kubelet's endpoint if that is known. It ignores which sockets exist, because the runtime may not have
// started yet.
func RuntimeUnits(host *hostfs.Root) []string {
	socket, guessed := runtimeSocket(host)
	socket = canonical(host, socket)
	var names []string
	for _, unit := range runtimeUnits {
		if guessed || !slices.Contains(runtimeSockets, socket) || slices.Contains(unit.sockets, socket) {
			names = append(names, unit.name)
		}
	}
	return names
}

// Ulimit is a resource limit. The largest value means unlimited.
type Ulimit struct{ Soft, Hard uint64 }

// ContainerUlimits returns the limits that the configuration of a runtime sets for containers, by names such as NOFILE.
// unit is one of RuntimeUnits. A file that is missing or invalid sets nothing.
func ContainerUlimits(host *hostfs.Root, unit string) map[string]Ulimit {
	running := canonical(host, RuntimeSocket(host))
	for _, u := range runtimeUnits {
		if u.name != unit {
			continue
		}
		socket := u.sockets[0]
		if slices.Contains(u.sockets, running) {
			socket = running
		}
		switch socket {
		case crioSocket:
			return crioUlimits(host)
		case dockerSocket, rancherDockerSocket:
			return dockerUlimits(host)
		}
		return containerdUlimits(host, socket)
	}
	return nil
}

// crioUlimits reads default_ulimits. See crio.conf(5).
func crioUlimits(host *hostfs.Root) map[string]Ulimit {
	var config struct {
		CRIO struct {
			Runtime struct {
				DefaultUlimits []string `toml:"default_ulimits"`
			}
		}
	}
	dropIns, _ := filesBelow(host, crioDropIns, "")
	for _, file := range append([]string{crioConfig}, dropIns...) {
		_ = readTOML(host, file, &config) // the other files still apply
	}
	return parseUlimits(config.CRIO.Runtime.DefaultUlimits)
}

// dockerUlimits reads default-ulimits of daemon.json, and the flag --default-ulimit.
func dockerUlimits(host *hostfs.Root) map[string]Ulimit {
	var config struct {
		Ulimits map[string]struct{ Soft, Hard int64 } `json:"default-ulimits"`
	}
	dockerd, _ := findProcess(host, []string{"dockerd"}, nil)
	limits := parseUlimits(dockerd.values("default-ulimit"))
	if readJSON(host, cmp.Or(dockerd.value("config-file"), dockerConfig), &config) {
		for name, limit := range config.Ulimits {
			limits[strings.ToUpper(name)] = Ulimit{Soft: uint64(limit.Soft), Hard: uint64(limit.Hard)} // -1 is unlimited
		}
	}
	return limits
}

// parseUlimits parses entries of the form name=soft[:hard], in which -1 is unlimited. It skips invalid ones.
func parseUlimits(entries []string) map[string]Ulimit {
	limits := map[string]Ulimit{}
	for _, entry := range entries {
		name, values, _ := strings.Cut(entry, "=")
		first, second, _ := strings.Cut(values, ":")
		soft, softErr := strconv.ParseInt(first, 10, 64)
		if hard, hardErr := strconv.ParseInt(cmp.Or(second, first), 10, 64); softErr == nil && hardErr == nil {
			limits[strings.ToUpper(name)] = Ulimit{Soft: uint64(soft), Hard: uint64(hard)}
		}
	}
	return limits
}

// containerdUlimits reads the rlimits in the base_runtime_spec of the default runtime.
func containerdUlimits(host *hostfs.Root, socket string) map[string]Ulimit {
	var files []string
	for _, layout := range containerdConfigs(host) {
		if files == nil && layout.socket == socket && mayExist(host, layout.file) {
			files = []string{layout.file}
		}
	}
	runtime, specs := "runc", map[string]string{}
	for i := 0; i < min(len(files), maxConfigFiles); i++ {
		var file struct {
			Imports []string
			Plugins map[string]struct {
				Containerd struct {
					Default  string `toml:"default_runtime_name"`
					Runtimes map[string]struct {
						Spec string `toml:"base_runtime_spec"`
					}
				}
			}
		}
		if readTOML(host, files[i], &file) != nil {
			continue
		}
		for _, plugin := range slices.Sorted(maps.Keys(file.Plugins)) {
			cri := file.Plugins[plugin].Containerd
			runtime = cmp.Or(cri.Default, runtime)
			for name, r := range cri.Runtimes {
				specs[name] = cmp.Or(r.Spec, specs[name])
			}
		}
		files = appendMatches(files, host, path.Dir(files[i]), file.Imports)
	}
	var spec struct {
		Process struct {
			Rlimits []struct {
				Type string
				Ulimit
			}
		}
	}
	limits := map[string]Ulimit{}
	if readJSON(host, specs[runtime], &spec) {
		for _, limit := range spec.Process.Rlimits {
			limits[strings.TrimPrefix(limit.Type, "RLIMIT_")] = limit.Ulimit
		}
	}
	return limits
}

// readJSON decodes a file and reports whether that succeeded.
func readJSON(host *hostfs.Root, file string, into any) bool {
	if !path.IsAbs(file) {
		return false
	}
	content, err := host.ReadFile(file)
	return err == nil && json.Unmarshal(content, into) == nil
}
