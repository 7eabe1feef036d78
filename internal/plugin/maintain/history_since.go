package maintain

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/cli"
)

// since is the value of --since: a length of time, or a start. The zero value is no limit.
type since struct {
	text  string
	ago   time.Duration
	start time.Time
}

func (s *since) addFlag(cmd *cobra.Command) {
	cmd.Flags().Var(s, "since", "Start of the period: a duration such as 12h or 7d, a date in UTC, or an RFC 3339 time")
	_ = cmd.RegisterFlagCompletionFunc("since", cobra.NoFileCompletions) // the flag exists
}

// String implements pflag.Value.
func (s *since) String() string { return s.text }

// Type implements pflag.Value.
func (*since) Type() string { return "string" }

// Set implements pflag.Value.
func (s *since) Set(text string) error {
	ago, _ := cli.ParseDuration(text) // zero if the text is a time
	*s = since{text: text, ago: ago}
	for _, layout := range []string{time.RFC3339, time.DateOnly} {
		if start, err := time.Parse(layout, text); err == nil {
			s.start = start
		}
	}
	if isPast := s.start.Unix() >= 0 && s.start.Before(time.Now()); !isPast && s.ago < time.Second {
		return errors.New("must be a duration such as 12h or 7d, or a time in the past such as 2026-03-01 or 2026-03-01T08:00:00Z")
	}
	return nil
}

// from returns the start of the period, or zero if there is no limit.
func (s *since) from(now time.Time) time.Time {
	if s.ago > 0 {
		return now.Add(-s.ago)
	}
	return s.start
}
