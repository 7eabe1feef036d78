package plan

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/pager"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/forecast"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// load reads what the forecasts of rollouts and of rules need. That of repairs needs the same as that of rollouts.
// hintPrefixes is the controller's --status-hint-prefixes.
func load(ctx context.Context, s *session.Session, rollouts, rules bool) (_ *forecast.Cluster, hintPrefixes []string, _ error) {
	loader, err := s.Loader()
	if err != nil {
		return nil, nil, err
	}
	parts := fleet.Nodes | fleet.Components
	if rollouts {
		parts |= fleet.Hosts | fleet.HostWorks | fleet.NodeWrights | fleet.Policy | fleet.Repairs
	}
	if rules {
		parts |= fleet.Rules | fleet.Hosts
	}
	o, err := loader.Load(ctx, parts)
	if err != nil {
		return nil, nil, err
	}
	c := &forecast.Cluster{
		Nodes: o.Nodes, Hosts: o.Hosts, HostWorks: o.HostWorks, NodeWrights: o.NodeWrights, Rules: o.Rules, Maintenances: o.Maintenances, RepairPolicies: o.RepairPolicies,
	}
	if o.Policy != nil {
		c.FleetPolicy = *o.Policy
	}
	if rollouts {
		api, err := s.Client()
		if err != nil {
			return nil, nil, err
		}
		var policies nodewrightv1alpha1.DeploymentPolicyList
		if err := api.List(ctx, &policies); err != nil {
			return nil, nil, fmt.Errorf("list DeploymentPolicies: %w", err)
		}
		c.Policies = policies.Items
		c.Jobs = jobLister(ctx, s, api)
	}
	flags := o.ControllerFlags()
	c.Settings = flags.Settings
	c.LeaseNamespace = flags.LeaseNamespace
	return c, flags.HintPrefixes, nil
}

// fewNodes is the number of nodes up to which one request per node is cheaper than a list of all pods.
const fewNodes = 25

// addPods adds the pods of the drained nodes to the forecasts.
func addPods(ctx context.Context, s *session.Session, drains *forecast.Drains) error {
	nodes := drains.Nodes()
	if len(nodes) == 0 {
		return nil
	}
	kube, err := s.Kube()
	if err != nil {
		return err
	}
	api, err := s.Client()
	if err != nil {
		return err
	}
	budgets, err := fleet.ListBudgets(ctx, api)
	if err != nil {
		return err
	}
	selectors := []fields.Selector{fields.OneTermNotEqualSelector("spec.nodeName", "")}
	if len(nodes) <= fewNodes {
		selectors = nil
		for _, name := range nodes {
			selectors = append(selectors, fields.OneTermEqualSelector("spec.nodeName", name))
		}
	}
	pods := pager.New(func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
		return kube.CoreV1().Pods("").List(ctx, o)
	})
	for _, selector := range selectors {
		if err := pods.EachListItem(ctx, metav1.ListOptions{FieldSelector: selector.String()}, func(item runtime.Object) error {
			drains.Add(item.(*corev1.Pod), budgets)
			return nil
		}); err != nil {
			return fmt.Errorf("list pods: %w", err)
		}
	}
	drains.Finish()
	return nil
}

// jobLister returns a function that lists the pods of each selector once.
func jobLister(ctx context.Context, s *session.Session, c client.Reader) func(labels.Selector) view.Jobs {
	listed := map[string]view.Jobs{}
	return func(selector labels.Selector) view.Jobs {
		jobs, known := listed[eviction.Key(selector)]
		if !known {
			var err error
			if jobs, err = fleet.ListJobs(ctx, c, selector, ""); err != nil {
				s.Warnf("the order of nodes leaves out protected pods: %s", s.Explain(ctx, err))
			}
			listed[eviction.Key(selector)] = jobs
		}
		return jobs
	}
}
