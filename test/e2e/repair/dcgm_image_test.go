package repair

import (
	"os"
	"os/exec"
	"path/filepath"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/fettle-dev/fettle/test/must"
)

const (
	// hostEngine starts only if the dynamic loader finds the driver's libraries, and the driver's device and socket are in place.
	hostEngine = `#!/bin/sh
[ "$1" != --term ] || exec rm /tmp/engine
[ -z "$(LD_PRELOAD='libnvidia-ml.so.1 libcuda.so.1' cat /dev/nvidiactl /var/run/nvidia-persistenced/socket 2>&1)" ] && : > /tmp/engine
`
	// dcgmi reports the status in the host's /var/lib/diag for one hardware test.
	dcgmi = `#!/bin/sh
[ -e /tmp/engine ] || exit 235
[ "$1" = diag ] || exit 0
status=$(cat /root/var/lib/diag)
printf 'a long report must not hide the result %0400d\n' 1 2 3 4 5 6 7 8 9
printf '{"DCGM Diagnostic": {"test_categories": [{"category": "Hardware", "tests": [{"name": "memory", "results": [{"entity_id": 0, "status": "%s"}]}]}]}}' $status
[ $status != Fail ] || exit 226
`
	// startDriver mounts a root file system with its own /dev, as the GPU Operator's driver container does. Its C library does not work
	// in the package's image.
	startDriver = `#!/bin/sh -e
mkdir -p /run/container /run/nvidia/driver
mount -t tmpfs --make-private tmpfs /run/container
cd /run/container
lib=usr/lib/$(uname -m)-linux-gnu
mkdir -p dev usr/bin $lib run/nvidia-persistenced
mount -t tmpfs tmpfs dev
touch dev/null dev/nvidiactl run/nvidia-persistenced/socket $lib/libc.so.6
mount --bind /dev/null dev/null
for name in libnvidia-ml libcuda; do cp /$lib/libz.so.1 $lib/$name.so.580.1; ln -s $name.so.580.1 $lib/$name.so.1; done
cp /usr/bin/true usr/bin/nvidia-smi
mount --rbind /run/container /run/nvidia/driver
`
	enableDriver = `printf '[Service]\nType=oneshot\nExecStart=/usr/bin/start-driver\n[Install]\nWantedBy=multi-user.target\n' > /etc/systemd/system/driver.service
systemctl enable --now driver`
	installHostDriver = `cd /run/container; cp -dR --parents usr/bin/nvidia-smi usr/lib/*/libnvidia-* usr/lib/*/libcuda.* dev/nvidiactl run/nvidia-persistenced /`

	// buildLayer does what the example's Dockerfile does, on a base of this computer's tools.
	buildLayer = `mkdir -p root/bin root/tmp root/var; cd root; ln -s /run var/run; mv ../dcgmi ../nv-hostengine bin
for tool in cat dirname grep jq ln mkdir mktemp mount rm sed sh sleep timeout; do
	cp "$(command -v $tool)" bin/$tool
	cp --parents $(ldd bin/$tool | grep -o '/[^ ]*') .
done
cp -r "$0/package" skyhook-package
sed -n 's|^RUN \(sed .*\) /|\1 |p' "$0/Dockerfile" | sh -e
tar -cf ../layer.tar .`
)

// buildDCGMImage returns the package examples/gpu-test with stand-ins for DCGM.
func (c cluster) buildDCGMImage() v1.Image {
	c.t.Helper()
	dir := c.t.TempDir()
	must.NoError(c.t, os.WriteFile(filepath.Join(dir, "dcgmi"), []byte(dcgmi), 0o755))
	must.NoError(c.t, os.WriteFile(filepath.Join(dir, "nv-hostengine"), []byte(hostEngine), 0o755))
	build := exec.CommandContext(c.t.Context(), "sh", "-ec", buildLayer, c.Path("examples/gpu-test"))
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		c.t.Fatalf("build the image (tools/prepare installs jq): %v: %s", err, out)
	}
	layer, err := tarball.LayerFromFile(filepath.Join(dir, "layer.tar"))
	must.NoError(c.t, err)
	image, err := mutate.AppendLayers(empty.Image, layer)
	must.NoError(c.t, err)
	return image
}
