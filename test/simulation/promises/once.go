package promises

import (
	"fmt"
	"maps"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// atMostOnce checks promise 4: a request causes each of its reboots once. No request of the simulation has two steps of one kind.
type atMostOnce struct {
	done sets.Set[reboot]
	// reruns counts the reboots that Operations have requested and that have not happened.
	reruns map[workKey]int
	// faults has the fault for which each repair was created. It outlives the Maintenance.
	faults map[string]string
}

// reboot identifies one requested reboot.
type reboot struct {
	node     string
	request  string
	external bool
	repair   bool
}

func newAtMostOnce() *atMostOnce {
	return &atMostOnce{done: sets.New[reboot](), reruns: map[workKey]int{}, faults: map[string]string{}}
}

func (o *atMostOnce) observe(h *history, e event, fail failFunc) {
	switch e := e.(type) {
	case admitted:
		if fault := repairedFault(h.now().maintenances[e.Maintenance]); fault != "" && o.faults[e.Maintenance] == "" {
			o.faults[e.Maintenance] = fault
		}
	case requested:
		if e.Spec.Action == fettlev1alpha1.ActionRerun {
			for _, node := range e.Spec.Nodes {
				o.reruns[workKey{Source{NodeWright: e.Spec.NodeWright}, node}]++
			}
		}
	case released:
		o.forgetRepairs(e.Spec.NodeName)
	case nodeDeleted: // its successor needs the packages again
		maps.DeleteFunc(o.done, func(r reboot, _ sets.Empty) bool {
			return r.node == e.Name && strings.HasPrefix(r.request, "NodeWright")
		})
	case Rebooted:
		r := o.identify(h.now(), e)
		key := workKey{e.Source, e.Node}
		switch {
		case !o.done.Has(r):
			o.done.Insert(r)
		case o.reruns[key] > 0:
			o.reruns[key]--
		default:
			fail(e.Node, "the node rebooted again for %s", r.request)
		}
	}
}

func (o *atMostOnce) forgetRepairs(node string) {
	maps.DeleteFunc(o.done, func(r reboot, _ sets.Empty) bool { return r.node == node && r.repair })
}

func (o *atMostOnce) identify(s *state, e Rebooted) reboot {
	r := reboot{node: e.Node, request: e.String(), external: e.External}
	fault := o.faults[e.Maintenance]
	switch {
	case e.NodeWright != "":
		r.request += " " + e.Version
	case s.machines[e.Node].Has(fault):
		r.request = fmt.Sprintf("the fault %s of %s", fault, s.machines[e.Node].Faults[fault].UTC().Format(timeFormat))
		r.repair = true
	}
	return r
}
