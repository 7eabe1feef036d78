package property

import (
	"flag"
	"hash/crc32"
	"math/rand/v2"
	"strconv"
	"testing"
)

// Rand returns a generator for a test that makes random choices without rapid, such as a kill loop. Its sequence
// depends only on the seed and the test's name, so call it once, outside any loop. It is not safe for concurrent use.
func Rand(t testing.TB) *rand.Rand {
	t.Helper()
	seed, err := strconv.ParseUint(flag.Lookup("rapid.seed").Value.String(), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("to repeat the random choices, set RAPID_SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(t.Name())))))
}
