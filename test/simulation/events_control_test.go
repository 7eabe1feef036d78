package simulation

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// controlEvents happen to the controller and to the connections.
var controlEvents = []event{
	(*world).changeLeader, (*world).changeLeader, (*world).degradeNetwork, (*world).degradeNetwork, (*world).disconnectController,
	(*world).silenceAgents, (*world).forbidGateObject, (*world).forbidLeases, (*world).loseAPIServer,
}

func (w *world) startController() {
	w.connectController()
	w.leader = w.StartController(func(o *controller.Options) {
		o.ProviderKeys = []string{promises.ProviderLabel}
		if !*verbose {
			o.Log = logr.Discard()
		}
	})
}

// connectController ends an outage. The present faults of the network apply.
func (w *world) connectController() {
	faults := w.network
	faults.Intercept = forbidden(w.conditions)
	w.ControllerConn.SetFaults(faults)
	w.setOutage(false)
}

// forbidden returns a function that rejects the requests for which the controller has no permission.
func forbidden(c promises.Conditions) func(memapi.Request) error {
	return func(r memapi.Request) error {
		forGate := r.Resource == "deployments"
		forLeases := r.Resource == "leases" && r.Namespace == fettlev1alpha1.LeaseNamespace
		if forGate && c.GateUnreadable || forLeases && c.LeasesForbidden {
			return apierrors.NewForbidden(schema.GroupResource{Resource: r.Resource}, r.Name, errors.New("no permission"))
		}
		return nil
	}
}

func (w *world) setOutage(outage bool) {
	w.conditions.Outage = outage
	w.checker.SetConditions(w.conditions)
}

func (w *world) cutController() {
	w.setOutage(true)
	w.ControllerConn.SetFaults(memapi.Faults{Cut: true})
}

// withoutController crashes the controller, and starts another one after do.
func (w *world) withoutController(do func()) {
	w.cutController()
	w.leader.Stop()
	do()
	w.checker.Note("", "a new controller leads")
	w.startController()
}

// changeLeader crashes the controller between two of its next writes.
func (w *world) changeLeader(d dice) {
	w.aim(d, func(*machine) {
		var left atomic.Int64
		left.Store(d.Int64N(6))
		faults := w.network
		faults.Intercept = func(r memapi.Request) error {
			counts := r.Resource != "leases" && !slices.Contains([]string{"get", "list", "watch"}, r.Verb)
			if counts && left.Add(-1) < 0 || r.Resource == "deployments" {
				return errors.New("the controller has crashed")
			}
			return nil
		}
		w.checker.Note("", "the controller crashes after %d more writes", left.Load())
		w.setOutage(true)
		w.ControllerConn.SetFaults(faults)
		for deadline := time.Now().Add(2 * time.Minute); left.Load() >= 0 && time.Now().Before(deadline); {
			time.Sleep(time.Second)
		}
		w.withoutController(func() { time.Sleep(d.between(time.Second, 30*time.Second)) })
	})
}

// degradeNetwork delays watches and loses responses for a while.
func (w *world) degradeNetwork(d dice) {
	w.setNetwork(memapi.Faults{MaxWatchDelay: pick(d, time.Second, promises.MaxWatchDelay), LostResponses: pick(d, 0, 0.05, 0.2)})
	w.after(d.between(5*time.Minute, 30*time.Minute), func() { w.setNetwork(memapi.Faults{}) })
}

func (w *world) setNetwork(faults memapi.Faults) {
	w.checker.Note("", "watches are up to %s late, and %.0f%% of the responses are lost", faults.MaxWatchDelay, 100*faults.LostResponses)
	w.network = faults
	w.conditions.Lossy = faults.LostResponses > 0
	w.AgentConn.SetFaults(faults)
	w.connectController()
}

func (w *world) disconnectController(d dice) {
	w.aim(d, func(*machine) {
		outage := d.between(tick, 3*time.Minute)
		w.checker.Note("", "the controller is disconnected for %s", outage)
		w.cutController()
		time.Sleep(outage)
		w.connectController()
	})
}

func (w *world) loseAPIServer(d dice) {
	w.aim(d, func(*machine) { w.loseAPIServerFor(d, d.between(10*time.Minute, 45*time.Minute)) })
}

// loseAPIServerFor disconnects the controller and all agents. The controller, which may be a new one, returns first.
func (w *world) loseAPIServerFor(d dice, length time.Duration) {
	w.checker.Note("", "the API server is down for %s", length)
	wereSilent := w.conditions.AgentsSilent
	w.cutController()
	w.restHeartbeats(true)
	w.AgentConn.SetFaults(memapi.Faults{Cut: true})
	w.postpone(length)
	if d.oneIn(2) {
		w.withoutController(func() { time.Sleep(length) })
	} else {
		time.Sleep(length)
		w.connectController()
	}
	time.Sleep(d.between(time.Second, 15*time.Second))
	w.AgentConn.SetFaults(w.network)
	w.restHeartbeats(wereSilent)
}

// silenceAgents stops all heartbeats for long enough to suspend the fleet.
func (w *world) silenceAgents(d dice) {
	w.restHeartbeats(true)
	w.after(d.between(10*time.Minute, 20*time.Minute), func() { w.restHeartbeats(false) })
}

func (w *world) restHeartbeats(rest bool) {
	w.checker.Note("", "heartbeats rest: %t", rest)
	w.conditions.AgentsSilent = rest
	w.checker.SetConditions(w.conditions)
	for _, m := range w.machines {
		m.agents.Load().RestLeases(rest)
		m.change(func() { m.truth.Silent = rest })
	}
}

// forbidLeases makes the controller Blind for a while.
func (w *world) forbidLeases(d dice) {
	set := func(forbidden bool) {
		w.checker.Note("", "the agents' Leases are forbidden: %t", forbidden)
		w.conditions.LeasesForbidden = forbidden
		w.connectController()
	}
	set(true)
	w.after(d.between(5*time.Minute, 10*time.Minute), func() { set(false) })
}

// forbidGateObject starts a controller that may not read the object of the health gate for a while.
func (w *world) forbidGateObject(d dice) {
	w.checker.Note("", "the router becomes unreadable")
	w.withoutController(func() { w.conditions.GateUnreadable = true })
	w.after(d.between(5*time.Minute, 20*time.Minute), func() {
		w.checker.Note("", "the router becomes readable")
		w.conditions.GateUnreadable = false
		w.connectController()
	})
}
