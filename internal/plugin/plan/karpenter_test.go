package plan

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

func TestWarnsOfAutoTaintUnderKarpenter(t *testing.T) {
	nw := &nodewrightv1alpha1.NodeWright{Spec: nodewrightv1alpha1.NodeWrightSpec{RuntimeRequired: true, AutoTaintNewNodes: true}}
	for label, want := range map[string]bool{nodemeta.NodePoolLabel: true, "pool": false} {
		got := startupTaintWarning(nw, []corev1.Node{{Labels: map[string]string{label: "gpus"}}})
		if strings.Contains(got, "such as gpus") != want {
			t.Errorf("with the label %s: got %q, want a warning: %t", label, got, want)
		}
	}
}
