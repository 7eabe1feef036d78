package hostwork_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestTypoInAnApplyScriptCanBeCorrected(t *testing.T) {
	t.Parallel()
	// The subject is the manual retry. Automatic ones would follow each of them.
	h := newHost(t, "work: {defaults: {retries: 0}}\n")
	const spec = "version: 1.1.1, configMap: {apply.sh: '%s /run/corrected'}"
	h.write("gpu", "scripts", map[string]string{"tuning": fmt.Sprintf(spec, "tuoch")})
	h.reaches("gpu", "erroring", 1)
	h.write("gpu", "scripts", map[string]string{"tuning": fmt.Sprintf(spec, "touch")})
	h.reaches("gpu", "erroring", 2)
	const fix = "nodeagent retry tuning --nodewright gpu --current-config"
	for _, command := range []string{
		"apply -f " + manifest, "apply --wait -f " + manifest, "plan", "status",
		"retry tuning --wait", "retry tuning", "rerun tuning --stage apply --wait", "rerun tuning --stage apply",
	} {
		if out, _ := h.Exec(t.Context(), "sh", "-c", "nodeagent "+command+" 2>&1; true"); !strings.Contains(out, "deferred") || !strings.Contains(out, fix) {
			t.Errorf("nodeagent %s does not report the deferred edit:\n%s", command, out)
		}
		h.reaches("gpu", "erroring", 2)
	}
	h.run("test ! -e /run/corrected; " + fix + " --wait; test -e /run/corrected")
}

func TestReapplyOnReboot(t *testing.T) {
	t.Parallel()
	h := newHost(t, "work: {reapplyOnReboot: true}\n")
	awaitOwnReboot := func(what string) {
		t.Helper()
		h.awaitLocalWork(what, h.complete)
		if got := h.steps(); !slices.Equal(got, all) {
			t.Fatalf("%s: ran %q, want each step once", what, got)
		}
	}
	h.plan("{type: reboot}", nil)
	awaitOwnReboot("the package's own reboot repeats nothing")
	before := h.bootID()
	h.causeReboot("systemctl reboot")
	if _, err := h.AwaitBoot(t.Context(), before); err != nil {
		t.Fatal(err)
	}
	awaitOwnReboot("a foreign reboot repeats everything once")
}
