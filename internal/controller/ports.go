package controller

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// ports are the sockets of the probes and the webhook. They outlive each manager, so that a connection waits while a standby
// restarts after a handover. A port that is turned off is nil.
type ports struct{ health, webhook *os.File }

func openPorts(ctx context.Context, o Options) (p ports, err error) {
	if p.health, err = openPort(ctx, o.HealthProbeBindAddress); err != nil {
		return p, fmt.Errorf("--health-probe-bind-address: %w", err)
	}
	if p.webhook, err = openPort(ctx, o.WebhookBindAddress); err != nil {
		p.close()
		return p, fmt.Errorf("--webhook-bind-address: %w", err)
	}
	return p, nil
}

func openPort(ctx context.Context, address string) (socket *os.File, err error) {
	if address == "" || address == "0" {
		return socket, nil
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer func() { _ = listener.Close() }() // the file has its own descriptor
	tcp, ok := listener.(*net.TCPListener)
	if !ok {
		return nil, fmt.Errorf("unexpected listener type %T", listener)
	}
	return tcp.File()
}

func (p ports) close() {
	_ = p.health.Close() // fails only for nil
	_ = p.webhook.Close()
}

// serveProbes adds the server of /healthz and /readyz to the manager. handlers are by path.
func (p ports) serveProbes(mgr manager.Manager, handlers map[string]http.Handler) error {
	if p.health == nil {
		return nil
	}
	listener, err := net.FileListener(p.health)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	for path, handler := range handlers {
		mux.Handle(path, http.StripPrefix(path, handler))
		mux.Handle(path+"/", http.StripPrefix(path, handler))
	}
	return mgr.Add(&manager.Server{Name: "health probe", Listener: listener, Server: &http.Server{Handler: mux, ReadHeaderTimeout: 30 * time.Second}})
}
