package fleet

import (
	"slices"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/parts"
)

func newSilentGPUServer() *Fleet {
	f := &Fleet{opts: Options{GPUs: 2}}
	setDefaults(&f.opts)
	f.agents = []*agent{newAgent(f, 0)}
	f.Silence(0)
	return f
}

func TestHardwareFaultsFeedTheirConditions(t *testing.T) {
	for _, c := range []struct {
		check, reason string
		want          []string
	}{
		{"bmc", "FanRedundancyLost", nil},
		{"bmc", "FanFailed", []string{fettlev1alpha1.ConditionNoServiceNeeded}},
		{"gpu-devices", "GPULost", []string{fettlev1alpha1.ConditionGPUHardwareHealthy, fettlev1alpha1.ConditionGPUReady, fettlev1alpha1.ConditionHealthy}},
		{"infiniband", "InfiniBandPortLost", []string{fettlev1alpha1.ConditionHealthy, fettlev1alpha1.ConditionNetworkReady, fettlev1alpha1.ConditionNoServiceNeeded}},
	} {
		f := newSilentGPUServer()
		if err := f.SetCheck(t.Context(), 0, Failure(c.check, c.reason)); err != nil {
			t.Fatal(err)
		}
		unverified, _ := f.agents[0].evidence()
		var got []string
		for _, u := range unverified {
			got = append(got, u.Type)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s makes %v False, want %v", c.reason, got, c.want)
		}
	}
}

func TestReplacePartChangesOneSerial(t *testing.T) {
	f := newSilentGPUServer()
	before := parts.Of(f.agents[0].hostStatus().Hardware)
	if err := f.ReplacePart(t.Context(), 0, CardAddress(1)); err != nil {
		t.Fatal(err)
	}
	added := slices.DeleteFunc(parts.Of(f.agents[0].hostStatus().Hardware), func(p fettlev1alpha1.Part) bool { return parts.Contains(before, p) })
	if len(added) != 1 || added[0].Address != CardAddress(1) {
		t.Errorf("the new parts are %v, want only the second card", added)
	}
}
