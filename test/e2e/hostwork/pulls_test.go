package hostwork_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright"
)

// kubeletUnit runs a copy of the shell that has the name, the flags and the capabilities of a kubelet.
const kubeletUnit = `[Service]
Type=exec
WorkingDirectory=/opt
EnvironmentFile=/etc/kubelet.env
ExecStart=/opt/kubelet -c 'sleep infinity; exit' kubelet --image-credential-provider-config=/etc/providers.yaml --image-credential-provider-bin-dir=/opt
`

// credentialPlugin takes the password from the kubelet's environment, from root's home directory and from another program.
// It records what other users of the host could see while it runs.
const credentialPlugin = `#!/bin/dash -e
grep -q CredentialProviderRequest
[ "$PROFILE ${HOME-unset} $PWD" = "gpu unset /opt" ]
grep -q 'NoNewPrivs:.0' /proc/self/status
{ systemctl show 'fettle-plugin-*'; cat /proc/[0-9]*/cmdline; grep -r . /run/fettle; } >>/root/visible 2>&1 || true
[ -e /root/.cloud ] || { echo "no credentials for $CLOUD_KEY" >&2; exit 1; }
echo '{"kind": "CredentialProviderResponse", "auth": {"'$1'": {"username": "u", "password": "'$CLOUD_KEY,$(credential-process)'"}}}'
`

// requireLogin puts the package behind a registry that accepts only the credentials of credentialPlugin.
func (m *clusterNode) requireLogin() {
	open, repository, _ := strings.Cut(m.image, "/")
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: open})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "s3cret-variable,s3cret-file" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	m.t.Cleanup(server.Close)
	address := server.Listener.Addr().String()
	m.image = address + "/" + repository
	m.write("/etc/providers.yaml", fmt.Sprintf("providers: [{name: cloud, matchImages: [%[1]q], args: [%[1]q], env: [{name: PROFILE, value: gpu}]}]", address))
	m.write("/etc/kubelet.env", "CLOUD_KEY=s3cret-variable\nPROFILE=default\nPATH=/opt:/usr/bin\n")
	m.write("/etc/systemd/system/kubelet.service", kubeletUnit)
	m.write("/opt/cloud", credentialPlugin)
	m.write("/opt/credential-process", "#!/bin/sh\ncat ~root/.cloud\n")
	m.run("cp /bin/sh /opt/kubelet; systemctl daemon-reload; systemctl start kubelet")
}

func (m *clusterNode) write(file, content string) {
	m.t.Helper()
	if err := m.WriteFile(m.t.Context(), file, content, 0o755); err != nil {
		m.t.Fatal(err)
	}
}

// The pull meets one obstacle after another. Each restart of the agent saves the wait for its next try.
func TestPullFollowsTheNode(t *testing.T) {
	t.Parallel()
	for _, service := range []string{unit, "pod"} {
		t.Run(service, func(t *testing.T) {
			t.Parallel()
			m := newClusterNode(t)
			if service != unit {
				m.preparePod()
				m.startPod(t)
			}
			m.requireLogin()
			blockedBy := func(message string) {
				t.Helper()
				_, w := m.awaitWork(message, func(w fettlev1alpha1.WorkProgress) bool {
					return w.Reason == nodewright.ImagePullFailed && strings.Contains(w.Message, message)
				})
				if w.NeedsDrain || m.exists(ran) {
					t.Errorf("the agent has requested a drain or run a step: %+v", w)
				}
			}
			m.run("mkdir -p /etc/crio/policies /etc/containers")
			m.write("/etc/containers/policy.json", `{"default": [{"type": "reject"}]}`)
			work := m.admittedWork("r1", "one", v1alpha1.Interrupt{Type: v1alpha1.InterruptNoop})
			m.setWork(work)
			blockedBy("rejected by CRI-O's policy /etc/containers/policy.json")

			m.write("/etc/crio/policies/fettle-system.json", `{"default": [{"type": "sigstoreSigned", "keyPath": "/etc/key"}]}`)
			m.run("systemctl restart " + service)
			blockedBy("set work.images.ignoreSignatures")

			m.run("mv /bin/sh /usr/local/bin/sh; ln -sf /bin/dash /usr/local/bin/sh") // as on a host without a shell
			m.run("echo 'work: {images: {ignoreSignatures: true}}' >>/etc/fettle/nodeagent.yaml; systemctl restart " + service)
			blockedBy("no credentials for $CLOUD_KEY")

			m.run("mv /usr/local/bin/sh /bin/sh")
			m.write("/root/.cloud", "s3cret-file")
			work.Admission.Drained = true
			m.setWork(work)
			m.awaitWork("the work is complete", func(w fettlev1alpha1.WorkProgress) bool { return w.Status == v1alpha1.StatusComplete })
			if got := m.steps(); !slices.Equal(got, all) {
				t.Errorf("ran %q", got)
			}
			visible := m.run("cat /root/visible; journalctl --sync; journalctl --output=export; grep -r s3cret /run/fettle /var/lib/fettle /var/lib/skyhook /var/log/skyhook || true")
			if !strings.Contains(visible, "ExecStart=") || strings.Contains(visible, "s3cret") {
				t.Errorf("want the unit's properties, the journal and the files without a secret, got:\n%s", visible)
			}
			if left := m.run("systemctl list-units --all --no-legend 'fettle-plugin-*'; find /run/fettle -name 'plugin-*'"); left != "" {
				t.Errorf("left behind: %s", left)
			}
		})
	}
}
