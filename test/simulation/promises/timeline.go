package promises

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

const timeFormat = "Jan 2 15:04:05"

// entry is a line of the timeline. node is empty if it concerns the whole cluster.
type entry struct {
	at         time.Time
	node, text string
}

// Note adds an event outside Fettle to the timeline. node may be empty.
func (c *Checker) Note(node, format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dispatch(outsideEvent{})
	c.timeline = append(c.timeline, entry{time.Now(), node, "* " + fmt.Sprintf(format, args...)})
}

// Timeline returns the last lines before a violation that concern the cluster or a node that it names. If it has no node, all
// lines concern it.
func (c *Checker) Timeline(v Violation, length int) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var lines []string
	for _, e := range c.timeline {
		related := v.Node == "" || strings.Contains(v.Node+v.Message, e.node)
		if related && !e.at.After(v.At) {
			lines = append(lines, fmt.Sprintf("%s %-3s %s", e.at.UTC().Format(timeFormat), e.node, e.text))
		}
	}
	return strings.Join(lines[max(len(lines)-length, 0):], "\n")
}

// noteChange adds a write to the timeline if it changes the summary of its object.
func (c *Checker) noteChange(old, object client.Object) {
	_, before := summarize(old)
	if node, text := summarize(object); text != "" && text != before {
		c.timeline = append(c.timeline, entry{time.Now(), node, text})
	}
}

func summarize(object client.Object) (node, text string) {
	switch o := object.(type) {
	case *corev1.Node:
		return o.Name, fmt.Sprintf("Node: ready=%t cordoned=%t taints=%d", IsReady(o), o.Spec.Unschedulable, len(o.Spec.Taints))
	case *fettlev1alpha1.Maintenance:
		reason := cmp.Or(o.Status.WaitingFor, &fettlev1alpha1.WaitingFor{Reason: o.Status.Reason}).Reason
		text = fmt.Sprintf("Maintenance %s: %s %s", o.Name, cmp.Or(string(o.Status.Phase), string(o.Spec.Urgency)), reason)
		for _, a := range o.Status.Attempts {
			text += fmt.Sprintf(" %s=%s", a.Action, a.Result)
		}
		return o.Spec.NodeName, text
	case *fettlev1alpha1.HostWork:
		for _, planned := range o.Spec.Work {
			if a := planned.Admission; a != nil && planned.Maintenance == nil {
				text += fmt.Sprintf("NodeWright %s: %s drained=%t; ", planned.NodeWright, cmp.Or(a.Outcome, planned.Hold, "Admitted"), a.Drained)
			}
		}
		return o.Name, text
	case *nodewrightv1alpha1.NodeWright:
		return "", fmt.Sprintf("NodeWright %s: %s", o.Name, o.Status.Status)
	case *fettlev1alpha1.RepairPolicy:
		return "", fmt.Sprintf("RepairPolicy %s: halted=%t", o.Name, apimeta.IsStatusConditionTrue(o.Status.Conditions, fettlev1alpha1.RepairPolicyRuleHalted))
	case *fettlev1alpha1.FleetPolicy:
		return "", "FleetPolicy: " + o.Status.Verdict
	}
	return "", ""
}
