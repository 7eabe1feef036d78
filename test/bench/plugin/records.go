package main

import (
	"context"
	"encoding/json"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/bench/ground"
	"github.com/fettle-dev/fettle/test/fleet"
)

// writeRecords gives each Host the record of a month. The agents must have stopped.
func writeRecords(ctx context.Context, env *ground.Env, f *fleet.Fleet) error {
	config := env.Config()
	config.QPS = -1
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return err
	}
	hosts := client.Resource(fettlev1alpha1.GroupVersion.WithResource("hosts"))
	now := time.Now()
	return f.Each(func(i int) error {
		status := fettlev1alpha1.HostStatus{Faults: ground.PastFaults(i, now), FaultsSince: new(metav1.NewTime(now.Add(-ground.RecordedTime)))}
		patch, err := json.Marshal(map[string]any{"status": status})
		if err != nil {
			return err
		}
		_, err = hosts.Patch(ctx, f.Name(i), types.MergePatchType, patch, metav1.PatchOptions{}, "status")
		return err
	})
}
