package session

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

func TestPoll(t *testing.T) {
	unavailable, fatal := apierrors.NewServiceUnavailable("restarting"), errors.New("fatal")
	for name, test := range map[string]struct {
		results  []error // the check after the last one reports done
		want     error
		warnings int
	}{
		"outlasts an outage, and warns once": {[]error{nil, unavailable, unavailable, nil}, nil, 1},
		"fails at once without a cluster":    {[]error{unavailable}, unavailable, 0},
		"stops at other errors":              {[]error{nil, fatal}, fatal, 0},
		"times out":                          {make([]error, 100), ErrTimeout, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			out := &strings.Builder{}
			s := New(DefaultProgram, strings.NewReader(""), out, out)
			err := s.Poll(t.Context(), time.Minute, func(context.Context) (done bool, err error) {
				if len(test.results) == 0 {
					return true, nil
				}
				err, test.results = test.results[0], test.results[1:]
				return false, err
			})
			if !errors.Is(err, test.want) || strings.Count(out.String(), "warning") != test.warnings {
				t.Errorf("%s: %v, with the output %q", name, err, out)
			}
		})
	}
}
