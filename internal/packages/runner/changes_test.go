package runner_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
)

// stubborn is a step that is held up until it may go on, and says whether it got to its end or was stopped.
const stubborn = `trap 'echo stopped >> $SKYHOOK_ROOT_DIR/said; exit 1' TERM
echo $1 >> $SKYHOOK_ROOT_DIR/begun
while [ ! -e $SKYHOOK_ROOT_DIR/go ]; do sleep 0.05; done
echo ended >> $SKYHOOK_ROOT_DIR/said
`

// change is one that comes while a stage runs.
type change struct {
	name string
	// at is the mode whose step runs by then, with its underscores, and of is the package.
	at string
	of stages.Package
	// edit is what changes; again has the agent start anew with it.
	edit  func(c conforming, t *testing.T, w *runner.Work)
	again bool
	// stopped : the stage is, and does not run to its end.
	stopped bool
	// until is what it comes to, and ran what has run then.
	until func(runner.Progress) bool
	ran   string
}

func isComplete(p runner.Progress) bool { return p.Complete }

// waiting : nothing runs, and the package waits for a reason.
func waiting(reason stages.Reason) func(runner.Progress) bool {
	return func(p runner.Progress) bool {
		return len(p.Running) == 0 && slices.ContainsFunc(p.Waits, func(w stages.Wait) bool { return w.Reason == reason })
	}
}

// ended : nothing runs, and a stage has come to its end or not.
func ended(stage stages.Stage, state stages.State) func(runner.Progress) bool {
	return func(p runner.Progress) bool {
		return len(p.Running) == 0 && len(p.Host.Records) == 1 && p.Host.Records[0].Stage == stage && p.Host.Records[0].State == state && !p.Host.Records[0].Running
	}
}

// What a change of the plan does to a stage that runs, and what comes after. A reboot that was asked for already is in
// TestAnAdmissionIsForOneReboot, and a restart of services that is cut short in TestAnInterruptThatIsCutShortRunsAgain.
func TestChangesOfWorkInFlight(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	noop := &stages.Disruption{Type: stages.Noop}
	held := func(_ conforming, _ *testing.T, w *runner.Work) { w.Plan.Hold = true }
	other := func(_ conforming, _ *testing.T, w *runner.Work) { // what steps are held up by stays
		w.Generation++
		w.Plan.Packages[0].Config = map[string]string{"key": "2"}
	}
	newer := func(c conforming, t *testing.T, w *runner.Work) {
		next := single(c.name, packageOf{name: "p", version: "2.0.0", modes: checked(all(), "upgrade")}.offered(t, c.host), 2, stages.Package{Name: "p", Version: "2.0.0"}, w.Packages["p"])
		next.Plan.Packages[0].Config = w.Plan.Packages[0].Config
		*w = next
	}
	for _, tc := range []change{
		{name: "paused at apply", at: "apply", edit: held, until: waiting(stages.Held), ran: "apply apply_check"},
		{name: "paused at config", at: "config", edit: held, until: ended(stages.Config, stages.Complete), ran: "apply apply_check config config_check"},
		{name: "configured at apply", at: "apply", edit: other, until: isComplete, ran: "apply apply_check config config_check"},
		{name: "configured at config", at: "config", edit: other, stopped: true, until: isComplete, ran: "apply apply_check config config config_check"},
		{name: "configured at post-interrupt", at: "post_interrupt", edit: other, of: stages.Package{Interrupt: noop, ConfigInterrupts: map[string]stages.Disruption{"key": *noop}}, stopped: true, until: isComplete,
			ran: "apply apply_check config config_check post_interrupt config config_check post_interrupt post_interrupt_check"},
		{name: "configured at post-interrupt by a key that no interrupt is for", at: "post_interrupt", edit: other, of: stages.Package{Interrupt: noop}, stopped: true, until: isComplete,
			ran: "apply apply_check config config_check post_interrupt config config_check"},
		{name: "another version at apply", at: "apply", edit: newer, stopped: true, until: isComplete, ran: "apply upgrade upgrade_check config config_check"},
		{name: "another version at config", at: "config", edit: newer, stopped: true, until: isComplete, ran: "apply apply_check config upgrade upgrade_check config config_check"},
		{name: "another version at config, and paused", at: "config", edit: func(c conforming, t *testing.T, w *runner.Work) { newer(c, t, w); held(c, t, w) }, until: ended(stages.Config, stages.Complete),
			ran: "apply apply_check config config_check"},
		{name: "removed at config", at: "config", edit: func(_ conforming, _ *testing.T, w *runner.Work) { w.Plan.Packages, w.Packages = nil, nil }, stopped: true,
			until: ended(stages.Config, stages.InProgress), ran: "apply apply_check config"},
		{name: "another agentImageOverride at config", at: "config", edit: func(_ conforming, _ *testing.T, w *runner.Work) { w.Plan.Packages[0].Reopen = "agent:2" }, until: isComplete,
			ran: "apply apply_check config config_check"},
		{name: "another interrupt at config", at: "config", edit: func(_ conforming, _ *testing.T, w *runner.Work) { w.Plan.Packages[0].Interrupt = noop }, until: isComplete,
			ran: "apply apply_check config config_check"},
		{name: "gone at config", at: "config", edit: func(_ conforming, _ *testing.T, w *runner.Work) { w.Plan.Hold, w.Plan.Admitted = true, false }, until: ended(stages.Config, stages.Complete),
			ran: "apply apply_check config config_check"},
		{name: "the admission expires at apply", at: "apply", edit: func(_ conforming, _ *testing.T, w *runner.Work) { w.Plan.Admitted = false }, of: stages.Package{Interrupt: noop}, until: waiting(stages.NotAdmitted),
			ran: "apply apply_check"},
		{name: "the agent starts anew at config", at: "config", edit: func(conforming, *testing.T, *runner.Work) {}, again: true, until: isComplete, ran: "apply apply_check config config_check"},
		{name: "another object of the name at config", at: "config", edit: func(_ conforming, _ *testing.T, w *runner.Work) { w.UID = "0e6a3c0c-7f0d-4b5e-9a55-0d6d9a4f5d11" }, stopped: true, until: isComplete,
			ran: "apply apply_check config apply apply_check config config_check"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.play(t, conforming{h, strings.ReplaceAll(strings.ReplaceAll(tc.name, ",", ""), " ", "-")})
		})
	}
}

func (tc change) play(t *testing.T, c conforming) {
	tc.of.Name = "p"
	w := single(c.name, packageOf{name: "p", modes: all()}.offered(t, c.host), 1, tc.of, runner.Package{ConfigMap: map[string]string{tc.at + ".sh": stubborn}})
	w.Plan.Packages[0].Config = map[string]string{"key": "1"}
	r, stop := c.start(t, w)
	await.That(t, "the step runs", func() bool { return len(c.said("begun")) > 0 })
	edited := w
	edited.Plan.Packages = slices.Clone(w.Plan.Packages)
	tc.edit(c, t, &edited)
	if tc.again {
		stop()
		r, stop = c.start(t, edited)
	}
	defer func() { stop() }()
	r.Want(edited)
	if tc.stopped {
		await.That(t, "the step is stopped", func() bool { return len(c.said("said")) > 0 })
	} else {
		c.tick(t, r)
		if said := c.said("said"); len(said) > 0 {
			t.Errorf("the step was held up, and %q", said)
		}
	}
	c.letGo(t)
	await.That(t, "it comes to what it should", func() bool { return tc.until(r.Progress(c.name)) })
	if first := c.said("said")[0]; (first == "stopped") != tc.stopped {
		t.Errorf("the step was %s", first)
	}
	equal(t, "ran", c.said("ran"), strings.Fields(tc.ran))
}

// tick has a runner work on something else, to its end. By then it has done what it does about all it was told before.
func (c conforming) tick(t *testing.T, r *runner.Runner) {
	t.Helper()
	name := "tick-" + c.name
	w := single(name, packageOf{name: "tick", modes: all()}.offered(t, c.host), 1, stages.Package{Name: "tick"}, runner.Package{})
	w.UID = "b8f2c9aa-4a84-4be5-8a64-3e3f6d2c1a77"
	r.Want(w)
	await.That(t, "something else is done", func() bool { return r.Progress(name).Complete })
}

// A restart of services that another configuration cuts short has not completed: it runs again after config.
func TestAnInterruptThatIsCutShortRunsAgain(t *testing.T) {
	t.Parallel()
	c := conforming{newHost(t), "short"}
	unit := "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo begun >> /var/lib/skyhook/begun; while [ ! -e /var/lib/skyhook/go ]; do sleep 0.05; done; echo restarted >> /var/lib/skyhook/short/ran'\n"
	if err := c.WriteFile(t.Context(), "/etc/systemd/system/slow.service", unit, 0o644); err != nil {
		t.Fatal(err)
	}
	slow := &stages.Disruption{Type: stages.Service, Services: []string{"slow"}}
	w := single(c.name, packageOf{name: "p", modes: all()}.offered(t, c.host), 1, stages.Package{Name: "p", Interrupt: slow}, runner.Package{})
	w.Plan.Packages[0].Config = map[string]string{"key": "1"}
	r, stop := c.start(t, w)
	defer stop()
	await.That(t, "the service is restarted", func() bool { return len(lines(c.at("../begun"))) > 0 })
	edited := w
	edited.Plan.Packages, edited.Generation = slices.Clone(w.Plan.Packages), 2
	edited.Plan.Packages[0].Config = map[string]string{"key": "2"}
	r.Want(edited)
	await.That(t, "config runs again", func() bool { return len(c.said("ran")) >= 6 })
	if err := os.WriteFile(c.at("../go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	await.That(t, "all is complete", func() bool { return r.Progress(c.name).Complete })
	ran := c.said("ran")
	if !slices.Contains(ran, "restarted") {
		t.Errorf("the service was not restarted: %q", ran)
	}
	steps := slices.DeleteFunc(ran, func(s string) bool { return s == "restarted" }) // the first restart may or may not have been ended
	equal(t, "ran", steps, strings.Fields("apply apply_check config config_check config config_check post_interrupt post_interrupt_check"))
}
