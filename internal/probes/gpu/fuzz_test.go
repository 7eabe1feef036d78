package gpu

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
)

// Any output of nvmlprobe must evaluate to a declared reason.
func FuzzSamples(f *testing.F) {
	for _, seed := range []string{
		`{"step":"nvmlInit_v2"}`,
		`{"sample":{"failed":{"call":"dlopen","code":12,"text":"no such file"}}}`,
		`{"sample":{"devices":[{"pci":"0000:17:00.0","failures":[{"call":"nvmlDeviceGetUUID","code":15}],"recoveryAction":7,"ecc":{"enabled":true,"volatile":3},"remappedRows":{"pending":true},"links":[true,false],"linkErrors":{"recovery":9},"fabric":{"state":3,"status":999,"health":4522},"clockReasons":232,"temperature":{"gpu":90,"slowdown":89,"margin":-3,"slowdownMargin":-2,"memory":95,"memoryMax":95},"mig":{"enabled":true,"profiles":["1g.10gb"]},"processes":[1,2]}],"unreached":[{"index":1,"call":"x","code":16}]}}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, line []byte) {
		var m protocol.Message
		if json.Unmarshal(line, &m) != nil || m.Sample == nil {
			return
		}
		devices := m.Sample.Devices
		memory := memoryEvaluator{ECCWindow: time.Hour, ECCLife: 1, errors: map[string]eccErrors{}}
		clocks := clocksEvaluator{Window: time.Minute, Percent: 1, history: map[string][]clockObservation{}}
		hot := temperatureEvaluator{Clear: 3, hot: map[string]bool{}}
		for kind, got := range map[*probes.Kind]health.Result{
			&Devices: evaluateDevices([]string{gpuAddress}, *m.Sample, new(unknownErrorTracker).observe([]string{gpuAddress}, *m.Sample, start)), &Recovery: evaluateRecovery(devices, len(devices) > 1), &Memory: memory.evaluate(devices, start),
			&NVLink: newNVLinkEvaluator(NVLinkOptions{Errors: 1, Recoveries: 1, Window: time.Hour}).evaluate(devices, true, start),
			&Fabric: evaluateFabric(devices, true, false, nil), &Clocks: clocks.evaluate(devices, start), &Temperature: hot.evaluate(devices, start),
			&MIG: MIGOptions{Mode: "enabled", Profiles: []MIGProfile{"1x1g.10gb"}}.evaluate(devices), &DevicePlugin: evaluateAllocatable(1, devices),
		} {
			if err := kind.ValidateResult(got); err != nil || got.Message == "" {
				t.Errorf("%+v: %v", got, err)
			}
		}
	})
}
