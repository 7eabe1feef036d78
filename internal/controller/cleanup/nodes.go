package cleanup

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/paging"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

const (
	concurrency = 16
)

// cleanNodes cleans up every node. facts holds the inputs that all nodes share.
func cleanNodes(ctx context.Context, c client.Client, facts nodeFacts) (*Report, error) {
	conditions := map[string][]string{}
	err := paging.Each(ctx, c, &fettlev1alpha1.HostList{}, func(hosts *fettlev1alpha1.HostList) {
		for i := range hosts.Items {
			conditions[hosts.Items[i].Name] = hosts.Items[i].Status.ConditionTypes
		}
	})
	if ignoreMissing(err) != nil {
		return nil, fmt.Errorf("list Hosts: %w", err)
	}

	var (
		mu      sync.Mutex
		report  Report
		errs    []error
		workers errgroup.Group
	)
	workers.SetLimit(concurrency)
	err = paging.Each(ctx, c, &corev1.NodeList{}, func(nodes *corev1.NodeList) {
		for i := range nodes.Items {
			name, facts := nodes.Items[i].Name, facts
			facts.agentConditions = conditions[name]
			workers.Go(func() error {
				blocks, changed, err := cleanNode(ctx, c, name, facts)
				mu.Lock()
				defer mu.Unlock()
				report.Blocks = append(report.Blocks, blocks...)
				if client.IgnoreNotFound(err) != nil {
					errs = append(errs, fmt.Errorf("clean up node %s: %w", name, err))
				} else if changed {
					report.Nodes++
				}
				return nil
			})
		}
	})
	_ = workers.Wait() // the errors are in errs
	if err != nil {
		errs = append(errs, fmt.Errorf("list nodes: %w", err))
	}
	slices.SortStableFunc(report.Blocks, func(a, b Block) int { return strings.Compare(a.Node, b.Node) })
	return &report, utilerrors.NewAggregate(errs)
}

func cleanNode(ctx context.Context, c client.Client, name string, facts nodeFacts) (blocks []Block, changed bool, err error) {
	var plan nodePlan
	err = retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		node, key := &corev1.Node{}, client.ObjectKey{Name: name}
		if err := c.Get(ctx, key, node); err != nil {
			return err
		}
		if node.Annotations[nodemeta.CordonRecord] != "" {
			if err := c.Get(ctx, key, &facts.work); ignoreMissing(err) != nil {
				return fmt.Errorf("read its HostWork: %w", err)
			}
		}
		if name := node.Annotations[fettlev1alpha1.MaintenanceAnnotation]; name != "" {
			if err := c.Get(ctx, client.ObjectKey{Name: name}, &facts.maintenance); ignoreMissing(err) != nil {
				return fmt.Errorf("read its Maintenance: %w", err)
			}
		}
		plan = planNode(node, facts)
		if changed = !equality.Semantic.DeepEqual(node, plan.node); !changed {
			return nil
		}
		return c.Patch(ctx, plan.node, client.MergeFromWithOptions(node, client.MergeFromWithOptimisticLock{}))
	})
	if err != nil || len(plan.conditions) == 0 {
		return plan.blocks, changed, err
	}
	var deletions []map[string]string
	for _, conditionType := range plan.conditions {
		deletions = append(deletions, map[string]string{"type": conditionType, "$patch": "delete"})
	}
	patch, err := json.Marshal(map[string]any{"status": map[string]any{"conditions": deletions}})
	if err == nil {
		err = c.Status().Patch(ctx, plan.node, client.RawPatch(types.StrategicMergePatchType, patch))
	}
	return plan.blocks, true, err
}
