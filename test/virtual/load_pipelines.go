package virtual

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/redis/go-redis/v9"
)

const (
	pipelineKeys     = 3
	pipelineCommands = 9
)

// startPipelines sends pipelines of increments. The answers for each key must rise, also from one
// pipeline to the next.
func startPipelines(c *campaign) {
	var nodes []*redis.Client
	for _, id := range c.members {
		nodes = append(nodes, c.newRedis(id))
	}
	last := map[string]int64{}
	c.repeat(func(ctx context.Context, rng *rand.Rand) {
		pipeline := oneOf(rng, nodes...).Pipeline()
		keys := make([]string, pipelineCommands)
		answers := make([]*redis.IntCmd, pipelineCommands)
		for i := range keys {
			keys[i] = fmt.Sprint("pipelined/", rng.IntN(pipelineKeys))
			answers[i] = pipeline.Incr(ctx, keys[i])
		}
		_, _ = pipeline.Exec(ctx) // each command has its own error
		for i, key := range keys {
			value, err := answers[i].Result()
			if err != nil || value == 0 { // go-redis leaves some answers empty if it gets no connection
				continue
			}
			if value <= last[key] {
				c.story.found(BrokenPromise, key, "an INCR in a pipeline answers %d after %d", value, last[key])
			}
			last[key] = value
		}
	})
}
