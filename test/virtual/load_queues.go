package virtual

import (
	"context"
	"math/rand/v2"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// startQueues runs the producers and consumers of [workload.Jobs].
func startQueues(c *campaign) {
	var nodes []*redis.Client
	for _, id := range c.members {
		nodes = append(nodes, c.newRedis(id))
	}
	load := workload.NewJobs("queues/", func() []*redis.Client { return nodes })
	for i, step := range load.Steps() {
		// These take no number from the campaign, so the faults of a seed do not depend on the queues.
		c.repeatWith(rand.New(rand.NewPCG(c.seed, uint64(i+1))), step)
	}
	c.finally(func(ctx context.Context) {
		// The first members may all have left.
		nodes = []*redis.Client{c.newRedis(c.members[0])}
		result := load.Finish(ctx)
		c.story.add(result.Findings...)
		c.story.tell("the queues had %s", result)
	})
}
