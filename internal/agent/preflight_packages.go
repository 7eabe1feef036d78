package agent

import (
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/work"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// checkStepBinary searches for fettle-step. It is not required, because checks run without it.
func checkStepBinary(c config.Work) Finding {
	f := Finding{Need: "fettle-step"}
	file, err := work.FindStep(c)
	switch {
	case err == nil:
		f.OK, f.Detail = true, file
	case c.Disabled:
		f.OK, f.Detail = true, "not needed, because work.disabled is set"
	default:
		f.Detail = err.Error()
	}
	return f
}

// checkPackageDirs checks that the package and log directories are writable.
func checkPackageDirs(host *hostfs.Root, c config.Work) Finding {
	f := Finding{Need: "package directories"} // optional: only packages need them
	for _, dirPath := range []string{c.PackageRoot, c.LogRoot} {
		if err := tryWriteDir(host, dirPath); err != nil {
			f.Detail = err.Error() + "; in a pod, mount the host's " + dirPath + " at the same path"
			return f
		}
	}
	f.OK, f.Detail = true, c.PackageRoot+" and "+c.LogRoot+" are writable"
	return f
}

func tryWriteDir(host *hostfs.Root, dirPath string) error {
	resolved, err := host.Resolve(dirPath)
	if err != nil {
		return err
	}
	return tryWrite(host.Writable(resolved))
}

// checkFileOwnership checks that the agent can create files with any owner and mode, which it needs to unpack images.
func checkFileOwnership(dir string) Finding {
	f := Finding{Need: "files of any owner"}
	if err := tryOwner(dir); err != nil {
		f.Detail = err.Error() + "; unpacking an image preserves the owners of its files"
		return f
	}
	f.OK, f.Detail = true, "can be created and changed"
	return f
}
