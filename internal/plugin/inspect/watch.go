package inspect

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/why"
)

// watchRollout follows a rollout. It polls the few small objects, and watches the HostWorks, of which each node has one.
func watchRollout(ctx context.Context, s *session.Session, name string, timeout time.Duration) error {
	loader, err := s.Loader()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	works, err := watchHostWorks(ctx, s)
	if err != nil {
		return err
	}
	view, stuck, first := &rolloutView{session: s}, stuckTimer{}, true
	err = s.Poll(ctx, timeout, func(ctx context.Context) (bool, error) {
		parts, synced := fleet.NodeWrights|fleet.Operations|fleet.Policy, !first && works.HasSynced()
		if !synced { // a plain list also reports errors, which the informer only retries
			parts |= rolloutParts | fleet.HostWorks
		}
		o, err := loader.Load(ctx, parts)
		if err != nil {
			return false, err
		}
		if synced {
			for _, work := range works.GetStore().List() {
				o.HostWorks = append(o.HostWorks, *work.(*fettlev1alpha1.HostWork))
			}
		}
		loader.LoadDrains(ctx, o, name)
		r, found := o.Rollout(name)
		if !found {
			return false, unknownNodeWright(name)
		}
		if first {
			first = false
			warn(ctx, s, o)
		}
		return r.Done, cmp.Or(view.show(&r, o.Now), stuck.check(s, &r, o.Now))
	})
	return session.TimedOut(err, timeout, why.Headline(&view.last), s.Hints().Plugin("why", "nodewright/"+name))
}

func watchHostWorks(ctx context.Context, s *session.Session) (cache.SharedInformer, error) {
	c, err := s.Client()
	if err != nil {
		return nil, err
	}
	informer := cache.NewSharedInformer(&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			list := &fettlev1alpha1.HostWorkList{}
			return list, c.List(ctx, list, &client.ListOptions{Raw: &options})
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			return c.Watch(ctx, &fettlev1alpha1.HostWorkList{}, &client.ListOptions{Raw: &options})
		},
	}, &fettlev1alpha1.HostWork{}, 0)
	go informer.RunWithContext(ctx)
	return informer, nil
}

// rolloutView prints the successive states of a rollout.
type rolloutView struct {
	session *session.Session
	last    fleet.Rollout
	screen  screen
}

func (v *rolloutView) show(r *fleet.Rollout, now time.Time) error {
	s, changed := v.session, !reflect.DeepEqual(&v.last, r)
	v.last = *r
	switch {
	case s.Structured() && changed:
		return printDocument(s, r)
	case s.Structured():
	case s.Terminal:
		v.screen.redraw(s, r.Done, func(s *session.Session) { printRollout(s, r, now) })
	default:
		v.printChanges(r)
	}
	return nil
}

// printChanges prints the facts that were not true before.
func (v *rolloutView) printChanges(r *fleet.Rollout) {
	var facts []string
	for i := range r.Nodes {
		n := &r.Nodes[i]
		fact := "Node " + n.Node + ": " + n.Phase
		if n.Package != "" {
			fact += ", package " + n.Package + ", stage " + n.Stage
		}
		facts = append(facts, strings.TrimSuffix(fact+": "+n.Message, ": "))
	}
	for i := range r.Compartments {
		c := &r.Compartments[i]
		fact := fmt.Sprintf("Compartment %s: %d/%d complete, %d active", c.Name, c.Complete, c.Total, c.InProgress)
		if batches := describeBatches(v.session, c); batches != "" {
			fact += "; batches " + batches
		}
		facts = append(facts, fact)
	}
	v.screen.printNew(v.session, slices.Concat(pauseLines(r.FleetPause), facts, blockerLines(r), waitLines(r), []string{why.Headline(r)}))
}
