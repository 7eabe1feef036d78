package fleet

import (
	"maps"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestNameBelongsToOneRelease(t *testing.T) {
	const byAnn = `maintenances: [{metadata: {annotations: {released-by.fettle.dev/1: ann}}, spec: {released: true}}]`
	for name, test := range map[string]struct{ change, want string }{
		"a hold":                         {`{}`, "ann"},
		"a quarantine":                   {`{spec: {releaseRequests: 1}, status: {releaseReason: ` + string(fettlev1alpha1.ReleasedByUser) + `}}`, "ann"},
		"a later release without a name": {`{spec: {releaseRequests: 2}}`, ""},
		"a later release with a name":    {`{metadata: {annotations: {released-by.fettle.dev/2: bob}}, spec: {releaseRequests: 2}}`, "bob"},
		"forced without a name":          {`{spec: {cancelled: true}}`, ""},
		"ended by a new part":            {`{status: {releaseReason: PartReplaced}}`, ""},
	} {
		o := cluster(t, requested, byAnn, "maintenances: ["+test.change+"]")
		if got := SummarizeMaintenance(&o.Maintenances[0]).ReleasedBy; got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

const rememberedXid = `hosts: [{status: {faults: [{check: gpu-xid, reason: XidFatal, part: "0000:1b:00.0", serial: S1, class: Broken,
  start: "2026-01-01T10:00:00Z", remembered: true, releaseID: r1}], hardware: {gpus: [{devices: [{address: "0000:1b:00.0", serial: S1}]}]}}}]`

func TestNameOfAFaultsReleaseOutlastsItsReturn(t *testing.T) {
	o := cluster(t, rememberedXid)
	host := &o.Hosts[0]
	entry := &host.Status.Faults[0]
	host.Annotations = map[string]string{"released-by.fettle.dev/0badf00d-1": "of a dropped fault", "other": "stays"}
	release := func(user string) {
		for key, name := range FaultReleaseNames(host, user) {
			delete(host.Annotations, key)
			if name, isSet := name.(string); isSet {
				host.Annotations[key] = name
			}
		}
		entry.End = new(metav1.NewTime(entry.Start.Add(time.Minute)))
		entry.EndedBy = fettlev1alpha1.FaultReleased
	}
	expect := func(latest, earlier string) {
		t.Helper()
		if f := o.NodeHistory("a", nil, time.Time{}).Faults[0]; f.ReleasedBy != latest || f.EarlierReleasedBy != earlier {
			t.Errorf("got %q and earlier %q, want %q and %q", f.ReleasedBy, f.EarlierReleasedBy, latest, earlier)
		}
	}
	release("ann")
	expect("ann", "")
	if want := (map[string]string{faultKey(*entry): "ann", "other": "stays"}); !maps.Equal(host.Annotations, want) {
		t.Errorf("got the annotations %v", host.Annotations)
	}
	entry.FirstStart = new(entry.Start)
	entry.Start = metav1.NewTime(entry.Start.Add(time.Hour))
	entry.End, entry.EndedBy = nil, ""
	expect("", "ann")
	release("")
	expect("", "ann")
}

func TestUnchangedParts(t *testing.T) {
	type texts = []string
	const (
		forgotten = `hosts: [{status: {faults: []}}]`
		newGPU    = `hosts: [{status: {hardware: {gpus: [{devices: [{serial: S2}]}]}}}]`
		same      = "GPU 0000:1b:00.0 has not changed since XidFatal: it has the same serial number, S1"
	)
	saved := func(reason string) texts {
		return texts{forgotten, requested, started, asRepair, ended, `maintenances: [{status: {phase: Quarantined, trigger: {check: gpu-xid, reason: ` + reason + `},
  evidence: {faultyParts: [{kind: GPU, address: "0000:1b:00.0", serial: S1}]}}}]`}
	}
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"the same part":                    {nil, same},
		"a new part":                       {texts{newGPU}, ""},
		"a silent agent":                   {texts{silent}, ""},
		"only the quarantine has it":       {saved("XidFatal"), same},
		"both have it":                     {saved("XidFatal")[1:], same},
		"a new part during the quarantine": {append(saved("XidFatal"), newGPU), ""},
		"moved to another slot":            {append(saved("XidFatal"), `hosts: [{status: {hardware: {gpus: [{devices: [{address: "0000:2b:00.0"}]}]}}}]`), strings.Replace(same, "1b", "2b", 1)},
		"a fault that reseating cures":     {saved("GPULost"), ""},
	} {
		if got := strings.Join(cluster(t, append(texts{rememberedXid}, test.changes...)...).UnchangedParts("a"), "; "); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
