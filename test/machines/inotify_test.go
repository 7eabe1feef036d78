package machines

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/tier"
)

// A machine that cannot boot since too many files are open says what to raise. Another limit stands in here for that of inotify
// instances, which all machines share: systemd has the same words for both.
func TestAMachineWithoutInotifyInstances(t *testing.T) {
	tier.Root(t)
	m, err := Boot(t.Context(), Options{Name: "crowded", more: []string{"--rlimit=NOFILE=12"}})
	if err == nil {
		t.Fatal("it boots", m.Remove())
	}
	if !strings.Contains(err.Error(), "sysctl fs.inotify.max_user_instances=") {
		t.Error(err)
	}
}
