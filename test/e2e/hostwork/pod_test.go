package hostwork_test

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// addNonRootFiles adds files with other owners than root to an image: a directory that only its owner can write, a file
// in it, and a setgid binary.
func addNonRootFiles(t *testing.T, image v1.Image) v1.Image {
	t.Helper()
	var content bytes.Buffer
	w := tar.NewWriter(&content)
	for _, h := range []*tar.Header{
		{Typeflag: tar.TypeDir, Name: "home/", Mode: 0o755},
		{Typeflag: tar.TypeDir, Name: "home/user/", Mode: 0o700, Uid: 1000, Gid: 1000},
		{Typeflag: tar.TypeReg, Name: "home/user/file", Mode: 0o600, Uid: 1000, Gid: 1000},
		{Typeflag: tar.TypeReg, Name: "home/program", Mode: 0o2755, Gid: 42},
	} {
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content.Bytes())), nil })
	if err != nil {
		t.Fatal(err)
	}
	if image, err = mutate.AppendLayers(image, layer); err != nil {
		t.Fatal(err)
	}
	return image
}

// containerProperties returns systemd properties that give a command the same privileges as the DaemonSet's container,
// except for the capability or mount named by without.
func containerProperties(t *testing.T, without string) (properties []string) {
	t.Helper()
	text, err := os.ReadFile("../../../deploy/daemonset/30-daemonset.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var set appsv1.DaemonSet
	if err := yaml.UnmarshalStrict(text, &set); err != nil {
		t.Fatal(err)
	}
	pod := set.Spec.Template.Spec
	c := pod.Containers[0]
	var capabilities []string
	for _, name := range c.SecurityContext.Capabilities.Add {
		if "CAP_"+string(name) != without {
			capabilities = append(capabilities, "CAP_"+string(name))
		}
	}
	properties = []string{
		"RootDirectory=/srv/image", "NoNewPrivileges=yes", "BindPaths=/proc /dev", "BindReadOnlyPaths=/etc/fettle /srv/image/usr:/usr",
		"CapabilityBoundingSet=" + strings.Join(capabilities, " "),
	}
	for _, e := range append(c.Env, corev1.EnvVar{Name: "FETTLE_NODE_NAME", Value: "member"}) {
		if e.Value != "" {
			properties = append(properties, "Environment="+e.Name+"="+e.Value)
		}
	}
	for _, m := range c.VolumeMounts {
		i := slices.IndexFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == m.Name })
		if host := pod.Volumes[i].HostPath; host != nil && m.MountPath != without {
			bind := "BindPaths="
			if m.ReadOnly {
				bind = "BindReadOnlyPaths="
			}
			properties = append(properties, bind+host.Path+":"+m.MountPath)
		}
	}
	return properties
}

// preparePod stops the agent's unit and creates the root directory of its container.
func (m *clusterNode) preparePod() {
	m.run("systemctl disable --now " + unit + "; rm -rf /var/lib/fettle; mkdir -p /srv/image/host /srv/image/run/dbus /srv/image/run/fettle /srv/image/proc /srv/image/dev /srv/image/etc/fettle " +
		"/srv/image/var/lib/fettle /srv/image/var/lib/skyhook /srv/image/var/log/skyhook /srv/image/usr/bin /var/lib/fettle /var/lib/skyhook /var/log/skyhook /run/fettle; " +
		"cp /usr/bin/nodeagent /usr/bin/fettle-step /srv/image/usr/bin/")
}

// startPod runs the agent as the unit "pod".
func (m *clusterNode) startPod(t *testing.T) {
	agent := "[Service]\nExecStart=/usr/bin/nodeagent run --config=/etc/fettle/nodeagent.yaml\n" + strings.Join(containerProperties(t, ""), "\n") + "\n"
	if err := m.WriteFile(t.Context(), "/etc/systemd/system/pod.service", agent, 0o644); err != nil {
		t.Fatal(err)
	}
	m.run("systemctl daemon-reload; systemctl start pod")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(m.run("journalctl --no-pager --unit=pod | tail -50"))
		}
	})
}

// fromAPod checks that the agent can apply a package with only the privileges that the DaemonSet's manifest grants.
func fromAPod(t *testing.T, m *clusterNode) {
	m.preparePod()
	preflight := func(t *testing.T, without, need string) (ok bool, detail string) {
		t.Helper()
		args := []string{"systemd-run", "--quiet", "--pipe", "--wait"}
		for _, p := range containerProperties(t, without) {
			args = append(args, "--property="+p)
		}
		out, err := m.Exec(t.Context(), append(args, "/usr/bin/nodeagent", "preflight", "--config=/etc/fettle/nodeagent.yaml", "--output=json")...)
		var response struct {
			Findings []struct {
				Need, Detail string
				OK           bool
			}
		}
		at := max(strings.Index(out, "{\n"), 0)
		if json.NewDecoder(strings.NewReader(out[at:])).Decode(&response) != nil || len(response.Findings) == 0 {
			t.Fatalf("%v: %s", err, out)
		}
		for _, f := range response.Findings {
			if f.Need == need {
				return f.OK, f.Detail
			}
		}
		t.Fatalf("preflight has no finding for %q: %s", need, out)
		return false, ""
	}
	for _, without := range []string{"CAP_CHOWN", "CAP_DAC_OVERRIDE", "CAP_FOWNER", "CAP_FSETID"} {
		if ok, detail := preflight(t, without, "files of any owner"); ok || !strings.Contains(detail, without) {
			t.Errorf("without %s: ok = %t, detail = %s", without, ok, detail)
		}
	}
	for _, without := range []string{"/var/lib/skyhook", "/var/log/skyhook"} {
		if ok, detail := preflight(t, without, "folders of packages"); ok || !strings.Contains(detail, without) {
			t.Errorf("without %s: ok = %t, detail = %s", without, ok, detail)
		}
	}
	for _, need := range []string{"files of any owner", "folders of packages"} {
		if ok, detail := preflight(t, "", need); !ok {
			t.Errorf("%s: %s", need, detail)
		}
	}
	m.startPod(t)
	work := m.admittedWork("r1", "one", v1alpha1.Interrupt{Type: v1alpha1.InterruptNoop})
	work.NodeWright, work.UID = "pod", "another"
	work.Admission.Drained = true
	work.Packages[0].Config = m.configure("gpu", map[string]string{"config.sh": "echo configured"})
	m.setWork(work)
	m.awaitWork("the work is complete", func(w fettlev1alpha1.WorkProgress) bool {
		return w.NodeWright == "pod" && w.Status == v1alpha1.StatusComplete
	})
	if got := m.steps(); !slices.Equal(got, all) {
		t.Errorf("ran %q", got)
	}
	if owner := m.run("find /var/lib/fettle/work/images -path '*/home/*' -type f | xargs stat --format=%u:%g:%a"); !strings.Contains(owner, "1000:1000:600") || !strings.Contains(owner, "0:42:2755") {
		t.Errorf("the unpacked files have the wrong owners or modes: %s", owner)
	}
}
