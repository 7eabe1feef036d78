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
	const released = "5295a2140ac9a2f9" // change it only together with the meaning of a rule
	if got := fmt.Sprintf("%x", sum.Sum(nil)[:8]); got != released {
		t.Errorf("got %s, want %s", got, released)
	}
}
