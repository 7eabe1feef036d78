package resident

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/procfs"
)

func TestTheProgramIsGivenBackAndGoesOn(t *testing.T) {
	self, err := procfs.Self()
	if err != nil {
		t.Fatal(err)
	}
	mapped := func() uint64 {
		t.Helper()
		status, err := self.NewStatus()
		if err != nil {
			t.Fatal(err)
		}
		return status.RssFile
	}
	names := func() []string {
		var all []string
		flag.VisitAll(func(f *flag.Flag) { all = append(all, f.Name+": "+strings.ToUpper(f.Usage)) })
		return all
	}
	want, before := names(), mapped()
	GiveBackProgram()
	if after := mapped(); after >= before {
		t.Errorf("%d KiB of files are mapped, and %d were", after>>10, before>>10)
	}
	if got := names(); !slices.Equal(got, want) {
		t.Errorf("the program is not what it was: %q", got)
	}
}
