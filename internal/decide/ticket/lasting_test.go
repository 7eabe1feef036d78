package ticket

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// Checks of a Host.
const (
	lostGPU    = "{check: gpu-devices, reason: GPULost, status: fatal, class: Broken}"
	lostPort   = "{check: infiniband, reason: InfiniBandPortLost, status: fatal, class: NeedsService}"
	failedFan  = "{check: bmc, reason: FanFailed, status: degraded, class: NeedsService}"
	wornGPU    = "{check: gpu-memory, reason: RowRemapFailed, status: fatal, class: Broken}"
	notDriven  = "{check: gpu-driver, reason: GPUNotDriven, status: fatal, class: NotHardware, condition: fettle.dev/GPUReady}"
	noFabric   = "{check: gpu-fabric, reason: FabricManagerDown, status: fatal, class: Broken}"
	noPlugin   = "{check: gpu-device-plugin, reason: DevicePluginDown, status: degraded, class: ForInformation}"
	noSandbox  = "{check: pod-sandboxes, reason: PodsCannotStart, status: fatal, class: NotHardware}"
	invalidCNI = "{check: cni-config, reason: CNIConfigInvalid, status: fatal, class: NotHardware, condition: fettle.dev/NetworkReady}"
	hotGPU     = "{check: gpu-temperature, reason: GPUTooHot, status: degraded, class: ForInformation}"
)

// Parts of a Node.
const (
	offersGPUs   = `status: {allocatable: {nvidia.com/gpu: "8"}}`
	withdrewGPUs = `status: {allocatable: {nvidia.com/gpu: "0"}}`
)

// Parts of a Maintenance.
const (
	repairsGPU             = `{metadata: {creationTimestamp: "2026-01-01T11:30:00Z"}, spec: {urgency: Urgent, repair: {when: [{reasons: [GPULost]}]}, steps: [{reboot: {}}]}}`
	finishesJobs           = "spec: {repair: {finishJobs: true, when: [{reasons: [ECCErrors]}]}}"
	started                = `status: {phase: Working, startTime: "2026-01-01T11:40:00Z", admission: {}}`
	whenIdleSinceYesterday = `{metadata: {creationTimestamp: "2025-12-31T12:00:00Z"}, spec: {whenIdle: true}}`
	inIncident             = `metadata: {annotations: {fettle.dev/shared-cause: '{"reason":"GPULost","since":"2026-01-01T11:30:00Z"}'}}`
)

func waitsFor(reason string) string { return "status: {waitingFor: {reason: " + reason + "}}" }

func cordonedAt(clock string) string {
	return `{metadata: {annotations: {fettle.dev/foreign-cordon-time: "2026-01-01T` + clock + `:00Z"}}, spec: {unschedulable: true}}`
}

func parse[T any](t *testing.T, parts ...string) *T {
	object := new(T)
	for _, part := range parts {
		must.NoError(t, yaml.UnmarshalStrict([]byte(part), object))
	}
	return object
}

// add adds a node whose check has failed for some time. check may be empty.
func (f *Fleet) add(t *testing.T, check string, age time.Duration, nodeParts ...string) string {
	node := parse[corev1.Node](t, nodeParts...)
	node.Name = fmt.Sprint("n", len(f.Nodes))
	host := fettlev1alpha1.Host{Name: node.Name}
	host.Status.Agent = &fettlev1alpha1.HostAgent{}
	if check != "" {
		c := parse[fettlev1alpha1.HostCheck](t, check)
		c.Since = metav1.NewTime(noon.Add(-age))
		host.Status.Health = &fettlev1alpha1.HostHealth{Checks: []fettlev1alpha1.HostCheck{*c}}
		node.Status.Conditions = []corev1.NodeCondition{{Type: fettlev1alpha1.ConditionHealthy, Status: corev1.ConditionFalse}}
	}
	f.Nodes = append(f.Nodes, *node)
	f.Hosts = append(f.Hosts, host)
	return node.Name
}

func TestLastingFault(t *testing.T) {
	type parts = []string
	for name, c := range map[string]struct {
		check        string
		young        bool
		node, repair parts
		want         bool
	}{
		"broken hardware":                     {check: lostGPU, want: true},
		"a fault of 29 minutes":               {check: lostGPU, young: true},
		"hardware that needs service":         {check: failedFan, want: true},
		"a node that cannot run pods":         {check: noSandbox, want: true},
		"information":                         {check: hotGPU, node: parts{offersGPUs}},
		"a network plugin":                    {check: invalidCNI, node: parts{offersGPUs}},
		"the driver of a GPU node":            {check: notDriven, node: parts{withdrewGPUs}, want: true},
		"the driver of a new node":            {check: notDriven},
		"the fabric of a GPU node":            {check: noFabric, node: parts{offersGPUs}, want: true},
		"the fabric of a new node":            {check: noFabric},
		"a device plugin that has stopped":    {check: noPlugin, node: parts{withdrewGPUs}, want: true},
		"cordoned before the ticket":          {check: lostGPU, node: parts{cordonedAt("11:00")}},
		"cordoned after the ticket":           {check: lostGPU, node: parts{cordonedAt("11:59")}, want: true},
		"its repair runs":                     {check: lostGPU, repair: parts{repairsGPU, started}},
		"its repair is paused after a step":   {check: lostGPU, repair: parts{repairsGPU, started, waitsFor("PolicyPaused")}, want: true},
		"its repair waits for a slot":         {check: lostGPU, repair: parts{repairsGPU, waitsFor("MaxPerHour")}},
		"its repair waits for jobs":           {check: failedFan, repair: parts{repairsGPU, finishesJobs, waitsFor("NonInterruptPodsRunning")}},
		"jobs may hang on a lost GPU":         {check: lostGPU, repair: parts{repairsGPU, waitsFor("NonInterruptPodsRunning")}, want: true},
		"jobs may hang on a lost port":        {check: lostPort, repair: parts{repairsGPU, finishesJobs, waitsFor("NonInterruptPodsRunning")}, want: true},
		"jobs may hang where no pod starts":   {check: noSandbox, repair: parts{repairsGPU, finishesJobs, waitsFor("NonInterruptPodsRunning")}, want: true},
		"jobs may hang during a trial":        {check: lostPort, repair: parts{repairsGPU, finishesJobs, inIncident, waitsFor("SharedCause")}, want: true},
		"a lost port waits for a slot":        {check: lostPort, repair: parts{repairsGPU, finishesJobs, waitsFor("MaxActive")}},
		"its repair waits for approval":       {check: lostGPU, repair: parts{repairsGPU, waitsFor("Approval")}, want: true},
		"a storm keeps its jobs":              {check: lostGPU, repair: parts{repairsGPU, waitsFor("Storm")}, want: true},
		"an incident has no cure":             {check: lostGPU, repair: parts{repairsGPU, inIncident, waitsFor("SharedCause")}, want: true},
		"an incident keeps returning":         {check: lostGPU, repair: parts{repairsGPU, inIncident, waitsFor("MaxPerHour")}, want: true},
		"a trial that lets jobs finish":       {check: failedFan, repair: parts{repairsGPU, finishesJobs, inIncident, waitsFor("SharedCause")}},
		"an open node lacks a slot for a day": {check: failedFan, repair: parts{repairsGPU, whenIdleSinceYesterday, waitsFor("BudgetSpent")}, want: true},
		"an incident has a cure":              {check: lostGPU, repair: parts{repairsGPU, inIncident, waitsFor("MaxActive")}},
		"another form of the fault":           {check: notDriven, node: parts{offersGPUs}, repair: parts{repairsGPU, waitsFor("MaxActive")}},
		"a service repair waits for weeks":    {check: lostGPU, repair: parts{repairsGPU, finishesJobs, waitsFor("NonInterruptPodsRunning")}, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			age := 40 * time.Minute
			if c.young {
				age = 29 * time.Minute
			}
			var f Fleet
			node := f.add(t, c.check, age, c.node...)
			if c.repair != nil {
				f.History = map[string][]*fettlev1alpha1.Maintenance{node: {parse[fettlev1alpha1.Maintenance](t, c.repair...)}}
			}
			if got := List(f, noon); len(got) > 0 != c.want {
				t.Errorf("got %d tickets, want one: %t", len(got), c.want)
			}
		})
	}
}

func TestGroups(t *testing.T) {
	for name, c := range map[string]struct {
		check string
		// minutes has the age of the fault on each faulty node of twenty.
		minutes         []time.Duration
		tickets, groups int
	}{
		"two nodes at once":           {lostGPU, []time.Duration{40, 40}, 2, 2},
		"three nodes an hour apart":   {lostGPU, []time.Duration{160, 100, 40}, 3, 3},
		"an incident":                 {lostGPU, []time.Duration{65, 60, 55}, 3, 1},
		"an incident and a late node": {lostGPU, []time.Duration{100, 100, 100, 40}, 4, 2},
		"wear at once":                {wornGPU, []time.Duration{40, 40, 40}, 3, 3},
		"a slow storm of plugins":     {noPlugin, []time.Duration{280, 220, 160, 100, 5}, 4, 1},
		"a slow storm":                {wornGPU, []time.Duration{280, 220, 160, 100, 5}, 4, 1},
	} {
		t.Run(name, func(t *testing.T) {
			var f Fleet
			for _, minutes := range c.minutes {
				f.add(t, c.check, minutes*time.Minute, offersGPUs)
			}
			for len(f.Nodes) < 20 {
				f.add(t, "", 0, offersGPUs)
			}
			all := List(f, noon)
			groups := map[string]bool{}
			for _, ticket := range all {
				groups[ticket.Group()] = true
			}
			if len(all) != c.tickets || len(groups) != c.groups {
				t.Errorf("got %d tickets in the groups %v, want %d in %d", len(all), groups, c.tickets, c.groups)
			}
		})
	}
}
