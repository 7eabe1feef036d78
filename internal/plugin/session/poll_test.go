package session

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestPoll(t *testing.T) {
	unavailable, fatal := apierrors.NewServiceUnavailable("restarting"), errors.New("fatal")
	refused := apierrors.NewForbidden(schema.GroupResource{}, "", fatal)
	for name, test := range map[string]struct {
		results  []error // the check after the last one reports done
		want     error
		warnings int
	}{
		"outlasts an outage, and warns once": {[]error{nil, unavailable, unavailable, nil}, nil, 1},
		"fails at once without a cluster":    {[]error{unavailable}, unavailable, 0},
		"stops at other errors":              {[]error{nil, fatal}, fatal, 0},
		"outlasts a server that starts":      {[]error{nil, unavailable, refused, refused, nil, refused}, nil, 1},
		"fails at once without a permission": {[]error{refused}, refused, 0},
		"stops at a lasting refusal":         {append([]error{nil}, slices.Repeat([]error{refused}, 70)...), refused, 0},
		"times out":                          {make([]error, 100), ErrTimeout, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			out := &strings.Builder{}
			s := New(DefaultProgram, strings.NewReader(""), out, out)
			err := s.Poll(t.Context(), 90*time.Second, func(context.Context) (done bool, err error) {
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
