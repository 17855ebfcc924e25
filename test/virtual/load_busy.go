package virtual

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

const (
	busyCounter = "busy/counter"
	busyTwin    = "busy/twin"
	jobPrefix   = "busy/job/"
	// busyClients is the number of requests that begin at once.
	busyClients = 4
)

// enqueueScript names a key that it has not declared.
const enqueueScript = `
local id = redis.call("INCR", KEYS[1])
redis.call("SET", "` + jobPrefix + `" .. id, ARGV[1])
return {id, redis.call("INCR", KEYS[2])}`

// busyKeys has several clients increment the same two keys at once, in transactions and in a script
// that also stores a job. The keys must stay equal, and no number may be given out twice.
type busyKeys struct {
	story *story
	nodes []*redis.Client

	mu sync.Mutex
	// sent counts the requests, and possible those that may have been executed.
	sent, possible int64
	// jobs has the acknowledged numbers, each with its job or with "".
	jobs map[int64]string
}

func startBusyKeys(c *campaign) {
	b := &busyKeys{story: c.story, jobs: map[int64]string{}}
	for _, id := range c.members {
		b.nodes = append(b.nodes, c.newRedis(id))
	}
	c.repeat(func(ctx context.Context, rng *rand.Rand) {
		nodes := []*redis.Client{oneOf(rng, b.nodes...), oneOf(rng, b.nodes...)}
		scripted := rng.IntN(2) == 0
		var requests sync.WaitGroup
		for range busyClients {
			node := oneOf(rng, nodes...)
			requests.Go(func() { b.increment(ctx, node, scripted) })
		}
		requests.Wait()
	})
	kv := c.newClient(requestWithin)
	c.finally(func(ctx context.Context) { b.finish(ctx, kv) })
}

func (b *busyKeys) increment(ctx context.Context, node *redis.Client, scripted bool) {
	var job string
	var numbers []int64
	var err error
	if scripted {
		job = b.newJob()
		numbers, err = node.Eval(ctx, enqueueScript, []string{busyCounter, busyTwin}, job).Int64Slice()
	} else {
		both := node.TxPipeline()
		counter := both.Incr(ctx, busyCounter)
		twin := both.Incr(ctx, busyTwin)
		_, err = both.Exec(ctx)
		numbers = []int64{counter.Val(), twin.Val()}
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil || !strings.HasPrefix(err.Error(), "CLUSTERDOWN") {
		b.possible++
	}
	if err != nil {
		return
	}
	if _, given := b.jobs[numbers[0]]; given || numbers[0] != numbers[1] {
		b.story.found(BrokenPromise, busyCounter, "a request gets %v, and an earlier one has that number: %v", numbers, given)
	}
	b.jobs[numbers[0]] = job
}

func (b *busyKeys) newJob() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sent++
	return fmt.Sprint("job ", b.sent)
}

func (b *busyKeys) finish(ctx context.Context, kv *client.Client) {
	// A node that was paused may still execute requests that have timed out. So one snapshot must have both keys.
	both, err := kv.Batch(ctx,
		api.Command{Op: api.OpGet, Key: []byte(busyCounter)},
		api.Command{Op: api.OpGet, Key: []byte(busyTwin)})
	if err != nil {
		b.story.found(BrokenPromise, busyCounter, "it cannot be read at the end: %v", err)
		return
	}
	get := func(key string) string {
		value, _ := kv.Get(ctx, key) // a missing value is a finding
		return string(value.Data)
	}
	counter := string(both[0].Value)
	if twin := string(both[1].Value); twin != counter {
		b.story.found(BrokenPromise, busyCounter, "it ends at %q, and its twin at %q", counter, twin)
	}
	last, _ := strconv.ParseInt(counter, 10, 64) // it is absent if every request has failed
	if last > b.possible {
		b.story.found(check.Phantom, busyCounter, "it ends at %d, and at most %d requests were executed", last, b.possible)
	}
	for id, job := range b.jobs {
		if id > last || job != "" && get(fmt.Sprint(jobPrefix, id)) != job {
			b.story.found(check.Lost, busyCounter, "the number %d was given out with %q, and the counter ends at %d", id, job, last)
		}
	}
}
