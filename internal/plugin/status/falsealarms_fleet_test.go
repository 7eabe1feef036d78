package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// likeNodes are nodes with the same pool, model and faults. A fault is PART or PART#CODE, where a % stands for the node's number.
type likeNodes struct {
	prefix, pool, model string
	count               int
	faults              string
}

func (l likeNodes) addTo(o *fleet.Objects) {
	for i := range l.count {
		meta := metav1.ObjectMeta{Name: fmt.Sprint(l.prefix, i), Labels: map[string]string{"kubernetes.io/os": "linux", "pool": l.pool}}
		host := fettlev1alpha1.Host{ObjectMeta: meta}
		host.Status.Hardware = &fettlev1alpha1.HostHardware{System: fettlev1alpha1.HostSystem{Model: l.model}}
		for fault := range strings.FieldsSeq(strings.ReplaceAll(l.faults, "%", fmt.Sprint(i))) {
			fields := strings.Split(fault, "#")
			host.Status.Faults = append(host.Status.Faults, fettlev1alpha1.HostFault{Reason: "Alarm", Part: fields[0], Codes: fields[1:]})
		}
		o.Nodes = append(o.Nodes, corev1.Node{ObjectMeta: meta})
		o.Hosts = append(o.Hosts, host)
	}
}

func TestAdviceForAStormLeavesRealFaultsAlone(t *testing.T) {
	falseAlarm := likeNodes{"a", "a100", "", 16, "FAN3"}
	for name, tc := range map[string]struct {
		nodes []likeNodes
		want  []string
	}{
		"the same part in another pool": {[]likeNodes{falseAlarm, {"h", "h100", "", 1, "FAN3"}}, []string{"-l pool=a100 Alarm --part FAN3"}},
		"another part in the pool":      {[]likeNodes{falseAlarm, {"b", "a100", "", 1, "FAN5"}}, []string{"-l pool=a100 Alarm --part FAN3"}},
		"two kinds of hosts": {
			[]likeNodes{falseAlarm, {"h", "h100", "", 8, "FAN1 FAN2"}},
			[]string{"-l pool=a100 Alarm --part FAN3", "-l pool=h100 Alarm --part FAN1 --part FAN2"},
		},
		"no part on most nodes": {
			[]likeNodes{{"a", "gpu", "", 4, "FAN4"}, {"b", "gpu", "", 4, "FAN5"}, {"c", "gpu", "", 4, "FAN6"}, {"d", "gpu", "", 1, "FAN1"}},
			[]string{"-l pool=gpu Alarm --part FAN4 --part FAN5 --part FAN6"},
		},
		"two models in one pool": {[]likeNodes{{"a", "gpu", "X", 4, "FAN3"}, {"b", "gpu", "Y", 1, "FAN3"}}, []string{"a0 a1 a2 a3 Alarm --part FAN3"}},
		"no label":               {[]likeNodes{{"a", "", "", 4, "FAN3"}}, []string{"a0 a1 a2 a3 Alarm --part FAN3"}},
		"a few of a large pool":  {[]likeNodes{{"a", "gpu", "", 4, "FAN3"}, {"b", "gpu", "", 12, ""}}, []string{"a0 a1 a2 a3 Alarm --part FAN3"}},
		"too many to name":       {[]likeNodes{{"a", "gpu", "", 50, "FAN3"}, {"b", "gpu", "", 150, ""}}, []string{"-l pool=gpu Alarm --part FAN3"}},
		"one code on any GPU":    {[]likeNodes{{"a", "gpu", "", 8, "gpu%#Xid119"}, {"b", "gpu", "", 1, "gpu0#Xid48"}}, []string{"-l pool=gpu Xid119"}},
	} {
		t.Run(name, func(t *testing.T) {
			o := &fleet.Objects{}
			for _, l := range tc.nodes {
				l.addTo(o)
			}
			var got []string
			for _, command := range advice.FleetSilences(o, "Alarm", anyNode, advice.Hints{Program: "fettle"}) {
				target, _, _ := strings.Cut(strings.TrimPrefix(command, "fettle silence "), " --for")
				got = append(got, target)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestAdviceForAStormSparesANodeThatAlreadyWaitsForItsPart(t *testing.T) {
	began := time.Unix(1e9, 0)
	for name, tc := range map[string]struct {
		before   time.Duration
		hostname string
		want     string
	}{
		"for a day":             {24 * time.Hour, "a0", "-l 'pool=gpu,kubernetes.io/hostname!=a0' Alarm"},
		"without a label":       {24 * time.Hour, "", "silence a1 a2 a3 a4 a5 a6 a7 Alarm"},
		"since the storm began": {time.Second, "a0", "-l pool=gpu Alarm"},
	} {
		o := &fleet.Objects{}
		likeNodes{"a", "gpu", "", 8, "FAN3"}.addTo(o)
		for i := range o.Hosts {
			o.Hosts[i].Status.Faults[0].Start.Time = began
		}
		since := metav1.NewTime(began.Add(-tc.before))
		o.Hosts[0].Status.Faults[0].Start = since
		o.Nodes[0].Labels[corev1.LabelHostname] = tc.hostname
		o.Nodes[0].Status.Conditions = []corev1.NodeCondition{{Type: fettlev1alpha1.ConditionQuarantined, Status: corev1.ConditionTrue, LastTransitionTime: since}}
		if got := advice.FleetSilences(o, "Alarm", anyNode, advice.Hints{}); len(got) != 1 || !strings.Contains(got[0], tc.want) {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
