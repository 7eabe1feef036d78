package monitor

import (
	"fmt"
	"testing"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/controller/liveness"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
)

// BenchmarkEvaluateFleet measures one evaluation of a quiet fleet, which runs once per second.
func BenchmarkEvaluateFleet(b *testing.B) {
	for _, agents := range []int{1000, 5000} {
		b.Run(fmt.Sprint(agents), func(b *testing.B) {
			w := newPopulatedMonitor(agents)
			for b.Loop() {
				w.evaluateFleet(b.Context(), breaker.Policy{Limits: breaker.DefaultLimits()}, time.Now())
			}
		})
	}
}

// BenchmarkHeartbeat measures the handling of one Lease renewal.
func BenchmarkHeartbeat(b *testing.B) {
	w := newPopulatedMonitor(5000)
	lease := &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{HolderIdentity: new("a"), LeaseDurationSeconds: new(int32(40))}}
	for i := 0; b.Loop(); i++ {
		lease.Spec.RenewTime = new(metav1.NowMicro())
		w.handleEvent(informerEvent{node: name(i % 5000), lease: lease}, time.Now())
	}
}

func newPopulatedMonitor(agents int) *Monitor {
	w := New(Options{
		Limits:  liveness.Limits{Grace: time.Hour, StartupGrace: time.Hour},
		Changed: func(string) {}, Log: logr.Discard(),
	})
	w.watchdog = newWatchdog(time.Now(), time.Hour)
	for i := range agents {
		w.handleEvent(informerEvent{node: name(i), host: reportedHost(name(i))}, time.Now())
	}
	return w
}
