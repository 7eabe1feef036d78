package realnodes

import (
	"context"
	"os"
	"path/filepath"

	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/programs"
)

var containerd2 = programs.Pinned{Name: "containerd", Dir: "test/realnodes/dra/pinned", Module: "github.com/containerd/containerd/v2"}

// containerd2Binds returns the mounts that replace Debian's containerd, which is too old for CDI. The node keeps Debian's unit and
// runc. It needs the network unless the binaries are cached.
func containerd2Binds(ctx context.Context) ([]machines.Bind, error) {
	const daemon, shim = "containerd", "containerd-shim-runc-v2"
	binaries, err := containerd2.Compile(ctx, os.Stderr, containerd2.Module+"/cmd/"+daemon, containerd2.Module+"/cmd/"+shim)
	if err != nil {
		return nil, err
	}
	return []machines.Bind{
		{Source: filepath.Join(binaries, daemon), Target: "/usr/bin/" + daemon},
		{Source: filepath.Join(binaries, shim), Target: "/usr/bin/" + shim},
	}, nil
}
