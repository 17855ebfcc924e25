package virtual

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/redis/go-redis/v9"
)

// orderedKeys is the length of the pipelines whose order is checked.
const orderedKeys = 8

// order checks that pipelines keep their order across keys. The nth pipeline of the writer sets bit n
// of each key. The reader begins with the last key. If it finds a bit there, it must find that bit in
// the earlier keys, unless their writes have failed.
type order struct {
	story *story
	nodes []*redis.Client
	// acknowledged says for each pipeline of the writer which commands have succeeded.
	acknowledged [][orderedKeys]bool
	// seen has the values that each pipeline of the reader has found, or nil for an error.
	seen [][orderedKeys][]byte
}

func startOrder(c *campaign) {
	o := &order{story: c.story}
	for _, id := range c.members {
		o.nodes = append(o.nodes, c.newRedis(id))
	}
	c.repeat(o.write)
	c.repeat(o.read)
	c.finally(func(context.Context) { o.check() })
}

func orderedKey(i int) string { return fmt.Sprint("ordered/", i) }

func (o *order) write(ctx context.Context, rng *rand.Rand) {
	pipeline := oneOf(rng, o.nodes...).Pipeline()
	for i := range orderedKeys {
		pipeline.Do(ctx, "SETBIT", orderedKey(i), len(o.acknowledged), 1)
	}
	commands, _ := pipeline.Exec(ctx) // each command has its own error
	var acknowledged [orderedKeys]bool
	for i, command := range commands {
		answer, _ := command.(*redis.Cmd)
		acknowledged[i] = answer.Err() == nil && answer.Val() != nil
	}
	o.acknowledged = append(o.acknowledged, acknowledged)
}

func (o *order) read(ctx context.Context, rng *rand.Rand) {
	pipeline := oneOf(rng, o.nodes...).Pipeline()
	var answers [orderedKeys]*redis.StringCmd
	for i := orderedKeys - 1; i >= 0; i-- {
		answers[i] = pipeline.Get(ctx, orderedKey(i))
	}
	_, _ = pipeline.Exec(ctx) // each command has its own error
	var seen [orderedKeys][]byte
	for i, answer := range answers {
		if value := answer.Val(); value != "" {
			seen[i] = []byte(value)
		}
	}
	o.seen = append(o.seen, seen)
}

func (o *order) check() {
	for _, values := range o.seen {
		for n, acknowledged := range o.acknowledged {
			later := -1
			for i := orderedKeys - 1; i >= 0; i-- {
				switch {
				case values[i] == nil || !acknowledged[i]:
				case hasBit(values[i], n):
					later = i
				case later >= 0:
					o.story.found(BrokenPromise, orderedKey(i), "a reader sees command %d of pipeline %d, and then misses command %d", later, n, i)
					return
				}
			}
		}
	}
}

func hasBit(value []byte, n int) bool { return n/8 < len(value) && value[n/8]&(0x80>>(n%8)) != 0 }
