// Package hosts maintains one Host for every Node, and marks the Host when its agent is silent.
//
// The rest of a Host's status belongs to the agent. The agent also handles recovery: when it sees Unknown on its Host,
// it applies its current status again.
package hosts

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/intern"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
)

// Trim is a cache transform that keeps only what the controller reads from a Host: its node, its agent, its conditions,
// its open faults, its workloads, its failing checks and the parts that they name, its number of GPUs, its shortages,
// its overlay labels, why it cannot test its GPUs, and the condition types that the agent publishes. Other objects are returned unchanged.
func Trim(obj any) (any, error) {
	host, ok := obj.(*fettlev1alpha1.Host)
	if !ok {
		return obj, nil
	}
	host.ManagedFields = nil
	host.OwnerReferences = nil
	host.Status.ConditionTypes = share(host.Status.ConditionTypes)
	host.Status.OverlayLabels = share(host.Status.OverlayLabels)
	host.Status.Faults = hoststatus.Faults(host, fettlev1alpha1.HostFault.IsOpen)
	if test := host.Status.GPUTest; test != nil {
		test.Last = nil
	}
	gpus := countGPUs(host)
	trimParts(host)
	keepGPUCount(host, gpus)
	switch health := host.Status.Health; {
	case health == nil:
	case len(health.Checks) == 0 && len(health.Shortages) == 0:
		host.Status.Health = trimmedHealth
	default:
		for i := range health.Checks {
			health.Checks[i].KernelLog = nil
		}
		host.Status.Health = &fettlev1alpha1.HostHealth{Checks: health.Checks, Shortages: health.Shortages}
	}
	return host, nil
}

// sharedLists holds the lists that cached Hosts share.
var sharedLists intern.Table[[]string]

func share(list []string) []string {
	if len(list) == 0 {
		return list
	}
	return sharedLists.Share(strings.Join(list, ","), slices.Clip(list))
}

// trimmedHealth is the shared placeholder for the health of cached Hosts. It must not be modified.
var trimmedHealth = &fettlev1alpha1.HostHealth{}

// SetUnknown sets Ready and the health summary to Unknown. It fails if the Host has changed since it was read.
func SetUnknown(ctx context.Context, c client.Client, host *fettlev1alpha1.Host, reason, message string, now time.Time) error {
	since := metav1.NewTime(now.Truncate(time.Second))
	conditions := slices.Clone(host.Status.Conditions)
	apimeta.SetStatusCondition(&conditions, metav1.Condition{
		Type: fettlev1alpha1.HostReady, Status: metav1.ConditionUnknown, Reason: reason, Message: message,
		ObservedGeneration: host.Generation, LastTransitionTime: since,
	})
	status := map[string]any{"conditions": conditions}
	if host.Status.Health != nil {
		// Remove the reason instead of setting one. A healthy agent applies no reason, so it could never clear this
		// field.
		status["health"] = map[string]any{"status": metav1.ConditionUnknown, "reason": nil, "since": since}
	}
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"resourceVersion": host.ResourceVersion}, "status": status})
	if err == nil {
		err = c.Status().Patch(ctx, host.DeepCopy(), client.RawPatch(types.MergePatchType, patch), client.FieldOwner("fettle-controller"))
	}
	if err != nil {
		return fmt.Errorf("set host %s to Unknown: %w", host.Name, err)
	}
	return nil
}
