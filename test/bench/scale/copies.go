package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/test/bench/ground"
)

// nodeObjects are the objects of one node. Work is empty if the node has no HostWork.
type nodeObjects struct {
	Node        corev1.Node
	Host        fettlev1alpha1.Host
	Work        fettlev1alpha1.HostWork
	Maintenance fettlev1alpha1.Maintenance
}

// readOriginals returns the nodes of playHistory.
func (c *cluster) readOriginals(ctx context.Context) (all []*nodeObjects, _ error) {
	var list fettlev1alpha1.MaintenanceList
	errs := []error{c.api.List(ctx, &list)}
	for _, m := range list.Items {
		o := &nodeObjects{Maintenance: m}
		key := client.ObjectKey{Name: m.Spec.NodeName}
		errs = append(errs, c.api.Get(ctx, key, &o.Node), c.api.Get(ctx, key, &o.Host), client.IgnoreNotFound(c.api.Get(ctx, key, &o.Work)))
		all = append(all, o)
	}
	lease, err := c.env.Clients.CoordinationV1().Leases(fettlev1alpha1.LeaseNamespace).Get(ctx, nodeName(0), metav1.GetOptions{})
	c.lease = lease
	return all, errors.Join(append(errs, err)...)
}

var timestamp = regexp.MustCompile(`20\d\d-\d\d-\d\dT\d\d:\d\d:\d\dZ`)

// uidFor derives the UID of node i's copy of an object.
func uidFor(original types.UID, i int) types.UID {
	return types.UID(fmt.Sprintf("%.24s%012d", original, i))
}

// copyFor returns the objects with the name and the UIDs of node i, as if all had happened age earlier.
func (o *nodeObjects) copyFor(i int, age time.Duration) (*nodeObjects, error) {
	encoded, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	text := strings.ReplaceAll(string(encoded), o.Node.Name, nodeName(i))
	for _, uid := range []types.UID{o.Node.UID, o.Host.UID, o.Work.UID, o.Maintenance.UID} {
		if uid != "" {
			text = strings.ReplaceAll(text, string(uid), string(uidFor(uid, i)))
		}
	}
	text = timestamp.ReplaceAllStringFunc(text, func(found string) string {
		at, _ := time.Parse(time.RFC3339, found) // the pattern has that format
		return at.Add(-age).Format(time.RFC3339)
	})
	copied := &nodeObjects{}
	if err := json.Unmarshal([]byte(text), copied); err != nil {
		return nil, err
	}
	rekey := strings.NewReplacer(recordKey(&o.Maintenance), recordKey(&copied.Maintenance))
	for _, annotations := range []map[string]string{copied.Node.Annotations, copied.Maintenance.Annotations} {
		for key, value := range annotations {
			annotations[key] = rekey.Replace(value)
		}
	}
	describeNode(i, &copied.Node)
	return copied, nil
}

// recordKey returns the hash by which records refer to a Maintenance.
func recordKey(m *fettlev1alpha1.Maintenance) string {
	var record struct{ Key string }
	_ = json.Unmarshal([]byte(maintenance.Annotation(m, &m.Status)), &record) // takeOver notices a wrong key
	return record.Key
}

// storeCopy creates or replaces the objects of node i.
func (c *cluster) storeCopy(ctx context.Context, original *nodeObjects, i int, age time.Duration) error {
	o, err := original.copyFor(i, age)
	if err != nil {
		return err
	}
	o.Host.Status.Faults = append(o.Host.Status.Faults, c.pastFaults(i)...)
	c.existing[i].UID = o.Node.UID
	if o.Work.Name != "" {
		c.existing[i].Work = o.Work.DeepCopy()
	}
	b := batch{}
	b.add("minions", corev1.SchemeGroupVersion.WithKind("Node"), &o.Node)
	for kind, object := range map[string]client.Object{"Host": &o.Host, "HostWork": &o.Work, "Maintenance": &o.Maintenance} {
		if object.GetName() != "" {
			b.add("fettle.dev/"+strings.ToLower(kind)+"s", fettlev1alpha1.GroupVersion.WithKind(kind), object)
		}
	}
	if isQuarantined(i) {
		for n := range daemonsPerNode {
			b.add("pods/"+metav1.NamespaceSystem, corev1.SchemeGroupVersion.WithKind("Pod"), daemonPod(i, n))
		}
	}
	return c.env.Store(ctx, b)
}

// renewLeases renews the Lease of every agent once, evenly over a period. The Leases last for an hour, so that they stay current
// during the measurements without heartbeats.
func (c *cluster) renewLeases(ctx context.Context, period time.Duration) error {
	const batchSize = 10
	start := time.Now()
	b := batch{}
	for i := range c.size {
		lease := c.lease.DeepCopy()
		lease.Name = nodeName(i)
		lease.UID = uidFor(lease.UID, i)
		lease.OwnerReferences[0].Name = lease.Name
		lease.OwnerReferences[0].UID = c.existing[i].UID
		lease.Spec.HolderIdentity = new(strings.ReplaceAll(*lease.Spec.HolderIdentity, c.lease.Name, lease.Name))
		lease.Spec.LeaseDurationSeconds = new(int32(time.Hour / time.Second))
		lease.Spec.RenewTime = new(metav1.NowMicro())
		b.add("leases/"+lease.Namespace, coordinationv1.SchemeGroupVersion.WithKind("Lease"), lease)
		if len(b) < batchSize && i < c.size-1 {
			continue
		}
		due := start.Add(period * time.Duration(i+1) / time.Duration(c.size))
		if err := errors.Join(c.env.Store(ctx, b), ground.Wait(ctx, time.Until(due))); err != nil {
			return err
		}
		clear(b)
	}
	return nil
}

// batch holds objects as the API server stores them, by their keys in etcd.
type batch map[string][]byte

func (b batch) add(directory string, kind schema.GroupVersionKind, o client.Object) {
	o.SetResourceVersion("")
	o.GetObjectKind().SetGroupVersionKind(kind)
	key := "/registry/" + directory + "/" + o.GetName()
	if kind.Group == fettlev1alpha1.GroupVersion.Group {
		b[key], _ = json.Marshal(o) // API types always encode
	} else {
		b[key], _ = runtime.Encode(protobuf.NewSerializer(nil, nil), o)
	}
}
