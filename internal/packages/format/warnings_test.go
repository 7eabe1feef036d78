package format_test

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/packages/format"
)

func TestServiceEnv(t *testing.T) {
	for host, want := range map[string]string{"10.96.0.1": "tcp://10.96.0.1:6443", "fd00::1": "tcp://[fd00::1]:6443", "": ""} {
		if env := format.ServiceEnv(host, "6443"); env["KUBERNETES_SERVICE_HOST"] != host || env["KUBERNETES_PORT"] != want {
			t.Errorf("%q: got %v", host, env)
		}
	}
}

func TestUnsetServiceWarning(t *testing.T) {
	type texts = map[string]string
	for _, tc := range []struct {
		name           string
		env, configMap texts
		want           string
	}{
		{name: "no reference", env: texts{"A": "KUBERNETES_SERVICE_HOST"}},
		{name: "env", env: texts{"A": "$(KUBERNETES_SERVICE_HOST):$(KUBERNETES_SERVICE_PORT)"}, want: "uses KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT,"},
		{name: "script", configMap: texts{"apply.sh": "# KUBERNETES_SERVICE_HOST\ncurl ${KUBERNETES_SERVICE_HOST}"}, want: "uses KUBERNETES_SERVICE_HOST,"},
		{name: "a longer name", configMap: texts{"apply.sh": "$KUBERNETES_SERVICE_PORT_HTTPS"}, want: "uses KUBERNETES_SERVICE_PORT_HTTPS,"},
		{name: "set by the user", env: texts{"KUBERNETES_SERVICE_HOST": "api"}, configMap: texts{"apply.sh": "$KUBERNETES_SERVICE_HOST"}},
	} {
		if got := format.UnsetServiceWarning(tc.env, tc.configMap); (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestVersionWarning(t *testing.T) {
	for planned, warns := range map[string]bool{"1.2.0": false, "1.2": false, "v1.2.0": false, "2.0.0": true, "1.2.0-rc1": true, "latest": true} {
		if got := (&format.Package{Version: "1.2.0"}).VersionWarning(planned); (got != "") != warns {
			t.Errorf("%s: got %q", planned, got)
		}
	}
}
