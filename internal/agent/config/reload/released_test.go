package reload

import (
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	const path = "/srv/fettle/nodeagent.yaml"
	dir := stored.AgentState(t, "44fdc58c")
	stored.EqualState(t, filepath.Join(dir, lastGoodFile), lastGood{Path: path, Content: string(loadLastGood(dir, path))})
}
