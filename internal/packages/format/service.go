package format

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ServiceEnv returns the variables with which the kubelet passes the API server's address to every container. It returns
// nil if host is empty. The names contain 443 for any port, because those are the names that scripts use.
func ServiceEnv(host, port string) map[string]string {
	if host == "" {
		return nil
	}
	url := "tcp://" + host + ":" + port
	if strings.Contains(host, ":") {
		url = "tcp://[" + host + "]:" + port
	}
	return map[string]string{
		"KUBERNETES_SERVICE_HOST": host, "KUBERNETES_SERVICE_PORT": port, "KUBERNETES_SERVICE_PORT_HTTPS": port,
		"KUBERNETES_PORT": url, "KUBERNETES_PORT_443_TCP": url,
		"KUBERNETES_PORT_443_TCP_PROTO": "tcp", "KUBERNETES_PORT_443_TCP_ADDR": host, "KUBERNETES_PORT_443_TCP_PORT": port,
	}
}

// serviceVariables are the names that ServiceEnv sets, sorted.
var serviceVariables = slices.Sorted(maps.Keys(ServiceEnv("host", "port")))

// UnsetServiceWarning returns a warning if a package's env or configMap refers to a variable of ServiceEnv that env does
// not set, and otherwise "".
func UnsetServiceWarning(env, configMap map[string]string) string {
	texts := slices.AppendSeq(slices.Collect(maps.Values(env)), maps.Values(configMap))
	var unset []string
	for _, name := range serviceVariables {
		if _, set := env[name]; !set && slices.ContainsFunc(texts, func(text string) bool { return refersTo(text, name) }) {
			unset = append(unset, name)
		}
	}
	if len(unset) == 0 {
		return ""
	}
	return fmt.Sprintf("the package uses %s, which only a cluster provides; set a value in the package's env", strings.Join(unset, " and "))
}

// refersTo reports whether text contains $NAME, ${NAME} or $(NAME).
func refersTo(text, name string) bool {
	for {
		before, after, found := strings.Cut(text, name)
		if !found {
			return false
		}
		if !strings.HasPrefix(after, "_") && strings.HasSuffix(strings.TrimRight(before, "({"), "$") {
			return true
		}
		text = after
	}
}
