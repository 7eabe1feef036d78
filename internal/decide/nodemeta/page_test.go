package nodemeta

import (
	"fmt"
	"os"
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// TestPage checks docs/reference/nodes.md against the metadata that this package writes.
func TestPage(t *testing.T) {
	content, err := os.ReadFile("../../../docs/reference/nodes.md")
	if err != nil {
		t.Fatal(err)
	}
	page := string(content)
	has := func(line string) {
		t.Helper()
		if !strings.Contains(page, line) {
			t.Errorf("the page is missing: %s", line)
		}
	}
	for _, n := range Notes {
		has(fmt.Sprintf("\n| `%s` | `%s` | %s | %s |\n", n.Reason, n.Action, n.Type, strings.TrimSpace(n.Message)))
	}
	for _, key := range []string{
		nodewrightv1alpha1.NodeStateAnnotation("tuning"), nodewrightv1alpha1.VersionAnnotation("tuning"), nodewrightv1alpha1.CordonAnnotation("tuning"),
		RuntimeCordonAnnotation, autoTaintKeyPrefix + "KEY", CordonRecord, MirrorRecord, SeenAnnotation, WithheldAnnotation, nodewrightv1alpha1.BootstrappedAtAnnotation,
		fettlev1alpha1.MaintenanceAnnotation, fettlev1alpha1.MaintenanceRecordsAnnotation, OptOutRecord, OptOutAnnotationRecord, BaselineAnnotation, ForeignCordonRecord, ProviderRecord,
	} {
		has("\n| `" + key + "` | annotation | ")
	}
	has("\n| `" + nodewrightv1alpha1.StatusKey("tuning") + "` | annotation, label | ")
	for _, key := range []string{nodewrightv1alpha1.StatusLabel, nodewrightv1alpha1.BootstrappedLabel} {
		has("\n| `" + key + "` | label | ")
	}
	for _, condition := range []string{MaintenanceInProgress, MaintenancePlanned, DrainInProgress, Drained} {
		has("\n| `" + condition + "` | `" + fettlev1alpha1.ReasonRequestedByFettle + "` | ")
	}
	has("\n| `" + fettlev1alpha1.ConditionQuarantined + "` | ")
	var order []string
	for _, status := range precedence {
		order = append(order, "`"+string(status)+"`")
	}
	has(strings.Join(order, ", "))
	for _, value := range []string{ours, others, inherited} {
		has("`" + value + "`")
	}
	for status, expected := range conditionsByStatus {
		if !isPublished(status) {
			t.Errorf("status %s has conditions but is not published", status)
		}
		for _, c := range []Condition{expected.notReady, expected.erroring} {
			has(fmt.Sprintf("| `%s` | `%s` |\n", c.Status, c.Reason))
		}
	}
	has("| `" + notReady("tuning") + "` |")
	has("| `" + erroring("tuning") + "` |")
	has(fmt.Sprintf("%d KiB at most", maxMirrorBytes>>10))
	has("`" + DefaultRuntimeTaint + "`")
	has("`" + legacyTaint.Key + "=" + legacyTaint.Value + ":" + string(legacyTaint.Effect) + "`")
}
