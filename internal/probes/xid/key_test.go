package xid

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

// Agents store message counts under these keys. If a key changes, an upgraded agent forgets a fault whose message has left the
// kernel's ring buffer.
func TestKeysOfBuiltinRulesAreStable(t *testing.T) {
	p, err := loadBuiltinPolicy()
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.New()
	const releasedRules = 38 // later rules are appended
	for i := range releasedRules {
		fmt.Fprintln(sum, p.key(i))
	}
	const released = "8d31ce64eb6cfd80" // computed at fb65a5d
	if got := fmt.Sprintf("%x", sum.Sum(nil)[:8]); got != released {
		t.Errorf("got %s, want %s", got, released)
	}
}
