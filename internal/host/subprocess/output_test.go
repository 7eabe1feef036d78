package subprocess

import (
	"os"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/must"
)

func TestReaderThatRunsAfterItsDeadlineLosesNoOutput(t *testing.T) {
	for _, written := range []string{"report", ""} {
		r, w, err := os.Pipe()
		must.NoError(t, err)
		t.Cleanup(func() { closeAll([]*os.File{r, w}) })
		_, err = w.WriteString(written)
		must.NoError(t, err)
		must.NoError(t, r.SetReadDeadline(time.Unix(1, 0)))

		st := &stream{r: r, limit: DefaultOutput}
		new(output).read(st)
		if string(st.captured) != written {
			t.Errorf("got %q, want %q", st.captured, written)
		}
	}
}
