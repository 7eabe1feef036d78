package systemd

import (
	"context"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
)

// SetTimeout replaces the function that limits calls.
func (b *Bus) SetTimeout(limit func(context.Context) (context.Context, context.CancelFunc)) *Bus {
	b.withTimeout = limit
	return b
}

// WithProperty adds a property to a service.
func (s Service) WithProperty(name string, value any) Service {
	s.extraProperties = append(s.extraProperties, dbus.Property{Name: name, Value: godbus.MakeVariant(value)})
	return s
}

// CallContext returns the context that a call gets.
func (b *Bus) CallContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return b.withTimeout(ctx)
}
