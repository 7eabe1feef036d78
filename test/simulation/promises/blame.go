package promises

import (
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// blame checks promise 7: a node is blamed only for its own faults, and its reports decide nothing that runs on another node.
type blame struct {
	// learnable has the digests that a node has reported for a version that was planned for it.
	learnable sets.Set[pin]
}

type pin struct{ version, digest string }

func newBlame() *blame { return &blame{learnable: sets.New[pin]()} }

func (b *blame) observe(h *history, e event, fail failFunc) {
	switch e := e.(type) {
	case quarantined:
		node := e.Spec.NodeName
		if e.Status.Reason == "StepsFailed" && !providerDidNothing(e.Maintenance) && h.lasted(patience, func(s *state) bool { return s.isSound(node) }) {
			fail(node, "Maintenance %s quarantined a node that has no fault of its own: %s", e.Name, e.Status.Message)
		}
	case timedOut:
		if observed := time.Since(e.since) - h.unobserved(e.since); observed < e.limit-lag {
			fail(e.node, "a step of %s timed out after %s that the controller could observe, with a timeout of %s", e.Source, observed, e.limit)
		}
	case RanImage:
		pinned := anyOf(h.now().nodeWrights, func(nw *nodewrightv1alpha1.NodeWright) bool {
			return anyOf(nw.Spec.Packages, func(p nodewrightv1alpha1.Package) bool { return p.ContainerSHA == e.Digest })
		})
		if e.Digest != e.Tagged && !pinned {
			fail(e.Node, "the node ran the image %.19s, which another node chose", e.Digest)
		}
	case written:
		if hostWork, is := e.object.(*fettlev1alpha1.HostWork); is {
			for _, planned := range hostWork.Spec.Work {
				b.checkPins(hostWork, planned, fail)
			}
		}
	}
}

// providerDidNothing reports whether the last step has asked the provider in vain. That needs a ticket even on a sound node.
func providerDidNothing(m *fettlev1alpha1.Maintenance) bool {
	last := m.Status.Attempts[len(m.Status.Attempts)-1]
	return last.LabelTime != nil && last.BootIDAfter == last.BootIDBefore
}

func (b *blame) checkPins(hostWork *fettlev1alpha1.HostWork, planned fettlev1alpha1.PlannedWork, fail failFunc) {
	for _, p := range planned.Packages {
		b.learnable.Insert(pin{p.Spec.Version, p.Spec.ContainerSHA})
		for _, progress := range hostWork.Status.Work {
			for _, reported := range progress.Packages {
				if reported.Name == p.Name && reported.Version == p.Spec.Version {
					b.learnable.Insert(pin{reported.Version, reported.Digest})
				}
			}
		}
		if p.Digest != "" && !b.learnable.Has(pin{p.Spec.Version, p.Digest}) {
			fail(hostWork.Name, "%s %s is pinned to a digest that a node reported before that version was planned", p.Name, p.Spec.Version)
		}
	}
}
