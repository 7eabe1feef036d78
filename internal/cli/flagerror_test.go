package cli_test

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/fettle-dev/fettle/internal/cli"
)

func TestOnlyDurationFlagsGetAnExample(t *testing.T) {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	cli.DurationVar(set, new(time.Duration), "expires", 0, "")
	set.Int("count", 0, "")
	for arg, want := range map[string]bool{"--expires=2x": true, "--expires=": true, "--expires=999999d": true, "--expires=30": true, "--expires=2036-12-23": true, "--count=x": false, "--other": false} {
		if err := cli.ExplainFlagError(set.Parse([]string{arg})); err == nil || strings.Contains(err.Error(), "such as 30s") != want {
			t.Errorf("%s: got %v", arg, err)
		}
	}
}

func TestDurationFlagsAcceptDays(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{"3d": 3 * day, "1d12h": 36 * time.Hour, "2w": 14 * day, "1.5h": 90 * time.Minute, "0": 0, "-1s": -time.Second} {
		set := pflag.NewFlagSet("", pflag.ContinueOnError)
		var got time.Duration
		cli.DurationVar(set, &got, "for", time.Minute, "")
		if err := set.Parse([]string{"--for=" + text}); err != nil || got != want {
			t.Errorf("%s: got %s, %v", text, got, err)
		}
	}
}
