package controlplane

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"k8s.io/apiextensions-apiserver/pkg/apihelpers"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensions "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset/typed/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/restmapper"

	"github.com/fettle-dev/fettle/test/await"
)

// Kubectl runs the real kubectl as the admin and returns its standard output. The error includes its standard error. A
// --kubeconfig in args overrides the admin's.
func (c *ControlPlane) Kubectl(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, c.binary("kubectl"), append([]string{"--cache-dir=" + c.dir.Join("kubectl-cache")}, args...)...)
	cmd.Env = append(environment(), "KUBECONFIG="+c.kubeconfig)
	var out, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &stderr
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("kubectl %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return out.String(), nil
}

// Apply applies manifest files or directories with `kubectl apply --server-side -f`, and waits until their CRDs are
// Established.
func (c *ControlPlane) Apply(ctx context.Context, paths ...string) error {
	args := []string{"apply", "--server-side", "--output=name"}
	for _, path := range paths {
		args = append(args, "--filename="+path)
	}
	out, err := c.Kubectl(ctx, args...)
	if err != nil {
		return err
	}
	for object := range strings.FieldsSeq(out) {
		if name, isCRD := strings.CutPrefix(object, "customresourcedefinition.apiextensions.k8s.io/"); isCRD {
			if err := c.AwaitCRD(ctx, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// AwaitCRD waits until a CRD is Established and clients can discover it. `kubectl wait` fails instead of waiting while the CRD's
// conditions are still null.
func (c *ControlPlane) AwaitCRD(ctx context.Context, name string) error {
	clients, err := apiextensions.NewForConfig(c.config)
	if err != nil {
		return fmt.Errorf("wait for the CRD %s: %w", name, err)
	}
	err = wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, startLimit, true, func(ctx context.Context) (bool, error) {
		crd, err := clients.CustomResourceDefinitions().Get(ctx, name, metav1.GetOptions{})
		return err == nil && apihelpers.IsCRDConditionTrue(crd, apiextensionsv1.Established) && isDiscoverable(discovery.NewDiscoveryClient(clients.RESTClient()), crd), err
	})
	if err != nil {
		return fmt.Errorf("wait for the CRD %s: %w", name, err)
	}
	return nil
}

// DeleteCRDs deletes the CRDs that the arguments of `kubectl delete` select, and waits until they are gone.
//
// The API server's first attempt to remove the objects can fail, for example while it sets up their storage. If its retry reads a stale
// cache, it gives up until the CRD changes, or for five minutes. So each CRD that lingers gets a new annotation.
func (c *ControlPlane) DeleteCRDs(ctx context.Context, selection ...string) error {
	return await.Poll(ctx, "the CRDs to be deleted", func(ctx context.Context) error {
		_, err := c.Kubectl(ctx, append([]string{"delete", "--ignore-not-found", "--timeout=15s"}, selection...)...)
		if err == nil {
			return nil
		}
		_, retry := c.Kubectl(ctx, append(append([]string{"annotate", "--overwrite"}, selection...), "retry="+time.Now().Format(time.RFC3339))...)
		return errors.Join(err, retry)
	})
}

// isDiscoverable reports whether discovery lists a CRD, which it does some time after that is Established.
func isDiscoverable(client discovery.DiscoveryInterface, crd *apiextensionsv1.CustomResourceDefinition) bool {
	groups, err := restmapper.GetAPIGroupResources(client)
	if err == nil {
		_, err = restmapper.NewDiscoveryRESTMapper(groups).RESTMapping(schema.GroupKind{Group: crd.Spec.Group, Kind: crd.Spec.Names.Kind})
	}
	return err == nil
}

// awaitDefaultServiceAccount waits until the controller manager has created the default ServiceAccount, which pods
// need.
func (c *ControlPlane) awaitDefaultServiceAccount(ctx context.Context) error {
	clients, err := kubernetes.NewForConfig(c.config)
	if err != nil {
		return fmt.Errorf("wait for the controller manager: %w", err)
	}
	err = wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, startLimit, true, func(ctx context.Context) (bool, error) {
		_, err := clients.CoreV1().ServiceAccounts(metav1.NamespaceDefault).Get(ctx, "default", metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return false, c.controllerManager.Failure()
		}
		return err == nil, err
	})
	if err != nil {
		return fmt.Errorf("wait for the controller manager to create ServiceAccount default/default: %w", err)
	}
	return nil
}
