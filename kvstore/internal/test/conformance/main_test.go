package conformance_test

import (
	"flag"
	"testing"
)

var (
	fuzzSeed   = flag.Uint64("seed", 1, "seed of the random requests")
	fuzzRounds = flag.Int("rounds", 3000, "number of random requests in each test")
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
