package agent

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	podresourcesv1 "k8s.io/kubelet/pkg/apis/podresources/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/scheduler"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

func TestPodsAreListedOnlyDuringAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLoopFixture(t, health.Snapshot{}, func(add func(scheduler.Check, health.Check), c *loopFixture) { add(c.check("a", "x/A", nil)) })
		var calls atomic.Int32
		watch := newGPUPodWatch(func(ctx context.Context, parts []string) (health.GPUPods, error) {
			n := calls.Add(1)
			if n <= 2 { // the kubelet hangs
				<-ctx.Done()
				return health.GPUPods{}, ctx.Err()
			}
			return health.GPUPods{ByPart: map[string][]string{parts[0]: {fmt.Sprint("n/", min(n, 4))}}, Complete: true}, nil
		}, c.opts.log)
		c.opts.onGPUFaults = watch.setFaults
		go watch.run(t.Context(), c.notePods)
		c.setHardware(&fettlev1alpha1.HostHardware{GPUs: []fettlev1alpha1.DeviceGroup{{Devices: []fettlev1alpha1.HostDevice{{Address: "gpu0"}}}}})
		c.run(t)
		defer c.shutdown()
		expect := func(when string, wantCalls int32, pods ...string) {
			t.Helper()
			if faults := c.latest().Faults; calls.Load() != wantCalls || len(faults) != 1 || !slices.Equal(faults[0].Pods, pods) {
				t.Errorf("%s: got %d calls and %+v, want %d and the pods %v", when, calls.Load(), faults, wantCalls, pods)
			}
		}
		report := func(r health.Result) {
			c.results.Store("a", r)
			c.scheduler.Do(func() { c.observe("a", r, time.Now()) })
			synctest.Wait()
		}
		c.advance(time.Hour)
		report(fatalResult.About("gpu0"))
		expect("while the kubelet hangs", 1)
		lists := []fettlev1alpha1.PodList{c.latest().Faults[0].PodList}
		for _, d := range []time.Duration{gpuPodsInterval, 2 * gpuPodsInterval} {
			c.advance(d)
			lists = append(lists, c.latest().Faults[0].PodList)
		}
		if want := []fettlev1alpha1.PodList{fettlev1alpha1.PodsPending, "", fettlev1alpha1.PodsComplete}; !slices.Equal(lists, want) {
			t.Errorf("the list was %q, want %q", lists, want)
		}
		reports := len(c.allReports())
		c.advance(10 * gpuPodsInterval)
		expect("after a new pod has got the GPU", 14, "n/3", "n/4")
		if more := len(c.allReports()) - reports; more != 0 {
			t.Errorf("unchanged pods caused %d reports", more)
		}
		report(okResult)
		c.advance(time.Hour)
		expect("after the fault", 14, "n/3", "n/4")
		if n := strings.Count(c.log.String(), "cannot list the pods"); n != 1 {
			t.Errorf("got %d warnings, want 1", n)
		}
	})
}

// eightPodKubelet has the pod team/N on the GPU with the UUID GPU-N.
type eightPodKubelet struct {
	podresourcesv1.UnimplementedPodResourcesListerServer
}

func (eightPodKubelet) List(context.Context, *podresourcesv1.ListPodResourcesRequest) (*podresourcesv1.ListPodResourcesResponse, error) {
	response := &podresourcesv1.ListPodResourcesResponse{}
	for i := range 8 {
		devices := []*podresourcesv1.ContainerDevices{{ResourceName: "nvidia.com/gpu", DeviceIds: []string{fmt.Sprint("GPU-", i)}}}
		response.PodResources = append(response.PodResources, &podresourcesv1.PodResources{Namespace: "team", Name: fmt.Sprint(i), Containers: []*podresourcesv1.ContainerResources{{Devices: devices}}})
	}
	return response, nil
}

func TestPodOfLostGPU(t *testing.T) {
	h := fakenvml.NewDGX(t, "550.54.15")
	lost := fakenvml.EightGPUs[7]
	h.Write("/proc/driver/nvidia/gpus/"+lost+"/information", "GPU UUID: GPU-7\nDevice Minor: 7\n")
	h.Write("/var/lib/kubelet/pod-resources/x", "")
	listener, err := net.Listen("unix", filepath.Join(h.Dir, "var/lib/kubelet/pod-resources/kubelet.sock"))
	if err != nil {
		t.Fatal(err)
	}
	kubelet := grpc.NewServer()
	podresourcesv1.RegisterPodResourcesListerServer(kubelet, eightPodKubelet{})
	go kubelet.Serve(listener)
	t.Cleanup(kubelet.Stop)
	c, err := config.Parse("test.yaml", []byte("work: {disabled: true}\nchecks: [{name: gpu-pci, interval: 2s, timeout: 1900ms}]"), catalogue.Kinds())
	if err != nil {
		t.Fatal(err)
	}
	c.Checks = slices.DeleteFunc(c.Checks, func(c config.Check) bool { return c.Settings.Name != "gpu-pci" })
	c.StateDir = t.TempDir()
	c.HostRoot = h.Dir
	c.Endpoints = config.Endpoints{Socket: filepath.Join(t.TempDir(), "s")}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := Run(t.Context(), Options{Config: c, NodeName: "n", Getenv: func(string) string { return "" }, Log: slog.New(slog.DiscardHandler)}); err != nil {
			t.Error(err)
		}
	})
	await.That(t, "the GPUs are known", func() bool {
		s, err := api.GetStatus(t.Context(), c.Endpoints.Socket)
		return err == nil && s.Hardware != nil && len(s.Health.Checks) == 1 && s.Health.Checks[0].Reason == health.ReasonOK
	})
	h.RemovePCI(lost)
	h.Remove("/proc/driver/nvidia/gpus/" + lost)
	await.That(t, "the saved fault has the pod", func() bool {
		var saved health.Snapshot
		err := statefile.Read(filepath.Join(c.StateDir, healthFile), healthStoreFormat, &saved)
		return err == nil && len(saved.Faults) == 1 && slices.Equal(saved.Faults[0].Pods, []string{"team/7"})
	})
}
