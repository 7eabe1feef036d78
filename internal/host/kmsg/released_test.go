package kmsg

import (
	"testing"

	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	dir := stored.AgentState(t, "704b3b14") + "/"
	stored.DecodeState(t, dir+"kernel-log.json", &stateFile{})
}
