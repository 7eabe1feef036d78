package controller

import (
	"context"
	"errors"
	"net"

	"github.com/fettle-dev/fettle/internal/controller/webhook"
	"github.com/fettle-dev/fettle/internal/controller/webhook/certs"
	"github.com/fettle-dev/fettle/internal/controller/work/drain"
)

// serveWebhook starts the admission webhook if it is enabled. Every replica serves it.
func (s *setup) serveWebhook(ctx context.Context) error {
	if s.ports.webhook == nil {
		return nil
	}
	listener, err := net.FileListener(s.ports.webhook)
	if err != nil {
		return err
	}
	w, err := webhook.Add(ctx, s.mgr, webhook.Options{
		Listener: listener, Namespace: Namespace, Lifetimes: certs.DefaultLifetimes(), Log: s.o.Log.WithName("webhook"),
	})
	if err != nil {
		return errors.Join(err, listener.Close())
	}
	s.webhook.Store(w)
	return nil
}

// checkOwnNode is a readiness check. It fails while this replica's node is going down and another replica serves the webhook.
func (s *setup) checkOwnNode(ctx context.Context) error {
	if s.o.NodeName == "" || s.informers.Load() == nil { // the other check reports the caches
		return nil
	}
	drainer := drain.New(s.mgr.GetAPIReader(), s.mgr.GetCache(), s.mgr.GetClient())
	withdraws, err := drainer.Withdraws(ctx, s.o.NodeName)
	if withdraws {
		return errors.New("the node is drained, and another replica serves the webhook")
	}
	return err
}
