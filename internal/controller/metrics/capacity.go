package metrics

import (
	"fmt"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// maxCustomReasons limits the series for reasons that Fettle does not define, because nodes choose them.
const maxCustomReasons = 50

// capacityTable lists the counters of lost capacity.
var capacityTable = []*metric{
	{
		name: "fettle_node_out_of_service_seconds_total", kind: counter, labels: []string{"cause", "reason"},
		help: fmt.Sprintf("Time in which nodes took no new pods, summed over the nodes. Each second has one reason and one cause: %s. After %d reasons that Fettle does not define, further ones count as %s.",
			listed(capacity.Causes), maxCustomReasons, capacity.ReasonOther),
		read: perLoss(func(l loss) float64 { return l.nodeSeconds }),
	},
	{
		name: "fettle_gpu_out_of_service_seconds_total", kind: counter, labels: []string{"cause", "reason"},
		help: "Time in which nodes took no new pods, summed over all their GPUs, including lost ones. The labels are those of fettle_node_out_of_service_seconds_total.",
		read: perLoss(func(l loss) float64 { return l.gpuSeconds }),
	},
}

func perLoss(value func(loss) float64) func(clusterState, emit) {
	return func(v clusterState, put emit) {
		for why, l := range v.losses {
			put(value(l), string(why.Cause), why.Reason)
		}
	}
}

// CapacityMeter sums up the time that nodes are out of service. It needs no timer, and neither a change nor a scrape takes longer with
// more nodes. It is safe for concurrent use.
type CapacityMeter struct {
	isLeader func() bool

	// mu guards the fields below it.
	mu            sync.Mutex
	losses        map[capacity.Why]*loss
	customReasons int
	// out has the nodes that are out of service.
	out map[string]outNode
}

// loss has the counters of one reason as they were at a time, and the rates at which they grow.
type loss struct {
	at                      time.Time
	nodeSeconds, gpuSeconds float64
	nodes, gpus             int
}

type outNode struct {
	loss *loss
	gpus int
}

// NewCapacityMeter returns a meter that counts only while isLeader is true. A process that was paused therefore does not count the
// time that its successor has counted.
func NewCapacityMeter(isLeader func() bool) *CapacityMeter {
	m := &CapacityMeter{isLeader: isLeader, losses: map[capacity.Why]*loss{}, out: map[string]outNode{}}
	m.lossFor(capacity.Why{Cause: capacity.Fault, Reason: capacity.ReasonOther}) // a fleet without outages exports 0
	return m
}

// Set records the state that a node has from now on.
func (m *CapacityMeter) Set(node string, why capacity.Why, gpus int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if was, found := m.out[node]; found {
		m.advance(was.loss, now)
		was.loss.nodes--
		was.loss.gpus -= was.gpus
		delete(m.out, node)
	}
	if why != (capacity.Why{}) {
		l := m.lossFor(why)
		m.advance(l, now)
		l.nodes++
		l.gpus += gpus
		m.out[node] = outNode{l, gpus}
	}
}

func (m *CapacityMeter) lossFor(why capacity.Why) *loss {
	if l := m.losses[why]; l != nil {
		return l
	}
	switch {
	case why.IsFixed(), why.Cause == capacity.Fault && builtin.Reason(why.Reason).Name != "":
	case m.customReasons < maxCustomReasons:
		m.customReasons++
	default:
		return m.lossFor(capacity.Why{Cause: why.Cause, Reason: capacity.ReasonOther})
	}
	m.losses[why] = &loss{}
	return m.losses[why]
}

func (m *CapacityMeter) advance(l *loss, now time.Time) {
	if m.isLeader() {
		seconds := now.Sub(l.at).Seconds()
		l.nodeSeconds += seconds * float64(l.nodes)
		l.gpuSeconds += seconds * float64(l.gpus)
	}
	l.at = now
}

func (m *CapacityMeter) read() map[capacity.Why]loss {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	all := make(map[capacity.Why]loss, len(m.losses))
	for why, l := range m.losses {
		m.advance(l, now)
		all[why] = *l
	}
	return all
}
