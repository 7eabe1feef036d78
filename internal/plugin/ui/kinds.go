package ui

import (
	"errors"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// kind is a watched part of fleet.Objects.
type kind struct {
	list client.ObjectList
	fill func(*fleet.Objects, *collection)
	// topic is omitted if the user may not read the kind.
	topic topic
	// optional is true if a cluster may lack the kind.
	optional bool
}

var kinds = []kind{
	{&fettlev1alpha1.HostList{}, func(o *fleet.Objects, c *collection) { o.Hosts = items[fettlev1alpha1.Host](c) }, topicNodes, false},
	{&fettlev1alpha1.HostWorkList{}, func(o *fleet.Objects, c *collection) { o.HostWorks = items[fettlev1alpha1.HostWork](c) }, topicRollouts, false},
	{&corev1.NodeList{}, func(o *fleet.Objects, c *collection) { o.Nodes = items[corev1.Node](c) }, topicNodes, false},
	{&fettlev1alpha1.FleetPolicyList{}, func(o *fleet.Objects, c *collection) {
		if policies := items[fettlev1alpha1.FleetPolicy](c); len(policies) > 0 { // the CRD allows only one
			o.Policy = &policies[0]
		}
	}, topicPolicy, false},
	{&readinessv1alpha1.NodeReadinessRuleList{}, func(o *fleet.Objects, c *collection) { o.Rules = items[readinessv1alpha1.NodeReadinessRule](c) }, topicRules, true},
	{&nodewrightv1alpha1.NodeWrightList{}, func(o *fleet.Objects, c *collection) { o.NodeWrights = items[nodewrightv1alpha1.NodeWright](c) }, topicRollouts, true},
	{&fettlev1alpha1.OperationList{}, func(o *fleet.Objects, c *collection) { o.Operations = items[fettlev1alpha1.Operation](c) }, topicOperations, false},
	{&fettlev1alpha1.MaintenanceList{}, func(o *fleet.Objects, c *collection) { o.Maintenances = items[fettlev1alpha1.Maintenance](c) }, topicRepairs, false},
	{&fettlev1alpha1.RepairPolicyList{}, func(o *fleet.Objects, c *collection) { o.RepairPolicies = items[fettlev1alpha1.RepairPolicy](c) }, topicRepairs, false},
	{&fettlev1alpha1.SilenceList{}, func(o *fleet.Objects, c *collection) { o.Silences = items[fettlev1alpha1.Silence](c) }, topicSilences, false},
}

// firstFailure returns the first error of a collection with which the page cannot go on. It can do without a kind that is not required, if
// the user may not read it, or if it is optional and missing.
func firstFailure(errs []error, required []bool) error {
	for i, err := range errs {
		isOmitted := !required[i] && (apierrors.IsForbidden(err) || kinds[i].optional && isMissingKind(err))
		if err != nil && !errors.Is(err, errUnread) && !isOmitted {
			return err
		}
	}
	return nil
}

// fill copies the collections of the kinds, without the topics that the user may not read. errs has the error of each collection. It
// fails if neither nodes nor repairs are left to show.
func fill(o *fleet.Objects, collections []*collection, errs []error) (omitted omissions, _ error) {
	denied := map[topic]error{}
	for i, k := range kinds {
		if apierrors.IsForbidden(errs[i]) && denied[k.topic] == nil {
			denied[k.topic] = errs[i]
			omitted = append(omitted, k.topic)
		}
	}
	for i, k := range kinds {
		if denied[k.topic] == nil {
			k.fill(o, collections[i])
		}
	}
	if omitted.has(topicRollouts) {
		o.NodeWrights = nodeWrightsOn(o.Nodes)
	}
	o.NodesUnread = omitted.has(topicNodes)
	o.RepairsUnread = denied[topicRepairs]
	if o.NodesUnread && o.RepairsUnread != nil {
		return omitted, denied[topicNodes]
	}
	return omitted, nil
}

// isRefusal reports whether the API server denies a kind or does not know it. It does both for a moment while it starts.
func isRefusal(err error) bool { return apierrors.IsForbidden(err) || isMissingKind(err) }

func isMissingKind(err error) bool { return meta.IsNoMatchError(err) || apierrors.IsNotFound(err) }
