package health_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/reasons"
)

var podsTime = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func TestFaultsCollectTheirPods(t *testing.T) {
	hardware := &fettlev1alpha1.HostHardware{
		GPUs:      []fettlev1alpha1.DeviceGroup{{Devices: []fettlev1alpha1.HostDevice{{Address: "gpu0", UUID: "GPU-0"}}}},
		RDMACards: []fettlev1alpha1.DeviceGroup{{Devices: []fettlev1alpha1.HostDevice{{Address: "nic0"}}}},
	}
	runs := map[string]health.Result{
		"ok":      {Verdict: health.OK, Reason: health.ReasonOK},
		"broken":  {Verdict: health.Fatal, Reason: "Broken", Subjects: "gpu0"},
		"uuid":    {Verdict: health.Fatal, Reason: "Broken", Subjects: "GPU-0"},
		"nic":     {Verdict: health.Fatal, Reason: "Broken", Subjects: "nic0"},
		"unnamed": {Verdict: health.Fatal, Reason: "Broken"},
		"hung":    {Verdict: health.Fatal, Reason: "Hung"},
		"hung0":   {Verdict: health.Fatal, Reason: "Hung", Subjects: "gpu0"},
		"low":     {Verdict: health.Degraded, Reason: "Low", Subjects: "gpu0"},
		"warm":    {Verdict: health.Degraded, Reason: "Warm", Subjects: "gpu0"},
	}
	// In a script, =a,b means that the kubelet lists these pods if it is queried. Two failing runs open a fault.
	for _, tc := range []struct {
		name, script, want string
		change             func(*health.Check)
		queries            int
	}{
		{name: "no fault", script: "ok =a"},
		{name: "a pod that fails before the threshold", script: "broken =a = broken =", want: "a", queries: 3},
		{name: "the reason changes before the threshold", script: "hung0 =a broken", want: "a", queries: 1},
		{name: "an earlier outlier", script: "broken =a ok =b broken broken =c", want: "c", queries: 2},
		{name: "a replacement pod", script: "broken broken =b =a,a broken", want: "b,a", queries: 2},
		{name: "a restart", script: "broken broken =a restart =b", want: "a,b", queries: 2},
		{name: "a reboot cures it", script: "broken broken =a reboot =b ok =c", want: "a", queries: 1},
		{name: "a reboot does not cure it", script: "broken broken =a reboot broken =b broken", want: "a,b", queries: 2},
		{name: "an ended fault keeps the first", script: "broken broken =z =a,b,c,d,e,f,g,h ok", want: "z,a,b,c,d,e,f,g", queries: 2},
		{name: "a repeat", script: "broken broken =a ok broken broken =b", want: "b", queries: 2},
		{name: "a fault that lets jobs finish", script: "low low =a", want: "a", queries: 1},
		{name: "a UUID", script: "uuid uuid =a", want: "a", queries: 1},
		{name: "the driver hangs", script: "hung =a hung restart =b", want: "a,b", queries: 2},
		{name: "an unknown GPU", script: "unnamed =a unnamed =a"},
		{name: "another part", script: "nic =a nic =a"},
		{name: "only information", script: "warm =a warm =a"},
		{name: "a dry run", script: "broken =a broken =a", change: func(c *health.Check) { c.DryRun = true }},
		{name: "a lowered severity", script: "broken =a broken =a", change: func(c *health.Check) { c.Severity = health.SeverityDegraded }},
		{name: "a silence", script: "broken =a broken =a", change: func(c *health.Check) {
			c.Silences = []fettlev1alpha1.SilencedFault{{Reason: "Broken", Expires: metav1.NewTime(podsTime.Add(time.Hour))}}
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			card := cardCheck()
			card.Flapping = health.Flapping{}
			card.Thresholds = health.Thresholds{Failure: 2, Success: 1}
			card.Reasons = append(card.Reasons, reasons.Reason{Name: "Hung", Severity: reasons.Fatal, Class: reasons.Broken, Driver: reasons.DriverFaulty})
			if tc.change != nil {
				tc.change(&card)
			}
			e := health.NewEngine(nil)
			queries := 0
			for step := range strings.FieldsSeq("restart ok " + tc.script) {
				switch pods, isList := strings.CutPrefix(step, "="); {
				case isList:
					for _, f := range e.GPUFaults() {
						queries++
						e.NotePods(health.GPUPods{ByPart: map[string][]string{f.Part: strings.Fields(strings.ReplaceAll(pods, ",", " "))}}, podsTime)
					}
				case step == "restart" || step == "reboot":
					var saved health.Snapshot
					encoded, _ := json.Marshal(e.Snapshot())
					if err := json.Unmarshal(encoded, &saved); err != nil {
						t.Fatal(err)
					}
					e = health.NewEngine([]health.Check{card})
					e.Restore(saved, health.Boot{ID: step}, podsTime)
					e.SetHardware(hardware, podsTime)
				default:
					e.Observe("card", runs[step], podsTime)
				}
			}
			var got []string
			for _, f := range e.Report().Faults {
				got = append(got, f.Pods...)
			}
			if strings.Join(got, ",") != tc.want || queries != tc.queries {
				t.Errorf("got %v after %d queries, want %q after %d", got, queries, tc.want, tc.queries)
			}
		})
	}
}

func TestHoldersWinWhenPodsDoNotFit(t *testing.T) {
	for _, tc := range []struct{ checks, nameLength int }{{1, 5}, {1, 300}, {8, 200}, {40, 50}} {
		var r health.Record
		for i := range tc.checks {
			card := cardCheck()
			card.Name = fmt.Sprint("card", i)
			r.Observe(&card, health.Observation{Result: health.Result{Verdict: health.Fatal, Reason: "Broken"}.About("gpu0")}, podsTime)
		}
		r.Observe(new(cardCheck()), health.Observation{Result: health.Result{Verdict: health.Degraded, Reason: "Low"}.About("gpu1")}, podsTime)
		var holders []string
		for round := range 10 {
			holders = nil
			for i := range 10 {
				holders = append(holders, fmt.Sprintf("n/%0*d", tc.nameLength, 10*round+i))
			}
			r.NotePods("gpu0", holders[:9], true)
			r.NotePods("gpu1", holders[9:], true)
		}
		list := r.List()
		if encoded, _ := json.Marshal(list); len(list) != tc.checks+1 || len(encoded) > health.MaxFaultBytes || len(list[0].Pods) > 64 {
			t.Fatalf("%+v: %d faults in %d bytes, the first with %d pods", tc, len(list), len(encoded), len(list[0].Pods))
		}
		for _, pod := range holders {
			if !slices.Contains(list[0].Pods, pod) && !slices.Contains(list[tc.checks].Pods, pod) {
				t.Errorf("%+v: holder %s is missing", tc, pod)
			}
		}
		if first := fmt.Sprintf("n/%0*d", tc.nameLength, 0); tc.checks == 1 && list[0].Pods[0] != first {
			t.Errorf("%+v: the first pod is %s", tc, list[0].Pods[0])
		}
	}
}

func TestFaultEqualComparesEveryStoredField(t *testing.T) {
	samples := []any{true, int32(1), "x", []string{"x"}, podsTime, metav1.NewTime(podsTime), new(metav1.NewTime(podsTime)), &fettlev1alpha1.Evidence{}}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[health.Fault]()) {
		if field.Anonymous || !field.IsExported() {
			continue
		}
		var f health.Fault
		for _, sample := range samples {
			if v := reflect.ValueOf(sample); v.CanConvert(field.Type) {
				reflect.ValueOf(&f).Elem().FieldByIndex(field.Index).Set(v.Convert(field.Type))
			}
		}
		if same := f; f.Equal(health.Fault{}) || !f.Equal(same) {
			t.Errorf("%s is not compared", field.Name)
		}
	}
}

func TestEndedFaultsLeaveSpaceForHolders(t *testing.T) {
	var r health.Record
	broken := health.Observation{Result: health.Result{Verdict: health.Fatal, Reason: "Broken"}.About("gpu0")}
	for i := range 60 {
		card := cardCheck()
		card.Name = fmt.Sprint("card", i)
		r.Observe(&card, broken, podsTime)
		r.Observe(&card, health.Observation{Verdict: health.OK}, podsTime)
	}
	r.Observe(new(cardCheck()), broken, podsTime)
	holders := []string{"a/" + strings.Repeat("x", 200), "b/" + strings.Repeat("x", 200)}
	r.NotePods("gpu0", holders, true)
	if list := r.List(); len(list) > 60 || !slices.Equal(list[0].Pods, holders) {
		t.Errorf("%d faults, and the open one has the pods %v", len(list), list[0].Pods)
	}
}
