package virtual

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

const (
	// watchedLife is long enough that followers answer for the value at first.
	watchedLife = clockSlack + 500*time.Millisecond
	// lastReads is how often a value is read around the end of its life.
	lastReads = 8
)

// lastMoments reads a value through one node after the other while it expires. Their clocks differ, but
// after one has reported the value as gone, no other may show it.
type lastMoments struct {
	story *story
	nodes []*redis.Client
	keys  int
}

func startLastMoments(c *campaign) {
	l := &lastMoments{story: c.story}
	for _, id := range c.members {
		options := c.redisOptions(kvtest.RedisAddr(id))
		options.ReadTimeout = check.WitnessTimeout
		l.nodes = append(l.nodes, c.cluster.RedisWith(options))
	}
	c.repeat(l.watchOne)
}

func (l *lastMoments) watchOne(ctx context.Context, rng *rand.Rand) {
	l.keys++
	key := fmt.Sprint("last moments/", l.keys)
	if oneOf(rng, l.nodes...).Set(ctx, key, "alive", watchedLife).Err() != nil {
		return
	}
	step := oneOf(rng, time.Millisecond, 10*time.Millisecond, 50*time.Millisecond)
	_ = sleep.For(ctx, watchedLife-step*lastReads/2) // the reads fail if the context has ended

	goneOn := ""
	first := rng.IntN(len(l.nodes))
	for i := range lastReads {
		node := l.nodes[(first+i)%len(l.nodes)]
		err := node.Get(ctx, key).Err()
		if errors.Is(err, redis.Nil) {
			goneOn = node.Options().Addr
		} else if err == nil && goneOn != "" {
			l.story.found(check.Stale, key, "it has expired on %s, and %s shows it afterwards", goneOn, node.Options().Addr)
			return
		}
		_ = sleep.For(ctx, step)
	}
}
