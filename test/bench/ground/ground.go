// Package ground is what benchmarks of the controller stand on: a control plane with Fettle's manifests, and the program of
// the controller, which runs as a child with the rights that it is shipped with.
package ground

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"

	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/programs"
)

const (
	// Namespace is the one that Fettle is installed in.
	Namespace = "fettle-system"
	// User is who the controller is to the API server.
	User = "system:serviceaccount:fettle-system:controller"

	leaderLease = "fettle-controller"
)

// Ground is a control plane that records its requests, and the controller's program.
type Ground struct {
	*controlplane.ControlPlane
	// Clients are an administrator's.
	Clients *kubernetes.Clientset

	asController string // kubeconfig
	program      string
}

// Start starts a control plane and applies manifests, which are named as in the folder deploy.
func Start(ctx context.Context, opts controlplane.Options, manifests ...string) (*Ground, error) {
	root, err := controlplane.RepoRoot()
	if err != nil {
		return nil, err
	}
	opts.Audit = true
	plane, err := controlplane.Start(ctx, opts)
	if err != nil {
		return nil, err
	}
	g := &Ground{ControlPlane: plane}
	if err := g.prepare(ctx, root, manifests); err != nil {
		return nil, errors.Join(err, plane.Stop())
	}
	return g, nil
}

func (g *Ground) prepare(ctx context.Context, root string, manifests []string) (err error) {
	if g.program, err = programs.Find("controller"); err != nil {
		return err
	}
	var paths []string
	for _, name := range append(manifests, "controller/00-namespaces.yaml", "controller/10-rights.yaml", "controller/12-priority.yaml") {
		paths = append(paths, filepath.Join(root, "deploy", name))
	}
	if err := g.Apply(ctx, paths...); err != nil {
		return err
	}
	if g.asController, err = g.ServiceAccountKubeconfig(ctx, Namespace, "controller", nil); err != nil {
		return err
	}
	config := g.Config()
	config.ContentType, config.AcceptContentTypes = runtime.ContentTypeProtobuf, runtime.ContentTypeProtobuf+","+runtime.ContentTypeJSON
	g.Clients, err = kubernetes.NewForConfig(config)
	return err
}

// Leads waits until some controller holds the leader lease.
func (g *Ground) Leads(ctx context.Context) error {
	for {
		lease, err := g.Clients.CoordinationV1().Leases(Namespace).Get(ctx, leaderLease, metav1.GetOptions{})
		if err == nil && lease.Spec.HolderIdentity != nil && *lease.Spec.HolderIdentity != "" {
			return nil
		}
		if err := Wait(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
}

// Wait waits for a while, and fails when ctx ends before.
func Wait(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
