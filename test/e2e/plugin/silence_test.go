package plugin

import (
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

func TestSilence(t *testing.T) {
	t.Parallel()
	c := shared(t)
	f := c.addNodes(t, "muted", fleet.Options{Nodes: 2})
	node := f.Name(0)
	must.NoError(t, f.SetCheck(t.Context(), 0, fleet.Failure("bmc", "FanFailed", "FAN3", "FAN4")))
	c.awaitOutput(t, []string{"why", node}, "FanFailed")
	silence := func(line string) result {
		return c.run(t, append(strings.Fields("silence "+strings.ReplaceAll(line, "NODE", node)), "-y", "--comment=unused \x1b[31mheader")...)
	}
	names := func() (own []string) { // other tests have Silences in this cluster too
		all := c.mustKubectl(t, "get", "silences", `--output=jsonpath={range .items[*]}{.metadata.name} {.spec.comment}{"\n"}{end}`)
		for line := range strings.Lines(all) {
			if name, comment, _ := strings.Cut(line, " "); strings.Contains(comment, "header") {
				own = append(own, "silence.fettle.dev/"+name)
			}
		}
		return own
	}

	for line, want := range map[string]string{
		"NODE FanFaild":                      "did you mean FanFailed?",
		"NODE CheckTimedOut":                 "cannot be silenced",
		"NODE FanFailed --check=kubelet":     "these do: bmc",
		"NODE FanFailed --for=-1h":           "12h or 7d",
		"NODE FanFailed --part=":             "must not be empty",
		"NODE FanFailed --check=a --check=b": "only once",
		"NODE Xid 119":                       "did you mean Xid119?",
		"FanFailed --selector=":              "name a node",
		"NODE FanFailed --all":               "only the reason",
		"FanFailed -l a=b=c":                 "not a valid selector",
	} {
		expectCode(t, silence(line), 64, want)
	}
	for line, want := range map[string]string{
		"NODE FanFailed --part=FAN9":             "these still count: FanFailed on FAN3, FanFailed on FAN4",
		"FanFailed -l pool=muted,model!=future":  "2 nodes and 2 open faults",
		"NODE FanFailed --part=FAN3 --part=fan4": "FanFailed on FAN3, FAN4",
		"NODE XidResetRequired":                  "this hides them all",
		"FanFailed -l pool=future":               "no node has these labels yet",
	} {
		expectCode(t, silence(line+" --dry-run"), 0, want, "(dry run)")
	}

	expectCode(t, silence("NODE FanFailed --part=FAN3 --for=1h"), 0, "1 node and 1 open fault", "remains on "+node)
	expectCode(t, silence("NODE FanFailed --part=FAN3 --for=30d"), 0)
	if got := names(); len(got) != 1 {
		t.Fatalf("mistakes, dry runs or the repeat have created Silences: %v", got)
	}
	contains(t, c.outputOf(t, "silence", "list"), "FanFailed on FAN3", "in 29d", `unused \u001b[31mheader`)
	expectCode(t, silence("FanFailed -l pool=muted"), 0)
	c.awaitOutput(t, []string{"why", node}, "State: Healthy", "FanFailed is silenced until")

	expectCode(t, c.run(t, "silence", "end", "none", "-y"), 1, "silence list")
	c.outputOf(t, append([]string{"silence", "end", "-y"}, names()...)...)
	c.awaitOutput(t, []string{"why", node}, "State: Degraded")
}

func TestSilenceOfACodeAndASerialNumber(t *testing.T) {
	t.Parallel()
	c := shared(t)
	f := c.addNodes(t, "coded", fleet.Options{Nodes: 1, GPUs: 2})
	node := f.Name(0)
	fault := fleet.Failure("gpu-xid", "XidResetRequired", fleet.GPUAddress(1))
	fault.Codes = map[string]fettlev1alpha1.FaultCodes{fleet.GPUAddress(1): {"Xid119", "Xid48"}}
	must.NoError(t, f.SetCheck(t.Context(), 0, fault))
	why := c.awaitOutput(t, []string{"why", node}, "silence "+node+" Xid119")
	serial := c.mustKubectl(t, "get", "host", node, "--output=jsonpath={.status.faults[0].serial}")
	contains(t, why.Stdout, "Xid119 --part "+serial+" ")
	for part, want := range map[string]string{serial: serial, "11:00.0": fleet.GPUAddress(1)} {
		r := c.run(t, "silence", node, "Xid119", "--part="+part, "--comment=x", "--dry-run")
		expectCode(t, r, 0, "Xid119 on "+want, "1 open fault (Xid119)", "remains on "+node)
	}
}
