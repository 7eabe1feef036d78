package runtime_test

import (
	"bytes"
	"os/exec"
	goruntime "runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/imagebuild"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/runtime"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func imagesCheck(h host, images ...string) probes.Probe {
	return build(h, runtime.Images, func(o *runtime.ImagesOptions) { o.Images = images })
}

// ctrImages runs "ctr images" in the namespace of Kubernetes.
func (c *containerd) ctrImages(args ...string) {
	c.t.Helper()
	args = append([]string{"--address", c.path(containerdSocket), "--namespace", "k8s.io", "images"}, args...)
	if output, err := exec.Command("ctr", args...).CombinedOutput(); err != nil {
		c.t.Fatalf("ctr %v: %v\n%s", args, err, output)
	}
}

// importImage stores a new image under its tag and its digest, as a pull does.
func (c *containerd) importImage(repository, tag string) (digest, id string) {
	c.t.Helper()
	image, err := random.Image(16, 1)
	must.NoError(c.t, err)
	config, err := image.ConfigFile()
	must.NoError(c.t, err)
	config.OS = "linux"
	config.Architecture = goruntime.GOARCH
	image, err = mutate.ConfigFile(image, config)
	must.NoError(c.t, err)
	imported, err := name.NewTag("example.com/imported:1")
	must.NoError(c.t, err)
	var archive bytes.Buffer
	must.NoError(c.t, imagebuild.WriteOCIArchive(&archive, imported, image))
	c.write("/image.tar", archive.String())
	manifest, err := image.Manifest()
	must.NoError(c.t, err)
	hash, err := image.Digest()
	must.NoError(c.t, err)
	c.ctrImages("import", "--no-unpack", c.path("/image.tar"))
	c.ctrImages("tag", imported.String(), repository+"@"+hash.String(), repository+":"+tag)
	return hash.String(), manifest.Config.Digest.Hex
}

func TestImagesInRealContainerd(t *testing.T) {
	tier.Root(t)
	c := startContainerd(t)
	const trainer = "registry.example.com:5000/ml/trainer"
	both := imagesCheck(c.host, "busybox", trainer+":v1")
	expect(t, c.awaitReason(both, runtime.ImagesMissing), health.Fatal, runtime.ImagesMissing, "missing images: busybox, "+trainer+":v1", "busybox", trainer+":v1")
	otherDigest, _ := c.importImage("docker.io/library/busybox", "latest")
	digest, id := c.importImage(trainer, "v1")
	c.awaitReason(both, health.ReasonOK)

	for image, want := range map[string]health.Verdict{
		"busybox:latest":               health.OK,
		"library/busybox":              health.OK,
		"docker.io/busybox":            health.OK,
		"busybox@" + otherDigest:       health.OK,
		trainer + "@" + digest:         health.OK,
		trainer + ":v2@" + digest:      health.OK, // the digest decides
		trainer + ":v1@" + otherDigest: health.Fatal,
		trainer:                        health.Fatal,
		"ml/trainer:v1":                health.Fatal,
		"busybox:1":                    health.Fatal,
		id[:12]:                        health.Fatal, // in a pod, this is a name and not the start of an ID
	} {
		if got := runProbe(t, imagesCheck(c.host, image), longTimeout); got.Verdict != want {
			t.Errorf("%s: got %+v, want %s", image, got, want)
		}
	}

	const allPresent = "all listed images are present"
	c.running.Signal(syscall.SIGSTOP)
	for c.runWithShortTimeout(imagesCheck(c.host, "busybox")).Reason != runtime.ImagesUnknown { // its threads stop one at a time
	}
	expect(t, c.runWithShortTimeout(both), health.OK, health.ReasonOK, allPresent)
	c.running.Kill()
	expect(t, runProbe(t, both, longTimeout), health.OK, health.ReasonOK, allPresent)

	c.start()
	c.awaitReason(imagesCheck(c.host, "busybox"), health.ReasonOK)
	c.ctrImages("remove", trainer+":v1")
	expect(t, c.awaitReason(both, runtime.ImagesMissing), health.Fatal, runtime.ImagesMissing, "missing images: "+trainer+":v1", trainer+":v1")
}

func TestImagesAreUnknownWithoutARuntime(t *testing.T) {
	expect(t, runProbe(t, imagesCheck(newHost(t), "busybox"), longTimeout), health.Unknown, runtime.ImagesUnknown, runtime.ErrNoRuntime.Error())
}

func TestImagesOptions(t *testing.T) {
	valid := func(images ...string) bool {
		ok := true
		runtime.ImagesOptions{Images: images}.Validate(func(string, string, ...string) { ok = false })
		return ok
	}
	digest := "@sha256:" + strings.Repeat("a", 64)
	for _, image := range []string{"busybox", "localhost:5000/a/b", "nvcr.io/nvidia/pytorch:25.01-py3", "busybox" + digest, "busybox:V1" + digest} {
		if !valid(image) {
			t.Errorf("%q was rejected", image)
		}
	}
	for _, image := range []string{"", "BusyBox", "busybox:", "busybox ", "busybox:*", "busybox@sha256:abc", "https://example.com/busybox", "/busybox"} {
		if valid(image) {
			t.Errorf("%q was accepted", image)
		}
	}
	if valid() || valid(slices.Repeat([]string{"busybox"}, 65)...) {
		t.Error("an empty or oversized list was accepted")
	}
}
