package machines

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/tier"
)

// The inotify instance limit is shared by all machines, so the test lowers RLIMIT_NOFILE instead. systemd prints the
// same error for both limits.
func TestBootErrorSuggestsRaisingInotifyLimit(t *testing.T) {
	tier.Root(t)
	m, err := Boot(t.Context(), Options{Name: "crowded", ExtraArgs: []string{"--rlimit=NOFILE=12"}})
	if err == nil {
		t.Fatal("Boot succeeded, want an error; Remove returned:", m.Remove())
	}
	if !strings.Contains(err.Error(), "sysctl fs.inotify.max_user_instances=") {
		t.Error(err)
	}
}
