package virtual

import (
	"context"
	"math/rand/v2"
)

// startWorkloads starts the clients of all features. They run until stopLoading.
func (c *campaign) startWorkloads() {
	c.loading, c.stopLoading = context.WithCancel(c.t.Context())
	c.recorded = newRecordedLoad(c)
	startDocuments(c)
	startExpiry(c)
	startLastMoments(c)
	startWatch(c)
	startLocks(c)
	startPipelines(c)
	startOrder(c)
	startBusyKeys(c)
	startCache(c)
	startTransfers(c)
	startBackups(c)
	startQueues(c)
	startCombinations(c)
	c.recorded.start()
	// This runs before the clients are closed, also after a failure.
	c.t.Cleanup(c.workers.Wait)
}

// newRNG returns the random numbers for one client.
func (c *campaign) newRNG() *rand.Rand { return rand.New(rand.NewPCG(c.seed, c.rng.Uint64())) }

// repeat runs a step of a client again and again, at the pace of the pulse. A step that is under
// way when the load ends goes on.
func (c *campaign) repeat(step func(ctx context.Context, rng *rand.Rand)) {
	c.repeatWith(c.newRNG(), step)
}

// repeatWith is like repeat for a client that has its own random numbers.
func (c *campaign) repeatWith(rng *rand.Rand, step func(ctx context.Context, rng *rand.Rand)) {
	c.workers.Go(func() {
		for {
			c.pulse.pause(c.loading, rng)
			if c.loading.Err() != nil {
				return
			}
			step(c.t.Context(), rng)
		}
	})
}

// finally adds a check for the end, when all clients have stopped and the cluster is healthy.
func (c *campaign) finally(finalCheck func(ctx context.Context)) {
	c.finalChecks = append(c.finalChecks, finalCheck)
}
