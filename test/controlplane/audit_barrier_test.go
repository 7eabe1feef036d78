package controlplane

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestAuditBarrierWaitsForWritesInProgress(t *testing.T) {
	t.Parallel()
	const (
		uri       = "/version?fettle-barrier=1"
		barrier   = `{"auditID":"b","stage":"ResponseComplete","requestURI":"` + uri + `"}` + "\n"
		begun     = `{"auditID":"w","stage":"RequestReceived","verb":"patch","stageTimestamp":"1970-01-01T00:00:00Z"}` + "\n"
		later     = `{"auditID":"l","stage":"RequestReceived","verb":"patch","stageTimestamp":"1970-01-01T00:00:00Z"}` + "\n"
		completed = `{"auditID":"w","stage":"ResponseComplete","verb":"patch"}` + "\n"
	)
	for name, tc := range map[string]struct {
		log    string
		age    time.Duration
		found  bool
		writes int
	}{
		"completed before the barrier": {log: begun + completed + barrier, found: true, writes: 1},
		"completed after the barrier":  {log: begun + barrier + completed, found: true, writes: 1},
		"followed by a later write":    {log: begun + barrier + later + completed, found: true, writes: 1},
		"in progress":                  {log: begun + barrier},
		"never completed":              {log: begun + barrier, age: maxWriteTime, found: true},
	} {
		path := filepath.Join(t.TempDir(), "audit.log")
		if err := os.WriteFile(path, []byte(tc.log), 0o600); err != nil {
			t.Fatal(err)
		}
		requests, end, found, err := readAuditUntil(path, Mark{}, uri, time.Unix(0, 0).Add(tc.age))
		if err != nil || found != tc.found || len(requests) != tc.writes || end.offset != int64(len(tc.log)) {
			t.Errorf("%s: got found %t, %d writes, offset %d, error %v; want %t, %d, %d",
				name, found, len(requests), end.offset, err, tc.found, tc.writes, len(tc.log))
		}
	}
}
