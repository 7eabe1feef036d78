package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// Registry is an image registry on loopback, which every machine can reach.
type Registry struct {
	address  string
	server   *http.Server
	serveErr chan error
}

// StartRegistry starts an empty registry. The caller must Stop it.
func StartRegistry(ctx context.Context) (*Registry, error) {
	return StartRegistryAt(ctx, "127.0.0.1:0")
}

// StartRegistryAt is StartRegistry for nodes that do not share the test's loopback interface.
func StartRegistryAt(ctx context.Context, address string) (*Registry, error) {
	var listen net.ListenConfig
	listener, err := listen.Listen(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("start image registry: %w", err)
	}
	r := &Registry{
		address:  listener.Addr().String(),
		server:   &http.Server{Handler: registry.New(registry.Logger(log.New(io.Discard, "", 0))), ReadHeaderTimeout: time.Minute},
		serveErr: make(chan error, 1),
	}
	go func() { r.serveErr <- r.server.Serve(listener) }()
	return r, nil
}

// Stop shuts down the registry and discards its images.
func (r *Registry) Stop() error {
	err := r.server.Close()
	if end := <-r.serveErr; !errors.Is(end, http.ErrServerClosed) {
		err = errors.Join(err, end)
	}
	return err
}

// Repository returns the repository that a NodeWright uses for images that were pushed as name.
func (r *Registry) Repository(name string) string { return r.address + "/" + name }

// Push uploads an image to the registry.
func (r *Registry) Push(ctx context.Context, repository, tag string, image v1.Image) error {
	at, err := name.NewTag(r.Repository(repository) + ":" + tag)
	if err != nil {
		return fmt.Errorf("parse image tag: %w", err)
	}
	if err := remote.Write(at, image, remote.WithContext(ctx)); err != nil {
		return fmt.Errorf("push image %s: %w", at, err)
	}
	return nil
}
