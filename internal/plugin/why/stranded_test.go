package why

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func silentPod(fields string) string { return `nodePods: {pods: [{` + fields + `}]}` }

func silentPodOf(apiVersion, kind string) string {
	return silentPod(fmt.Sprintf(`metadata: {namespace: ns, name: p, ownerReferences: [{apiVersion: %s, kind: %s, name: o, controller: true}]}`, apiVersion, kind))
}

var (
	statefulPod    = silentPodOf("apps/v1", "StatefulSet")
	terminatingPod = silentPod(`metadata: {deletionTimestamp: "2026-01-01T11:35:00Z"}`)
	tolerantPod    = silentPod(`spec: {tolerations: [{operator: Exists}]}`)
)

func TestPodsThatCannotLeaveADeadNode(t *testing.T) {
	type texts = []string
	replica := silentPodOf("apps/v1", "ReplicaSet")
	ofJob := silentPodOf("batch/v1", "Job")
	job := func(spec string) string { return `nodePods: {jobs: {ns/o: {spec: {` + spec + `}}}}` }
	claim := func(mode string) string {
		return `nodePods: {claims: {ns/c: {status: {accessModes: [` + mode + `]}}}}`
	}
	tolerates := func(seconds string) string {
		return silentPod(`spec: {tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, tolerationSeconds: ` + seconds + `}]}`)
	}
	mounts := silentPod(`spec: {volumes: [{persistentVolumeClaim: {claimName: c}}]}`)
	const attached = `nodes: [{status: {volumesAttached: [{name: v}]}}]`
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"StatefulSet":               {texts{statefulPod}, "OwnerWaits"},
		"StatefulSet, Terminating":  {texts{statefulPod, terminatingPod}, "OwnerWaits"},
		"StatefulSet, first minute": {texts{statefulPod, `now: "2026-01-01T11:31:00Z"`}, "OwnerWaits"},
		"podFailurePolicy":          {texts{ofJob, job(`podFailurePolicy: {}`)}, "OwnerWaits"},
		"podReplacementPolicy":      {texts{ofJob, job(`podReplacementPolicy: Failed`)}, "OwnerWaits"},
		"unreadable Job":            {texts{ofJob}, "OwnerMayWait"},
		"Volcano's Job":             {texts{silentPodOf("batch.volcano.sh/v1alpha1", "Job"), job("")}, "OwnerMayWait"},
		"no controller":             {texts{silentPod("")}, "NoOwner"},
		"attached volume":           {texts{replica, terminatingPod, mounts, attached, claim("ReadWriteOnce")}, "VolumeInUse"},
		"volume for one pod":        {texts{replica, mounts, claim("ReadWriteOncePod")}, "VolumeInUse"},
		"unreadable claim":          {texts{replica, mounts, attached}, "VolumeInUse"},
		"endless toleration":        {texts{replica, tolerates("null")}, "NotEvicted"},
		"long toleration":           {texts{replica, tolerates("86400")}, "NotEvicted"},
		"evictions are withheld":    {texts{replica, `nodes: [{spec: {taints: [{key: node.kubernetes.io/unreachable, effect: NoSchedule}]}}]`}, "NotEvicted"},

		"Deployment":                     {texts{replica, tolerates("300"), attached}, ""},
		"deleted despite its toleration": {texts{replica, tolerantPod, terminatingPod}, ""},
		"plain Job":                      {texts{ofJob, job(`podReplacementPolicy: TerminatingOrFailed`)}, ""},
		"shared volume":                  {texts{replica, mounts, attached, claim("ReadWriteMany")}, ""},
		"DaemonSet":                      {texts{silentPodOf("apps/v1", "DaemonSet"), tolerantPod}, ""},
		"static pod":                     {texts{silentPod(`metadata: {annotations: {kubernetes.io/config.mirror: x}}`)}, ""},
		"finished pod":                   {texts{ofJob, silentPod(`status: {phase: Failed}`)}, ""},
		"the agent reports":              {texts{statefulPod, `hosts: [{status: {conditions: [{status: "True"}]}}]`}, ""},
		"the kubelet reports":            {texts{statefulPod, `nodes: [{status: {conditions: [{status: "False"}]}}]`}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			why, _ := Node(fleettest.Cluster(t, append(texts{fleettest.Silent, fleettest.LongDead}, test.changes...)...), "a", fleettest.Hints)
			got := ""
			for _, l := range why.Chain {
				if l.Kind == cannotMove {
					got += l.Reason
				}
			}
			if got != test.want || strings.Contains(why.flat(), "out-of-service") != (got != "") {
				t.Errorf("want the reason %q in:\n%s", test.want, why.flat())
			}
		})
	}
}

func TestCommandsThatFreePods(t *testing.T) {
	type texts = []string
	const (
		free   = "kubectl taint node a node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"
		remove = "kubectl delete pod --wait=false -n ns p"
		undo   = "kubectl taint node a node.kubernetes.io/out-of-service:NoExecute-"
		fenced = `nodes: [{spec: {taints: [{key: node.kubernetes.io/out-of-service, value: nodeshutdown, effect: NoExecute}]}}]`
	)
	dead := func(more ...string) texts {
		return append(texts{fleettest.Silent, fleettest.LongDead, statefulPod}, more...)
	}
	for name, test := range map[string]struct{ changes, want texts }{
		"dead":                  {dead(), texts{"ticket a", "node is off", free, undo, "!" + remove}},
		"among other commands":  {slices.Concat(fleettest.InQuarantine(), dead(tolerantPod)), texts{"release a", free, remove, undo}},
		"already Terminating":   {dead(tolerantPod, terminatingPod), texts{free, "!" + remove}},
		"already tainted":       {dead(tolerantPod, fenced), texts{remove, undo, "!" + free}},
		"back":                  {texts{fenced}, texts{undo, "wait a", "!set by Kubernetes"}},
		"back without an agent": {texts{fenced, `hosts: [{metadata: {name: other}}]`}, texts{undo}},
	} {
		t.Run(name, func(t *testing.T) {
			why, _ := Node(fleettest.Cluster(t, test.changes...), "a", fleettest.Hints)
			fleettest.InOrder(t, why.flat(), test.want...)
			fleettest.InOrder(t, cmp.Or(why.Short, &why).flat(), undo)
		})
	}
}

func TestDeadNodeWithUnreadablePods(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.Silent, fleettest.LongDead)
	o.NodePods.Unread = errors.New("forbidden")
	why, _ := Node(o, "a", fleettest.Hints)
	fleettest.InOrder(t, why.flat(), "cannot move are unknown: forbidden")
}
