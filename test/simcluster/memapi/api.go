// Package memapi puts an in-memory Kubernetes API behind a rest.Config, so that unchanged clients run inside a
// testing/synctest bubble. It opens no socket.
//
// It has what the controller relies on: discovery, selectors, resumable watches, UIDs, generations, the status subresource,
// finalizers, CRD defaults, graceful deletion of pods, eviction and garbage collection. A write that changes nothing
// causes no event. It has no validation, RBAC, admission, paging or field ownership, and namespaces need not exist.
//
// The package must not import the controller, whose own tests use it.
package memapi

import (
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/fettle-dev/fettle/test/controlplane"
)

// init sets the globals of the runtime and the client libraries before any test starts a client.
func init() {
	// A simulated cluster has a small heap and much garbage. Fewer collections save a quarter of the CPU time.
	debug.SetGCPercent(400)
	// The default handlers sleep until just after the previous error. On another bubble's clock, that can be years away.
	utilruntime.ErrorHandlers = nil
	klog.SetLogger(logr.Discard())
	ctrllog.SetLogger(logr.Discard())
}

// windDown lets the goroutines of stopped clients finish their backoff. Time stands still once a test has returned.
const windDown = 2 * time.Minute

// API is the in-memory API of one cluster, with Fettle's CRDs installed. It is safe for concurrent use.
type API struct {
	// mu is held for the whole of a request, and guards all fields here and in every Conn.
	mu          sync.Mutex
	scheme      *runtime.Scheme
	collections map[schema.GroupVersionResource]*collection
	version     int                // the last resource version
	owners      map[types.UID]bool // all that any object has named, and whether their dependents were collected
	random      *rand.Rand
	hooks       []func(Write)
	down        bool
	current     Request // the request that is being served
	format      format  // that of the response to the current request
	writes      controlplane.Requests
}

// Request describes an API request. Its User is the name of the connection.
type Request = controlplane.Request

// Write is one change of a stored object. The objects have their Go types, and must not be modified.
type Write struct {
	// Request caused the change, possibly of another object.
	Request Request
	// Old is nil for a creation, and New is nil for a deletion.
	Old, New client.Object
}

// Run runs a test in simulated time with a new API. The seed chooses the faults of Conn.SetFaults, but not the order of goroutines.
func Run(t *testing.T, seed uint64, test func(*testing.T, *API)) {
	t.Helper()
	definitions, err := shippedDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	a := &API{scheme: NewScheme(), collections: map[schema.GroupVersionResource]*collection{}, random: rand.New(rand.NewPCG(seed, 0))}
	a.owners = map[types.UID]bool{}
	for _, k := range builtInKinds {
		a.serveKind(k)
	}
	for _, d := range definitions {
		a.serveKind(d.kind)
	}
	defer ignoreLeakedGoroutines()
	synctest.Test(t, func(t *testing.T) {
		for _, d := range definitions {
			a.commit(a.collections[crds], nil, d.stored)
		}
		t.Cleanup(func() { time.Sleep(windDown) })
		test(t, a)
	})
}

// ignoreLeakedGoroutines recovers from the panic with which synctest reports them after a test has ended. controller-runtime leaks
// one if a cache for several namespaces stops before it has synced, and a test may stop a controller at any time.
func ignoreLeakedGoroutines() {
	if r := recover(); r != nil && !strings.Contains(fmt.Sprint(r), "blocked goroutines remain") {
		panic(r)
	}
}

// OnWrite calls hook for every later change, in order and before any client can see it. The hook must not block or use the API.
func (a *API) OnWrite(hook func(Write)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.hooks = append(a.hooks, hook)
}

// WriteRequests returns all requests to write so far, including those that were rejected or changed nothing.
func (a *API) WriteRequests() controlplane.Requests {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clip(a.writes)
}

// Prune drops the Events and the record of WriteRequests, which would fill the memory during a long simulation.
func (a *API) Prune() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.writes = nil
	clear(a.collections[events].objects)
}

// SetDown starts or ends an outage for all connections.
func (a *API) SetDown(down bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.down = down
	a.closeUnreachableWatches()
}

// later runs the action of a Kubernetes component after a delay.
func (a *API) later(delay time.Duration, component string, action func()) {
	time.AfterFunc(delay, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.current = Request{At: time.Now(), User: component}
		action()
	})
}
