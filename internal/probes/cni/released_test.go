package cni

import (
	"testing"

	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	file := stored.AgentState(t, "d2062c16") + "/baselines.json"
	var flannel flannelProbe
	stored.DecodeState(t, file, &flannel.ran, "seen", flannelBaseline)
	stored.DecodeState(t, file, &multusRecord{}, "seen", multusBaseline)
	var daemon dependency
	stored.DecodeState(t, file, &daemon.baseline, "seen", "cni-daemon//run/flannel/subnet.env")
}
