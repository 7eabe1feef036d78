package nodeconfig_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/test/conda"
	"github.com/fettle-dev/fettle/test/must"
)

const (
	policyFile = "/etc/containers/policy.json"
	crioSocket = "/run/crio/crio.sock"

	accept    = `{"type": "insecureAcceptAnything"}`
	reject    = `{"type": "reject"}`
	sigstore  = `{"type": "sigstoreSigned", "keyData": "a2V5", "signedIdentity": {"type": "matchRepository"}}`
	gpg       = `{"type": "signedBy", "keyType": "GPGKeys", "keyPath": "/dev/null"}`
	acceptAll = `{"default": [` + accept + `]}`
	rejectAll = `{"default": [` + reject + `]}`
)

// The verdicts, as a part of the agent's message.
const (
	accepted = "<nil>"
	rejected = "rejected by CRI-O's policy"
	unsigned = "set work.images.ignoreSignatures"
	invalid  = "policy is invalid; fix " + policyFile
)

// policyOf returns a policy with a default, and with pairs of a scope and its requirements for one transport.
func policyOf(fallback, transport string, pairs ...string) string {
	var scopes []string
	for i := 0; i < len(pairs); i += 2 {
		scopes = append(scopes, fmt.Sprintf("%q: [%s]", pairs[i], pairs[i+1]))
	}
	return fmt.Sprintf(`{"default": [%s], "transports": {%q: {%s}}}`, fallback, transport, strings.Join(scopes, ","))
}

type policyCase struct{ name, image, policy, want string }

func policyCases(digest, mirror string) []policyCase {
	const repository = "eu.registry.test/org/package"
	const tagged = repository + ":1.0.0"
	pinned := repository + "@" + digest
	only := func(scope string) string { return policyOf(reject, "docker", scope, accept) }
	openShift := fmt.Sprintf(`{"default": [%s], "transports": {"atomic": %[2]s, "docker": %[2]s, "docker-daemon": {"": [%s]}}}`,
		reject, `{"eu.registry.test": [`+accept+`], "docker.io/org": [`+sigstore+`]}`, accept)
	cases := []policyCase{
		{"default accepts", tagged, acceptAll, accepted},
		{"default rejects", tagged, rejectAll, rejected},
		{"other transport", tagged, policyOf(reject, "atomic", "", accept), rejected},
		{"unknown transport", tagged, policyOf(accept, "future", "", reject), accepted},
		{"part of a segment", tagged, only("eu.registry.test/or"), rejected},
		{"trailing slash", tagged, only("eu.registry.test/"), rejected},
		{"wildcard in a path", tagged, only("eu.registry.test/*"), rejected},
		{"wildcard needs a subdomain", tagged, only("*.eu.registry.test"), rejected},
		{"parent domain", tagged, only("registry.test"), rejected},
		{"other tag", tagged, only(repository + ":1.0"), rejected},
		{"digest", pinned, only(pinned), accepted},
		{"scope of a tag for a digest", pinned, only(tagged), rejected},
		{"scope of a digest for a tag", tagged, only(pinned), rejected},
		{"port", "eu.registry.test:5000/org/package:1.0.0", only("eu.registry.test:5000"), accepted},
		{"other port", "eu.registry.test:5000/org/package:1.0.0", only("eu.registry.test"), rejected},
		{"wildcard ignores the port", "eu.registry.test:5000/org/package:1.0.0", only("*.registry.test"), accepted},
		{"short name", "package:1.0.0", only("docker.io/library/package:1.0.0"), accepted},
		{"short scope", "docker.io/package:1.0.0", only("docker.io/package"), rejected},
		{"old name of Docker Hub", "index.docker.io/org/package:1.0.0", only("docker.io/org"), accepted},
		{"old name as a scope", "org/package:1.0.0", only("index.docker.io"), rejected},
		{"subdomains of Docker Hub", "org/package:1.0.0", only("*.docker.io"), rejected},
		{"allowed mirror", tagged, only(mirror), rejected},
		{"rejected mirror", tagged, policyOf(accept, "docker", mirror, reject), accepted},
		{"accept and reject", tagged, policyOf(accept+","+reject, "docker"), rejected},
		{"reject and signature", tagged, policyOf(reject+","+gpg, "docker"), rejected},
		{"accept and signature", tagged, policyOf(accept+","+gpg, "docker"), unsigned},
		{"base layer", tagged, policyOf(`{"type": "signedBaseLayer", "baseLayerIdentity": {"type": "matchExact"}}`, "docker"), rejected},
		{"OpenShift allows", tagged, openShift, accepted},
		{"OpenShift does not list", "package:1.0.0", openShift, rejected},
		{"OpenShift requires a signature", "org/package:1.0.0", openShift, unsigned},
		{"empty file", tagged, "", invalid},
		{"no default", tagged, "{}", invalid},
		{"truncated", tagged, acceptAll[:20], invalid},
		{"two documents", tagged, acceptAll + rejectAll, invalid},
		{"byte order mark", tagged, "\uFEFF" + acceptAll, invalid},
		{"misspelled key", tagged, strings.Replace(policyOf(accept, "docker"), "transports", "Transports", 1), invalid},
		{"null transport", tagged, strings.Replace(policyOf(accept, "docker"), "{}", "null", 1), invalid},
		{"duplicate scope", tagged, policyOf(accept, "docker", "", reject, "", accept), invalid},
		{"duplicate type", tagged, policyOf(`{"type": "reject", "type": "insecureAcceptAnything"}`, "docker"), invalid},
		{"accept with a key", tagged, policyOf(`{"type": "insecureAcceptAnything", "keyPath": "/k"}`, "docker"), invalid},
		{"no requirement", tagged, policyOf(accept, "docker", "", ""), invalid},
		{"unknown type in another scope", tagged, policyOf(accept, "docker", "other.test", `{"type": "future"}`), invalid},
	}
	precedence := []string{tagged, repository, "eu.registry.test/org", "eu.registry.test", "*.registry.test", "*.test", "", "other.test"}
	for i, wider := range precedence[1:] {
		scope := precedence[i]
		cases = append(cases,
			policyCase{"accepting before " + wider, tagged, policyOf(reject, "docker", wider, reject, scope, accept), accepted},
			policyCase{"rejecting before " + wider, tagged, policyOf(accept, "docker", scope, reject, wider, accept), rejected})
	}
	return cases
}

func (n *node) wantVerdict(t *testing.T, want, imageName string, others ...image.Source) {
	t.Helper()
	if got := fmt.Sprint(image.Registry{Node: n.Node}.CheckPolicy(imageName, others...)); !strings.Contains(got, want) {
		t.Errorf("got %s, want %q", got, want)
	}
}

func TestPolicyVerdicts(t *testing.T) {
	for _, tc := range policyCases("sha256:"+strings.Repeat("1", 64), "mirror.test") {
		t.Run(tc.name, func(t *testing.T) {
			n := newNode(t)
			n.write(crioSocket, "")
			n.write(policyFile, tc.policy)
			n.wantVerdict(t, tc.want, tc.image)
			n.TrustOnly = true
			n.wantVerdict(t, tc.want, tc.image)
			n.IgnoreSignatures = true
			n.wantVerdict(t, strings.Replace(tc.want, unsigned, accepted, 1), tc.image)
		})
	}
}

func TestPolicyCoversAVersionThatIsNoTag(t *testing.T) {
	n := newNode(t)
	n.write(crioSocket, "")
	n.write(policyFile, policyOf(accept, "docker", "registry.test", reject))
	n.wantVerdict(t, rejected, "registry.test/package:1.0.0+b1")
}

func TestPolicyAppliesWhileTheRuntimeIsUnknown(t *testing.T) {
	n := newNode(t)
	n.write("/etc/crio/crio.conf", "")
	n.write("/etc/containerd/config.toml", "")
	n.write(policyFile, rejectAll)
	n.wantVerdict(t, rejected, "package:1.0.0")
}

// skopeo evaluates policies with the same library as CRI-O.
func TestPolicyVerdictsMatchSkopeo(t *testing.T) {
	binary := filepath.Join(conda.ForTest(t, "skopeo=1.22.0"), "skopeo")
	n := newNode(t)
	s := newServer(t, serverOptions{})
	registries := ""
	for _, prefix := range []string{"eu.registry.test/org", "eu.registry.test:5000/org", "docker.io/org", "docker.io/library"} {
		registries += fmt.Sprintf("[[registry]]\nprefix = %q\nlocation = %q\ninsecure = true\n", prefix, s.address+"/org")
	}
	n.write("/registries.conf", registries)
	n.write(crioSocket, "")
	messages := map[string]string{accepted: "Writing manifest", rejected: "rejected by policy|signedBaseLayer", unsigned: "signature was required", invalid: "invalid policy"}
	copyImage := func(t *testing.T, policy, from, to, want string) {
		t.Helper()
		n.write(policyFile, policy)
		cmd := exec.CommandContext(t.Context(), binary, "--policy", n.Host.Path(policyFile), "--registries-conf", n.Host.Path("/registries.conf"), "copy", from, to)
		// The proxy keeps all requests on loopback. As root, skopeo would keep a cache in /var/lib/containers.
		cmd.Env = []string{"HOME=" + t.TempDir(), "HTTPS_PROXY=" + s.URL, "HTTP_PROXY=" + s.URL, "_CONTAINERS_ROOTLESS_UID=1000"}
		if out, err := cmd.CombinedOutput(); (err == nil) != (want == accepted) || !regexp.MustCompile(messages[want]).Match(out) {
			t.Errorf("skopeo copy %s with %s: %v: %s; want %q", from, policy, err, out, messages[want])
		}
	}
	for _, tc := range policyCases(s.digest, s.address) {
		t.Run(tc.name, func(t *testing.T) { copyImage(t, tc.policy, "docker://"+tc.image, "dir:"+t.TempDir(), tc.want) })
	}
	for _, transport := range []string{"oci", "oci-archive", "docker-archive"} {
		t.Run(transport, func(t *testing.T) {
			dir := t.TempDir()
			file := filepath.Join(dir, "image")
			copyImage(t, acceptAll, "docker://eu.registry.test/org/package:1.0.0", transport+":"+file, accepted)
			source, err := image.FileSource(file, file)
			must.NoError(t, err)
			scopes := map[string]string{"": rejected, dir: rejected, file: rejected, dir + "/im": accepted}
			if transport == "docker-archive" { // it has no other scopes
				scopes = map[string]string{"": rejected}
			}
			for scope, want := range scopes {
				copyImage(t, policyOf(accept, transport, scope, reject), transport+":"+file, "dir:"+t.TempDir(), want)
				n.wantVerdict(t, want, "package:1.0.0", source)
			}
		})
	}
}

func TestWhichPolicyApplies(t *testing.T) {
	type files = map[string]string
	const dropIn = "/etc/crio/crio.conf.d/10-crio.conf"
	const own = "[crio.image]\nsignature_policy = '/own.json'"
	for name, tc := range map[string]struct {
		files files
		want  string
	}{
		"no policy":                {files{crioSocket: ""}, accepted},
		"only Podman":              {files{policyFile: rejectAll}, accepted},
		"containerd":               {files{"/run/containerd/containerd.sock": "", dropIn: "[", policyFile: rejectAll}, accepted},
		"kubelet uses containerd":  {files{crioSocket: "", "/var/lib/kubelet/config.yaml": "containerRuntimeEndpoint: unix:///run/containerd/containerd.sock", policyFile: rejectAll}, accepted},
		"CRI-O has not started":    {files{dropIn: "", policyFile: rejectAll}, rejected},
		"CRI-O at another socket":  {files{dropIn: "[crio.api]\nlisten = '/run/c.sock'", "/var/lib/kubelet/config.yaml": "containerRuntimeEndpoint: unix:///run/c.sock", policyFile: rejectAll}, rejected},
		"root's policy":            {files{crioSocket: "", "/root/.config/containers/policy.json": rejectAll, policyFile: acceptAll}, rejected},
		"vendor's policy":          {files{crioSocket: "", "/usr/share/containers/policy.json": rejectAll}, rejected},
		"signature_policy":         {files{dropIn: own, "/own.json": acceptAll, policyFile: rejectAll}, accepted},
		"missing signature_policy": {files{dropIn: own, policyFile: acceptAll}, "/own.json"},
		"variable":                 {files{dropIn: own, "/etc/sysconfig/crio": `CONTAINER_SIGNATURE_POLICY="/env.json"`, "/env.json": rejectAll}, rejected},
		"flag":                     {files{dropIn: own, "/proc/7/comm": "crio", "/proc/7/cmdline": "crio\x00--signature-policy\x00/flag.json", "/flag.json": rejectAll}, rejected},
		"our namespace":            {files{dropIn: own, "/own.json": rejectAll, "/etc/crio/policies/fettle-system.json": acceptAll}, accepted},
		"another namespace":        {files{policyFile: rejectAll, "/etc/crio/policies/default.json": acceptAll}, rejected},
		"signature_policy_dir":     {files{dropIn: "[crio.image]\nsignature_policy_dir = '/p'", "/p/fettle-system.json": rejectAll, policyFile: acceptAll}, rejected},
		"invalid configuration":    {files{dropIn: "[", policyFile: acceptAll}, dropIn},
		"policy is a directory":    {files{crioSocket: "", policyFile + "/file": ""}, policyFile},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.Namespace = "fettle-system"
			for file, content := range tc.files {
				n.write(file, content)
			}
			n.wantVerdict(t, tc.want, "registry.test/package:1.0.0")
		})
	}
}

func FuzzPolicy(f *testing.F) {
	for _, tc := range policyCases("", "") {
		f.Add(tc.policy, tc.image)
	}
	f.Fuzz(func(t *testing.T, policy, imageName string) {
		n := newNode(t)
		n.write(crioSocket, "")
		n.write(policyFile, policy)
		mayAccept := strings.Contains(policy, "insecureAcceptAnything") || strings.Contains(policy, `\u`)
		if err := (image.Registry{Node: n.Node}).CheckPolicy(imageName); err == nil && !mayAccept {
			t.Errorf("%s accepts %s", policy, imageName)
		}
	})
}
