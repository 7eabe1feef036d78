package main

import (
	"context"
	"fmt"

	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// eventActions are the actions of the events that a rollout with an interrupt emits once for every node.
var eventActions = []string{"Begin", "Interrupt", "Complete"}

// eventCount counts the controller's events with one action.
type eventCount struct {
	// objects is the number of Event objects. occurrences includes the counts of the combined events.
	objects, occurrences int
}

// nodeEvents counts the controller's stored events about nodes, by action.
func (b *bench) nodeEvents(ctx context.Context) (map[string]eventCount, error) {
	var list eventsv1.EventList
	if err := b.api.List(ctx, &list, client.InNamespace(metav1.NamespaceDefault)); err != nil {
		return nil, fmt.Errorf("list events: %w", err)
	}
	counts := map[string]eventCount{}
	for _, e := range list.Items {
		if e.ReportingController != "fettle.dev/controller" || e.Regarding.Kind != "Node" {
			continue
		}
		occurrences := 1
		if e.Series != nil {
			occurrences = int(e.Series.Count)
		}
		c := counts[e.Action]
		counts[e.Action] = eventCount{objects: c.objects + 1, occurrences: c.occurrences + occurrences}
	}
	return counts, nil
}
