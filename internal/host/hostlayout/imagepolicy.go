package hostlayout

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// FindCRIOPolicy returns the policy.json that CRI-O applies to the pods of a namespace. It returns "" if there is none, or if
// the host's runtime is not CRI-O. A file that CRI-O's settings name is returned even if it does not exist.
func FindCRIOPolicy(host *hostfs.Root, namespace string) (string, error) {
	runtime, crio := readCRIO(host)
	exists := func(file string) bool { return mayExist(host, file) }
	socket := canonical(host, RuntimeSocket(host))
	if socket == "" && (runtime.Certainty == Confirmed || exists(path.Dir(crioConfig))) { // no runtime has started yet
		socket = crioSocket
	}
	if !crio.listensAt(host, socket) {
		return "", nil
	}
	if runtime.Err != nil {
		return "", runtime.Err
	}
	dir := cmp.Or(crio.policyDir.value(host, "CONTAINER_SIGNATURE_POLICY_DIR"), crioPolicyDir)
	if file := path.Join("/", dir, namespace+".json"); exists(file) {
		return file, nil
	}
	if file := crio.policy.value(host, "CONTAINER_SIGNATURE_POLICY"); file != "" {
		return path.Join("/", file), nil
	}
	if i := slices.IndexFunc(defaultPolicies, exists); i >= 0 {
		return defaultPolicies[i], nil
	}
	return "", nil
}

// crioSetting holds the values of one setting on CRI-O's command line and in its configuration.
type crioSetting struct{ flag, config string }

// value returns the value that applies. It takes the variable from the files of CRI-O's unit, because the agent may not read
// the environment of a process that has more capabilities.
func (s crioSetting) value(host *hostfs.Root, variable string) string {
	fromEnv := ""
	for _, file := range crioEnvFiles {
		content, _ := host.ReadFile(file) // each of them is optional
		for line := range strings.Lines(string(content)) {
			if name, value, _ := strings.Cut(line, "="); strings.TrimSpace(name) == variable {
				fromEnv = strings.Trim(strings.TrimSpace(value), `"'`)
			}
		}
	}
	return cmp.Or(s.flag, fromEnv, s.config)
}
