package scheduler

import (
	"context"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// nodePoolInterval is the time between two reads of a NodePool, and nodePoolTimeout limits those of one pass.
const nodePoolInterval, nodePoolTimeout = time.Minute, 5 * time.Second

// nodePool is a NodePool of Karpenter that has had a node of a NodeWright with autoTaintNewNodes.
type nodePool struct {
	// nodeLabels has the labels of such a node by NodeWright name. They outlast the node, which Karpenter soon removes.
	nodeLabels map[string]nodelabels.Set
	// problem is the result of newnodes.MissingStartupTaint.
	problem  string
	nextRead time.Time
}

func autoTaints(w *view.NodeWright) bool {
	exists := w != nil && !w.Deleting
	return exists && w.Object.Spec.AutoTaintNewNodes && w.Object.Spec.RuntimeRequired
}

// checkNodePools returns the conditions about missing startup taints by NodeWright name.
func (p *pass) checkNodePools(ctx context.Context) map[string][]status.Note {
	p.trackNodePools()
	ctx, cancel := context.WithTimeout(ctx, nodePoolTimeout)
	defer cancel()
	notes := map[string][]status.Note{}
	for _, name := range slices.Sorted(maps.Keys(p.scheduler.nodePools)) {
		pool := p.scheduler.nodePools[name]
		if !p.now.Before(pool.nextRead) {
			p.readNodePool(ctx, name, pool)
		}
		p.cluster.DueAt(pool.nextRead)
		if pool.problem == "" {
			continue
		}
		for w := range pool.nodeLabels {
			notes[w] = append(notes[w], status.Note{Type: status.SpecWarning, Reason: status.StartupTaintMissing, Message: pool.problem})
		}
	}
	return notes
}

// trackNodePools keeps the pools that have selected nodes, or have had one and still lack the taint.
func (p *pass) trackNodePools() {
	pools := p.scheduler.nodePools
	for _, pool := range pools {
		maps.DeleteFunc(pool.nodeLabels, func(name string, set nodelabels.Set) bool {
			w := p.snapshot.ByName[name]
			selects := autoTaints(w) && !w.BadSelector && w.NodeSelector.Matches(set)
			return pool.problem == "" || !selects
		})
	}
	for i, w := range p.snapshot.NodeWrights {
		if !autoTaints(w) {
			continue
		}
		for j := range p.rows[i] {
			node := p.rows[i][j].Node
			name := nodemeta.NodePool(node)
			if name == "" {
				continue
			}
			if pools[name] == nil {
				pools[name] = &nodePool{nodeLabels: map[string]nodelabels.Set{}}
			}
			pools[name].nodeLabels[w.Object.Name] = node.Labels
		}
	}
	maps.DeleteFunc(pools, func(_ string, pool *nodePool) bool { return len(pool.nodeLabels) == 0 })
}

func (p *pass) readNodePool(ctx context.Context, name string, pool *nodePool) {
	pool.nextRead = p.now.Add(nodePoolInterval)
	switch listed, err := startupTaints(ctx, p.o.Live, name); {
	case apierrors.IsNotFound(err):
		pool.problem = ""
	case err != nil:
		p.o.Log.Error(err, "cannot check the startupTaints of a NodePool, retrying", "nodePool", name)
	default:
		pool.problem = newnodes.MissingStartupTaint(name, listed, p.o.NodeMeta.Runtime)
	}
}

func startupTaints(ctx context.Context, reader client.Reader, pool string) ([]corev1.Taint, error) {
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(newnodes.NodePoolKind)
	if err := reader.Get(ctx, client.ObjectKey{Name: pool}, object); err != nil {
		return nil, err
	}
	fields, _, err := unstructured.NestedMap(object.Object, "spec", "template", "spec")
	if err != nil {
		return nil, err
	}
	var spec struct {
		StartupTaints []corev1.Taint `json:"startupTaints"`
	}
	err = runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &spec)
	return spec.StartupTaints, err
}
