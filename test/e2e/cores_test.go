package e2e

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// With 16 processors, a node has eight appliers and as many event loops. Tests on virtual time cannot
// use several threads under the race detector, so this one uses real nodes.
func TestNodesWithSixteenProcessors(t *testing.T) {
	ctx := harness.Within(t, 5*time.Minute)
	c := harness.StartCluster(t, ctx, 3, "GOMAXPROCS=16", "MEMORY_BUDGET=1GiB")
	config := workload.Defaults()
	config.Rate = 200
	result, err := workload.During(ctx, config, harness.TargetOf(t, c), func(context.Context) error {
		harness.Ctl(t, ctx, c, "partition", "verify", "--all") // it makes all replicas store their writes
		harness.Join(t, ctx, c)
		harness.WaitBalanced(t, ctx, c)
		harness.Ctl(t, ctx, c, "partition", "verify", "--all")
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if result.Verdict() != workload.Passed {
		t.Error(result.Finding())
	}
	for _, n := range c.Nodes() {
		log, err := os.ReadFile(n.LogFile)
		if err != nil {
			t.Fatal(err)
		}
		if _, race, found := strings.Cut(string(log), "WARNING: DATA RACE"); found {
			t.Errorf("%s has a data race: %.4000s", n.ID, race)
		}
	}
}
