package nodewrights

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/writecache"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// ConfigSelector selects the ConfigMaps that have ConfigLabel.
var ConfigSelector = newConfigSelector()

func newConfigSelector() labels.Selector {
	has, err := labels.NewRequirement(view.ConfigLabel, selection.Exists, nil)
	if err != nil {
		panic(err) // the label is a constant
	}
	return labels.NewSelector().Add(*has)
}

// configStore reads and writes the active configs, which are stored in one ConfigMap per package. Only the pass
// goroutine uses it.
type configStore struct {
	cache     client.Reader
	live      client.Reader
	client    client.Client
	namespace string
	written   writecache.Cache[*corev1.ConfigMap]
	// failedWrites holds recent write failures by name. Retries are delayed because each attempt can block a pass.
	failedWrites map[string]failedWrite
	// invalidate marks the snapshot as stale.
	invalidate func()
	log        logr.Logger
}

// failedWrite records why a ConfigMap could not be written, and when the next attempt is allowed.
type failedWrite struct {
	message string
	until   time.Time
}

// resolve returns the config state of a NodeWright's packages. A problem that affects only this NodeWright is not
// returned as an error, so that it does not block other NodeWrights.
func (c *configStore) resolve(ctx context.Context, nw *nodewrightv1alpha1.NodeWright) (view.Configs, error) {
	all := view.Configs{Active: map[string]map[string]string{}}
	for _, name := range slices.Sorted(maps.Keys(nw.Spec.Packages)) {
		data, problem, err := c.activeConfig(ctx, nw, name)
		if err != nil {
			return view.Configs{}, err
		}
		if len(data) > 0 {
			all.Active[name] = data
		}
		if !maps.Equal(data, nw.Spec.Packages[name].ConfigMap) {
			all.Deferred = append(all.Deferred, name)
		}
		if problem.Reason != "" {
			problem.Type = status.NotPossible
			problem.Message = fmt.Sprintf("package %s: %s", name, problem.Message)
			all.Problems = append(all.Problems, problem)
		}
	}
	return all, nil
}

// activeConfig returns the active config of a package. If there is none, it activates the desired config, unless the
// package is already planned on nodes without one. Adding the first key or removing the last one is handled like any
// other change.
func (c *configStore) activeConfig(ctx context.Context, nw *nodewrightv1alpha1.NodeWright, pkg string) (data map[string]string, problem status.Note, err error) {
	p := nw.Spec.Packages[pkg]
	current, err := c.get(ctx, view.ConfigName(nw.Name, pkg, p.Version))
	if err != nil {
		return nil, problem, err
	}
	conflict, err := c.nameConflict(ctx, nw, pkg, current)
	switch {
	case err != nil:
		return nil, problem, err
	case conflict == "" && current != nil && metav1.IsControlledBy(current, nw):
		return current.Data, problem, nil
	case len(p.ConfigMap) == 0:
		return nil, problem, nil
	case conflict != "":
		return p.ConfigMap, status.Note{Reason: status.ConfigNameTaken, Message: conflict}, nil
	}
	if without, err := c.plannedWithoutConfig(ctx, nw, pkg); without || err != nil {
		return nil, problem, err
	}
	if why := c.activate(ctx, nw, pkg, current); why != "" {
		problem = status.Note{Reason: status.ConfigNotWritten, Message: why}
	}
	return p.ConfigMap, problem, nil
}

// plannedWithoutConfig reports whether this version of a package is planned on some nodes, and on all of them without a
// config.
func (c *configStore) plannedWithoutConfig(ctx context.Context, nw *nodewrightv1alpha1.NodeWright, pkg string) (without bool, err error) {
	var hostWorks fettlev1alpha1.HostWorkList
	if err := c.cache.List(ctx, &hostWorks, client.UnsafeDisableDeepCopy); err != nil {
		return false, fmt.Errorf("list HostWorks: %w", err)
	}
	for i := range hostWorks.Items {
		planned := view.PlannedOf(&hostWorks.Items[i], nw.Name)
		if p := view.PackageOf(planned, pkg); p != nil && planned.UID == nw.UID && p.Spec.Version == nw.Spec.Packages[pkg].Version {
			if p.Config != nil {
				return false, nil
			}
			without = true
		}
	}
	return without, nil
}

// nameConflict returns a message if another package owns the ConfigMap and still maps to its name, or "". For example,
// package nvidia-tuning of NodeWright gpu conflicts with package tuning of gpu-nvidia. The ConfigMap may be nil.
func (c *configStore) nameConflict(ctx context.Context, nw *nodewrightv1alpha1.NodeWright, pkg string, current *corev1.ConfigMap) (string, error) {
	if current == nil {
		return "", nil
	}
	owner := metav1.GetControllerOf(current)
	other := current.Annotations[view.ConfigPackageAnnotation]
	if owner == nil || owner.Name == nw.Name && other == pkg {
		return "", nil
	}
	ownerObject := &nodewrightv1alpha1.NodeWright{}
	if err := c.cache.Get(ctx, client.ObjectKey{Name: owner.Name}, ownerObject); client.IgnoreNotFound(err) != nil {
		return "", fmt.Errorf("get NodeWright %s: %w", owner.Name, err)
	}
	if p, found := ownerObject.Spec.Packages[other]; !found || ownerObject.UID != owner.UID || view.ConfigName(ownerObject.Name, other, p.Version) != current.Name {
		return "", nil
	}
	return fmt.Sprintf("ConfigMap %s/%s already belongs to package %s of NodeWright %s", current.Namespace, current.Name, other, ownerObject.Name), nil
}

// get returns the latest known version of a ConfigMap, or nil if it does not exist.
func (c *configStore) get(ctx context.Context, name string) (*corev1.ConfigMap, error) {
	config, err := c.written.Read(ctx, c.cache, client.ObjectKey{Namespace: c.namespace, Name: name}, &corev1.ConfigMap{})
	if err != nil {
		return nil, fmt.Errorf("get ConfigMap %s/%s: %w", c.namespace, name, err)
	}
	return config, nil
}

// activate writes the desired config of a package. On failure it returns a message and schedules a retry. previous is
// the current ConfigMap, or nil.
func (c *configStore) activate(ctx context.Context, nw *nodewrightv1alpha1.NodeWright, pkg string, previous *corev1.ConfigMap) (why string) {
	name := view.ConfigName(nw.Name, pkg, nw.Spec.Packages[pkg].Version)
	maps.DeleteFunc(c.failedWrites, func(_ string, r failedWrite) bool { return !time.Now().Before(r.until) })
	if r, ok := c.failedWrites[name]; ok {
		return r.message
	}
	err := c.write(ctx, nw, pkg, previous)
	if err == nil {
		return ""
	}
	if ctx.Err() == nil {
		c.log.Error(err, "ConfigMap write failed, retrying", "nodeWright", nw.Name, "configMap", name)
	}
	// Keep the message stable. The server's error text can contain changing numbers.
	why = fmt.Sprintf("cannot write ConfigMap %s/%s (%s)", c.namespace, name, cmp.Or(apierrors.ReasonForError(err), "no response"))
	c.failedWrites[name] = failedWrite{message: why, until: time.Now().Add(env.WriteRetry)}
	time.AfterFunc(env.WriteRetry, c.invalidate)
	return why
}

// write creates or updates the ConfigMap of a package with the desired config.
func (c *configStore) write(ctx context.Context, nw *nodewrightv1alpha1.NodeWright, pkg string, previous *corev1.ConfigMap) error {
	p := nw.Spec.Packages[pkg]
	wanted := &corev1.ConfigMap{
		Namespace: c.namespace, Name: view.ConfigName(nw.Name, pkg, p.Version),
		Labels: labelsOf(nw),
		Annotations: map[string]string{
			view.ConfigNodeWrightAnnotation: nw.Name, view.ConfigPackageAnnotation: pkg, view.ConfigVersionAnnotation: p.Version,
		},
		OwnerReferences: ownedBy(nw),
		Data:            maps.Clone(p.ConfigMap),
	}
	var err error
	if previous == nil {
		err = c.client.Create(ctx, wanted, nodewriter.FieldOwner)
	} else {
		wanted.ResourceVersion = previous.ResourceVersion
		err = c.client.Update(ctx, wanted, nodewriter.FieldOwner)
	}
	if apierrors.IsAlreadyExists(err) || apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		c.written.Forget(wanted.Name)
		err = c.overwrite(ctx, wanted)
	}
	if err == nil {
		c.written.Put(wanted)
	}
	return err
}

// labelsOf returns the labels for objects that belong to a NodeWright.
func labelsOf(nw *nodewrightv1alpha1.NodeWright) map[string]string {
	return map[string]string{view.ConfigLabel: nw.Name[:min(len(nw.Name), 63)]}
}

// ownedBy returns the owner references that make a NodeWright the controller of an object.
func ownedBy(nw *nodewrightv1alpha1.NodeWright) []metav1.OwnerReference {
	return []metav1.OwnerReference{{
		APIVersion: nodewrightv1alpha1.GroupVersion.String(), Kind: "NodeWright", Name: nw.Name, UID: nw.UID, Controller: new(true),
	}}
}

// overwrite writes a ConfigMap regardless of its current content, because names of this form in the controller's
// namespace belong to the controller. It reads from the API server because the cache omits ConfigMaps without
// ConfigLabel.
func (c *configStore) overwrite(ctx context.Context, wanted *corev1.ConfigMap) error {
	current := &corev1.ConfigMap{}
	wanted.ResourceVersion = ""
	switch err := c.live.Get(ctx, client.ObjectKeyFromObject(wanted), current); {
	case apierrors.IsNotFound(err):
		return c.client.Create(ctx, wanted, nodewriter.FieldOwner)
	case err != nil:
		return err
	}
	wanted.ResourceVersion = current.ResourceVersion
	return c.client.Update(ctx, wanted, nodewriter.FieldOwner)
}
