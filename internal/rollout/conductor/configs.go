package conductor

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewriter"
)

// ConfigLabel is on the ConfigMaps that hold configurations in force, with the name of the NodeWright, cut to what fits.
const ConfigLabel = nodewrightv1alpha1.Prefix + "name"

// Configs selects these ConfigMaps.
var Configs = selectConfigs()

func selectConfigs() labels.Selector {
	has, err := labels.NewRequirement(ConfigLabel, selection.Exists, nil)
	if err != nil {
		panic(err) // the label is a constant
	}
	return labels.NewSelector().Add(*has)
}

// configs knows the configurations in force: those that the ConfigMaps of packages hold. It belongs to the goroutine of the
// passes.
type configs struct {
	cache     client.Reader
	live      client.Reader
	client    client.Client
	namespace string
	// newest holds ConfigMaps as our last write left them, by name, until the cache has caught up.
	newest map[string]*corev1.ConfigMap
}

// inForce gives the configurations in force of a NodeWright's packages, by name, and the packages of which another is wanted.
// What has no configuration yet gets the wanted one.
func (c *configs) inForce(ctx context.Context, nw *nodewrightv1alpha1.NodeWright) (inForce map[string]map[string]string, held []string, err error) {
	inForce = map[string]map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(nw.Spec.Packages)) {
		p := nw.Spec.Packages[name]
		if len(p.ConfigMap) == 0 {
			continue
		}
		is, err := c.get(ctx, configName(nw.Name, name, p.Version))
		if err != nil {
			return nil, nil, err
		}
		if is == nil || !metav1.IsControlledBy(is, nw) {
			if is, err = c.put(ctx, nw, name, is); err != nil {
				return nil, nil, err
			}
		}
		inForce[name] = is.Data
		if !maps.Equal(is.Data, p.ConfigMap) {
			held = append(held, name)
		}
	}
	return inForce, held, nil
}

// get is the ConfigMap of a name as new as it is known; nil for none.
func (c *configs) get(ctx context.Context, name string) (*corev1.ConfigMap, error) {
	cached := &corev1.ConfigMap{}
	err := c.cache.Get(ctx, client.ObjectKey{Namespace: c.namespace, Name: name}, cached)
	missing := apierrors.IsNotFound(err)
	if err != nil && !missing {
		return nil, fmt.Errorf("get ConfigMap %s/%s: %w", c.namespace, name, err)
	}
	ours := c.newest[name]
	switch {
	case ours == nil && missing:
		return nil, nil
	case ours != nil && (missing || older(cached, ours)):
		return ours, nil
	}
	delete(c.newest, name)
	return cached, nil
}

// put brings the wanted configuration of a package into force. was is what is in force; nil for nothing.
func (c *configs) put(ctx context.Context, nw *nodewrightv1alpha1.NodeWright, pkg string, was *corev1.ConfigMap) (*corev1.ConfigMap, error) {
	p := nw.Spec.Packages[pkg]
	wanted := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: c.namespace, Name: configName(nw.Name, pkg, p.Version),
			Labels: labelsOf(nw),
			Annotations: map[string]string{
				nodewrightv1alpha1.Prefix + "name": nw.Name, nodewrightv1alpha1.Prefix + "Package.Name": pkg,
				nodewrightv1alpha1.Prefix + "Package.Version": p.Version,
			},
			OwnerReferences: ownedBy(nw),
		},
		Data: maps.Clone(p.ConfigMap),
	}
	var err error
	if was == nil {
		err = c.client.Create(ctx, wanted, nodewriter.FieldOwner)
	} else {
		wanted.ResourceVersion = was.ResourceVersion
		err = c.client.Update(ctx, wanted, nodewriter.FieldOwner)
	}
	if apierrors.IsAlreadyExists(err) || apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		delete(c.newest, wanted.Name)
		err = c.overwrite(ctx, wanted)
	}
	if err != nil {
		return nil, fmt.Errorf("write ConfigMap %s/%s: %w", wanted.Namespace, wanted.Name, err)
	}
	c.newest[wanted.Name] = wanted
	return wanted, nil
}

// labelsOf are those of what is kept for a NodeWright.
func labelsOf(nw *nodewrightv1alpha1.NodeWright) map[string]string {
	return map[string]string{ConfigLabel: nw.Name[:min(len(nw.Name), 63)]}
}

// ownedBy has an object go with a NodeWright.
func ownedBy(nw *nodewrightv1alpha1.NodeWright) []metav1.OwnerReference {
	return []metav1.OwnerReference{{
		APIVersion: nodewrightv1alpha1.GroupVersion.String(), Kind: "NodeWright", Name: nw.Name, UID: nw.UID, Controller: new(true),
	}}
}

// overwrite writes a ConfigMap whatever is there: in our namespace, names of this form are ours. The cache shows none that lacks
// our label.
func (c *configs) overwrite(ctx context.Context, wanted *corev1.ConfigMap) error {
	is := &corev1.ConfigMap{}
	wanted.ResourceVersion = ""
	switch err := c.live.Get(ctx, client.ObjectKeyFromObject(wanted), is); {
	case apierrors.IsNotFound(err):
		return c.client.Create(ctx, wanted, nodewriter.FieldOwner)
	case err != nil:
		return err
	}
	wanted.ResourceVersion = is.ResourceVersion
	return c.client.Update(ctx, wanted, nodewriter.FieldOwner)
}
