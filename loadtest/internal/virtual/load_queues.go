package virtual

import (
	"context"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/loadtest/internal/jobs"
)

// startQueues runs the producers and consumers of package jobs.
func startQueues(c *campaign) {
	var nodes []*redis.Client
	for _, id := range c.members {
		nodes = append(nodes, c.newRedis(id))
	}
	load := jobs.New("queues/", func() []*redis.Client { return nodes })
	for _, step := range load.Steps() {
		c.repeat(step)
	}
	c.finally(func(ctx context.Context) {
		// The first members may all have left.
		nodes = []*redis.Client{c.newRedis(c.members[0])}
		result := load.Finish(ctx)
		c.story.add(result.Findings...)
		c.story.tell("the queues had %s", result)
	})
}
