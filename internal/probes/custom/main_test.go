package custom_test

import (
	"os"
	"testing"

	"github.com/fettle-dev/fettle/internal/probes/fsworker/server"
)

func TestMain(m *testing.M) {
	// Most tests wait for a file system worker to exit. With the race detector, each would first sleep for a second.
	server.Environment = append(server.Environment, "GORACE=atexit_sleep_ms=0")
	os.Exit(m.Run())
}
