package custom

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// LogUnreadable is a reason reported by journal-pattern and file-pattern checks.
const LogUnreadable = "LogUnreadable"

// polledReasons are part of the public API.
var polledReasons = reasons.Table{
	logReasons.Find(LogMatched),
	{Name: LogUnreadable, Severity: reasons.Unknown, Description: "the journal or the log file could not be read", Action: "see the message"},
}

// logReader reads the messages of a log after a position, which is empty at first. It returns the new position, also
// with an error. A message has the time since boot at which it was written. now is the current one, and messages from
// before notBefore may be skipped.
type logReader func(ctx context.Context, position string, now, notBefore time.Duration, each func(kmsg.Record)) (string, error)

// polledLog is a probe that reads the new messages of a log in each run.
type polledLog struct {
	PatternOptions
	writer    string
	read      logReader
	baselines *baselines.Store
	key       string
	notBefore time.Duration
	counter   *tally.Counter
	state     polledState
}

// polledState is kept across agent restarts, until the host reboots.
type polledState struct {
	Position string          `json:"position"`
	Counts   json.RawMessage `json:"counts"`
}

// newPolledLog returns the probe for a log. writer names the log in messages, and source identifies it.
func newPolledLog(env probes.Env, o PatternOptions, writer, source string, read logReader) *polledLog {
	rule := o.rule(sinceBoot())
	p := &polledLog{
		PatternOptions: o, writer: writer, read: read, baselines: env.Baselines, notBefore: rule.NotBefore, counter: tally.New([]tally.Rule{rule}),
		key: fmt.Sprintf("log/%.8x", sha256.Sum256(fmt.Appendf(nil, "%q %s %s", source, rule.Definition(), o.Reason))),
	}
	if p.baselines.Load(p.key, &p.state); p.counter.UnmarshalState(p.state.Counts) != nil {
		p.state = polledState{}
	}
	return p
}

func (p *polledLog) Run(ctx context.Context) health.Result {
	position, err := p.read(ctx, p.state.Position, sinceBoot(), p.notBefore, func(r kmsg.Record) { p.counter.Observe(r) })
	p.state.Position = position
	p.state.Counts, _ = p.counter.MarshalState() // counts can always be marshalled
	p.baselines.Save(p.key, p.state)
	switch faults := p.counter.ActiveFaults(sinceBoot()); {
	case len(faults) > 0:
		return p.result(p.writer, faults)
	case errors.Is(err, errNoLogFile):
		return probes.NotApplicable("%s does not exist on the host", p.writer)
	case err != nil:
		return probes.ResultFor(polledReasons, LogUnreadable, "%v", err)
	}
	return probes.OK("%s logged no matching messages", p.writer)
}

// sinceBoot returns the time on the monotonic clock, which the journal uses too.
func sinceBoot() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // cannot fail for this clock
	return time.Duration(now.Nano())
}
