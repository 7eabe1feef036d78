package controller

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/fettle-dev/fettle/internal/controller/nodestore"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/paging"
)

// nodeSource serves nodes whose resource version never changes. Node 0 is cordoned from the second list on.
type nodeSource struct {
	streams       bool
	nodes, served int
	watcher       *watch.FakeWatcher
}

func (s *nodeSource) next() *corev1.Node {
	node := &corev1.Node{Name: strconv.Itoa(s.served % s.nodes), ResourceVersion: "1"}
	node.Spec.Unschedulable = s.served == s.nodes
	node.Status.Images = make([]corev1.ContainerImage, 1)
	s.served++
	return node
}

func (s *nodeSource) list(_ context.Context, o metav1.ListOptions) (runtime.Object, error) {
	if o.ResourceVersion != "" || o.Limit != paging.Size {
		return nil, errors.New("the list is not paged")
	}
	page := &corev1.NodeList{ResourceVersion: "1"}
	for range o.Limit {
		page.Items = append(page.Items, *s.next())
	}
	if o.Continue == "" {
		page.Continue = "second"
	}
	return page, nil
}

func (s *nodeSource) watch(_ context.Context, o metav1.ListOptions) (watch.Interface, error) {
	s.watcher = watch.NewFakeWithOptions(watch.FakeOptions{ChannelSize: s.nodes + 1})
	if o.SendInitialEvents == nil {
		return s.watcher, nil
	}
	if !s.streams {
		return nil, errors.New("sendInitialEvents is forbidden")
	}
	for range s.nodes {
		s.watcher.Add(s.next())
	}
	end := metav1.ObjectMeta{ResourceVersion: "1", Annotations: map[string]string{metav1.InitialEventsAnnotationKey: "true"}}
	s.watcher.Action(watch.Bookmark, &corev1.Node{ObjectMeta: end})
	return s.watcher, nil
}

func TestInformerKeepsOneCopyOfEachObject(t *testing.T) {
	for name, streams := range map[string]bool{"streamed lists": true, "paged lists": false} {
		synctest.Test(t, func(t *testing.T) {
			s := &nodeSource{streams: streams, nodes: 2 * paging.Size}
			informer := newTrimmingInformer(&toolscache.ListWatch{ListWithContextFunc: s.list, WatchFuncWithContext: s.watch}, &corev1.Node{}, 0, nil)
			trims := 0
			_ = informer.SetTransform(func(o any) (any, error) {
				trims++
				return nodewriter.Trim(o)
			})
			go informer.RunWithContext(t.Context())
			synctest.Wait()
			store := informer.GetStore()
			unchanged := nodestore.Get(store, "1")
			if len(store.List()) != s.nodes || trims != s.nodes || unchanged.Status.Images != nil {
				t.Fatalf("%s: got %d nodes after %d trims, want %d trimmed ones", name, len(store.List()), trims, s.nodes)
			}

			s.watcher.Error(&apierrors.NewResourceExpired("too old").ErrStatus)
			time.Sleep(time.Minute)
			if nodestore.Get(store, "1") != unchanged {
				t.Errorf("%s: the second list replaced an unchanged node", name)
			}
			if !nodestore.Get(store, "0").Spec.Unschedulable {
				t.Errorf("%s: the second list missed a change", name)
			}
		})
	}
}
