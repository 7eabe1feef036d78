package property

import (
	"flag"
	"testing"
)

func TestRandDependsOnSeedAndTestName(t *testing.T) {
	setSeed := func(t *testing.T, seed string) {
		t.Helper()
		if err := flag.Set("rapid.seed", seed); err != nil {
			t.Fatal(err)
		}
	}
	defer setSeed(t, flag.Lookup("rapid.seed").Value.String())
	draw := func(t *testing.T, seed string) uint64 {
		t.Helper()
		setSeed(t, seed)
		return Rand(t).Uint64()
	}

	first := draw(t, "1")
	if again := draw(t, "1"); again != first {
		t.Errorf("the same seed gave %d and then %d", first, again)
	}
	if draw(t, "2") == first {
		t.Error("another seed gave the same number")
	}
	if random := draw(t, "0"); draw(t, "0") == random {
		t.Error("seed 0 gave the same number twice")
	}
	t.Run("another test", func(t *testing.T) {
		if draw(t, "1") == first {
			t.Error("another test got the same number")
		}
	})
}
