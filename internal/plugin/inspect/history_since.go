package inspect

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/plugin/moment"
)

// since is the value of --since. The zero value is no limit.
type since struct{ text string }

func (s *since) addFlag(cmd *cobra.Command) {
	cmd.Flags().Var(s, "since", `Start of the period: a duration such as 12h or 7d, a date in UTC, or a local time such as "2027-01-08 10:00" or "Thu 10:00"`)
	_ = cmd.RegisterFlagCompletionFunc("since", cobra.NoFileCompletions) // the flag exists
}

// String implements pflag.Value.
func (s *since) String() string { return s.text }

// Type implements pflag.Value.
func (*since) Type() string { return "string" }

// Set implements pflag.Value.
func (s *since) Set(text string) error {
	s.text = text
	now := time.Now()
	start, err := s.parse(now)
	if err == nil && (start.Unix() < 0 || now.Sub(start) < time.Second) {
		return errors.New("must be in the past, and not before 1970")
	}
	return err
}

func (s *since) parse(now time.Time) (time.Time, error) {
	if day, err := time.Parse(time.DateOnly, s.text); err == nil { // the days of a history are in UTC
		return day, nil
	}
	return moment.Parse(s.text, now.Local(), moment.Backwards)
}

// from returns the start of the period, or zero if there is no limit.
func (s *since) from(now time.Time) time.Time {
	start, err := s.parse(now)
	if err != nil { // only the empty text is invalid by now
		return time.Time{}
	}
	return start.In(now.Location())
}
