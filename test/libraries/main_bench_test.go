//go:build unix && bench

package libraries_test

import (
	"flag"
	"log"
	"os"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

var rounds = flag.Int("rounds", 0, "number of runs (default: depends on the benchmark)")

// results collects the measurements of all benchmarks.
var results timing.Table

func TestMain(m *testing.M) {
	code := m.Run()
	if err := results.WriteMarkdown(os.Stdout); err != nil {
		log.Fatal(err)
	}
	os.Exit(code) //nolint:forbidigo // TestMain ends the process
}
