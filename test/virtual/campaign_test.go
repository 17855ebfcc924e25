package virtual

import (
	"flag"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/redis/go-redis/v9/logging"
	"golang.org/x/sync/errgroup"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first campaign")
	seeds     = flag.Uint64("seeds", 200, "the number of campaigns; -short runs 2")
	nodes     = flag.Int("nodes", 0, "the size of each cluster, 3 to 24 (default: chosen by the seed)")
	patience  = flag.Duration("patience", 2*time.Minute, "the real time for which virtual time may stand still")
)

func TestCampaigns(t *testing.T) {
	logging.Disable()
	if *nodes != 0 && (*nodes < minNodes || *nodes > maxNodes) {
		t.Fatalf("-nodes is %d: use %d to %d", *nodes, minNodes, maxNodes)
	}
	count := *seeds
	if testing.Short() {
		count = min(count, 2)
	}
	// Unlike t.Parallel, this keeps the order of the seeds, and lets -failfast stop the rest.
	var campaigns errgroup.Group
	campaigns.SetLimit(runtime.GOMAXPROCS(0))
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		campaigns.Go(func() error {
			t.Run(fmt.Sprint(seed), func(t *testing.T) { Run(t, seed, *nodes, *patience) })
			return nil
		})
	}
	_ = campaigns.Wait() // the subtests report their failures
}
