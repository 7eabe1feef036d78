package inventory

import (
	"testing"

	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	stored.ForEachGPUServer(t, func(t *testing.T, commit string) {
		dir := stored.AgentState(t, commit) + "/"
		stored.DecodeState(t, dir+seenFile, &record{})
		stored.DecodeState(t, dir+acceptedFile, &record{})
	})
}
