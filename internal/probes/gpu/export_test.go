package gpu

import (
	"os"
	"syscall"
	"testing"
)

// DenyControlNode makes opening /dev/nvidiactl fail as a device cgroup does, until the test ends.
func DenyControlNode(t *testing.T) {
	original := openControlNode
	openControlNode = func() (*os.File, error) { return nil, &os.PathError{Op: "open", Path: controlNode, Err: syscall.EPERM} }
	t.Cleanup(func() { openControlNode = original })
}
