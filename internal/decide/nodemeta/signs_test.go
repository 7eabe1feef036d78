package nodemeta

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

func hasSign(node *corev1.Node) bool {
	sign, _ := FirstSign(node)
	return sign != nil
}

func TestSigns(t *testing.T) {
	tainted := func(key, value string) *corev1.Node {
		return &corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: key, Value: value}}}}
	}
	with := func(condition corev1.NodeConditionType, reason string, ready corev1.ConditionStatus) *corev1.Node {
		conditions := []corev1.NodeCondition{{Type: condition, Status: corev1.ConditionTrue, Reason: reason}, {Type: corev1.NodeReady, Status: ready}}
		return &corev1.Node{Status: corev1.NodeStatus{Conditions: conditions}}
	}
	labeled := func(key, value string) *corev1.Node {
		return &corev1.Node{Labels: map[string]string{key: value}}
	}
	openShift := func(state string) *corev1.Node {
		return &corev1.Node{Annotations: map[string]string{"machineconfiguration.openshift.io/state": state}}
	}
	for name, c := range map[string]struct {
		node          *corev1.Node
		sign, removal bool
	}{
		"an expiry":                 {&corev1.Node{DeletionTimestamp: &metav1.Time{}}, false, true},
		"an upgrade on GKE":         {&corev1.Node{Labels: map[string]string{"operation.gke.io/type": "drain"}}, true, true},
		"an upgrade on EKS":         {tainted("eks.amazonaws.com/nodegroup", "unschedulable"), true, true},
		"a dedicated EKS group":     {tainted("eks.amazonaws.com/nodegroup", "gpus"), false, false},
		"an event on AKS":           {tainted("remediator.kubernetes.azure.com/unschedulable", ""), true, true},
		"an event on AWS":           {tainted("aws-node-termination-handler/scheduled-maintenance", "id"), true, true},
		"maintenance on GKE":        {labeled("cloud.google.com/active-node-maintenance", "ONGOING"), true, false},
		"a report to GKE":           {labeled("cloud.google.com/fault-behavior", "SDC"), true, true},
		"a report in progress":      {labeled("cloud.google.com/report-and-replace-status", "OperationRUNNING"), true, true},
		"a failed report":           {labeled("cloud.google.com/report-and-replace-status", "OperationFAILED"), false, false},
		"a reboot on GKE":           {labeled("cloud.google.com/perform-reboot", "true"), true, false},
		"HyperPod replaces":         {labeled(hyperPodHealth, "UnschedulablePendingReplacement"), true, true},
		"HyperPod is done":          {labeled(hyperPodHealth, "Schedulable"), false, false},
		"a request to OKE":          {labeled("oke.oraclecloud.com/node_operation", "reboot"), true, false},
		"a reboot on NKE":           {labeled("nke.nvidia.com/reboot", "requested"), true, false},
		"NKE terminates":            {labeled("nke.nvidia.com/terminate", "requested"), true, true},
		"a notice of Azure":         {with("VMEventScheduled", "", "True"), true, false},
		"OpenShift works":           {openShift("Working"), true, false},
		"OpenShift is done":         {openShift("Done"), false, false},
		"a foreign drain":           {with(DrainInProgress, "AdminRequested", "True"), true, false},
		"Fettle's drain":            {with(DrainInProgress, "RequestedByFettle", "True"), false, false},
		"a shutdown":                {with(gracefulShutdown, "", "False"), true, false},
		"a node that has shut down": {with(gracefulShutdown, "", "Unknown"), false, false},
		"Soperator drains":          {with("SlurmNodeDrain", "", "True"), true, false},
		"Soperator replaces":        {with("HardwareIssuesSuspected", "", "True"), true, true},
	} {
		if sign, removal := hasSign(c.node), RemovalAnnounced(c.node); sign != c.sign || removal != c.removal {
			t.Errorf("%s: got sign %t and removal %t", name, sign, removal)
		}
	}
}

func TestRecordForeignCordon(t *testing.T) {
	const earlier, present, future = "2030-01-01T08:00:00Z", "2030-01-01T12:00:00Z", "2031-01-01T00:00:00Z"
	now := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		annotations map[string]string
		uncordoned  bool
		want        string
	}{
		"first seen":              {want: present},
		"seen before":             {annotations: map[string]string{ForeignCordonRecord: earlier}, want: earlier},
		"malformed":               {annotations: map[string]string{ForeignCordonRecord: "soon"}, want: present},
		"in the future":           {annotations: map[string]string{ForeignCordonRecord: future}, want: present},
		"found by work":           {annotations: map[string]string{CordonRecord: others}, want: present},
		"lifted":                  {annotations: map[string]string{ForeignCordonRecord: earlier}, uncordoned: true},
		"Fettle's":                {annotations: map[string]string{CordonRecord: ours, ForeignCordonRecord: earlier}},
		"kept after first set-up": {annotations: map[string]string{RuntimeCordonAnnotation: annotationTrue}},
		"about to be adopted":     {annotations: map[string]string{nodewrightv1alpha1.CordonAnnotation("tuning"): annotationTrue}},
	} {
		var d Decision
		d.RecordForeignCordon(&corev1.Node{Annotations: c.annotations, Spec: corev1.NodeSpec{Unschedulable: !c.uncordoned}}, now)
		got := c.annotations[ForeignCordonRecord]
		if value, changed := d.Annotations[ForeignCordonRecord]; value != nil {
			got = *value
		} else if changed {
			got = ""
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
