package workload

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

const (
	// blockFor is the timeout of a blocking pop.
	blockFor = 2 * time.Second
	// closedWithin is how soon after its last reply a stopping node closes a connection.
	closedWithin = 500 * time.Millisecond
	// longQueue is the length above which the store gives a collection pages.
	longQueue = 64
	// stepsPerNode is the average number of steps before a client changes its node.
	stepsPerNode = 16
	// mostAtOnce is the most jobs of a pop with a count.
	mostAtOnce = 4
)

// popIndexedScript takes jobs from a list, a hash and a sorted set. Its reply begins with the
// number of entries that the last two lacked.
const popIndexedScript = `
local jobs = redis.call("RPOP", KEYS[1], ARGV[1]) or {}
local lacking = 0
for _, job in ipairs(jobs) do
	lacking = lacking + 2 - redis.call("HDEL", KEYS[2], job) - redis.call("ZREM", KEYS[3], job)
end
return {tostring(lacking), unpack(jobs)}`

// deleteScript returns the jobs of a list, and deletes all keys of its queue. It does nothing if
// the list is longer than ARGV[1], which limits what an unknown outcome excuses.
const deleteScript = `
if redis.call("LLEN", KEYS[1]) > tonumber(ARGV[1]) then
	return {}
end
local jobs = redis.call("LRANGE", KEYS[1], 0, -1)
redis.call("DEL", unpack(KEYS))
return jobs`

// jobClient is a producer or a consumer, with a connection of its own.
type jobClient struct {
	rng *rand.Rand
	// conn is nil, or has answered its last command. So a failure to connect is never
	// mistaken for a command with an unknown outcome.
	conn *redis.Conn
}

// connect makes sure that the client has a connection. Sometimes it changes the node.
func (c *jobClient) connect(ctx context.Context, nodes []*redis.Client) error {
	if c.conn != nil && c.rng.IntN(stepsPerNode) != 0 {
		return nil
	}
	c.disconnect()
	c.conn = oneOf(c.rng, nodes).Conn()
	err := c.conn.Ping(ctx).Err()
	if err != nil {
		c.disconnect()
	}
	return err
}

func (c *jobClient) disconnect() {
	if c.conn != nil {
		_ = c.conn.Close() // no command is under way
		c.conn = nil
	}
}

// outcomeOf returns what the error of a command says about its effect. After a failure,
// the client connects again.
func (c *jobClient) outcomeOf(q *queue, err error) outcome {
	if err == nil || errors.Is(err, redis.Nil) {
		return executed
	}
	c.disconnect()
	switch replyCode(err) {
	case "", "UNKNOWN":
		return unknown
	case "ERR", "WRONGTYPE", "UNSUPPORTED", "CROSSSLOT":
		q.ledger.report(Refused, "%v", err)
	}
	return notExecuted
}

// replyCode returns the first word of an error that a server has sent, and "" for other errors.
func replyCode(err error) string {
	reply, answered := errors.AsType[redis.Error](err)
	if !answered {
		return ""
	}
	code, _, _ := strings.Cut(reply.Error(), " ")
	return code
}

// produce pushes the next jobs of a producer.
func (c *jobClient) produce(ctx context.Context, q *queue, producer int) {
	key := oneOf(c.rng, q.entrances())
	push := q.ledger.beginPush(key, producer, 1+c.rng.IntN(q.batch))
	var names, fields []any
	var members []redis.Z
	for _, j := range push.jobs {
		names = append(names, j.name)
		fields = append(fields, j.name, j.number)
		members = append(members, redis.Z{Member: j.name, Score: float64(j.number)})
	}
	var err error
	switch q.layout {
	case sortedSets:
		err = c.conn.ZAdd(ctx, key, members...).Err()
	case indexed:
		all := c.conn.TxPipeline()
		all.LPush(ctx, key, names...)
		all.HSet(ctx, q.keys[1], fields...)
		all.ZAdd(ctx, q.keys[2], members...)
		_, err = all.Exec(ctx)
	default:
		err = c.conn.LPush(ctx, key, names...).Err()
	}
	q.ledger.endPush(push, c.outcomeOf(q, err))
}

// take sends a command that takes jobs, and records its result. send returns the jobs with the
// oldest first.
func (c *jobClient) take(q *queue, t take, send func() ([]string, error)) {
	t.began = q.ledger.now()
	names, err := send()
	switch c.outcomeOf(q, err) {
	case executed:
		q.ledger.took(t, names)
	case unknown:
		q.ledger.mayHaveTaken(t)
	case notExecuted:
	}
}

// await is like take for a blocking pop of one job. The node must find out its outcome, unless
// it stops.
func (c *jobClient) await(ctx context.Context, q *queue, t take, send func() (string, error)) {
	t.limit = 1
	t.waits = true
	c.take(q, t, func() ([]string, error) {
		name, err := send()
		if replyCode(err) == "UNKNOWN" && c.staysConnected(ctx) {
			q.ledger.report(InDoubt, "a blocking pop answers: %v", err)
		}
		return single(name, err)
	})
}

// staysConnected reports whether the connection outlasts the time that a stopping node needs to close it.
func (c *jobClient) staysConnected(ctx context.Context) bool {
	return sleep.For(ctx, closedWithin) == nil && c.conn.Ping(ctx).Err() == nil
}

// single returns the reply of a command that takes one job as a list.
func single(name string, err error) ([]string, error) {
	if err != nil {
		return nil, err
	}
	return []string{name}, nil
}

func (c *jobClient) awaitAny(ctx context.Context, q *queue) {
	keys := slices.Clone(q.keys)
	c.rng.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	c.await(ctx, q, take{}, func() (string, error) {
		keyAndJob, err := c.conn.BRPop(ctx, blockFor, keys...).Result()
		if len(keyAndJob) != 2 {
			return "", err
		}
		return keyAndJob[1], err
	})
}

func (c *jobClient) awaitLowest(ctx context.Context, q *queue) {
	c.await(ctx, q, take{}, func() (string, error) {
		lowest, err := c.conn.BZPopMin(ctx, blockFor, q.keys...).Result()
		if err != nil {
			return "", err
		}
		name, _ := lowest.Member.(string) // anything else is an invented job
		return name, nil
	})
}

func (c *jobClient) awaitMove(ctx context.Context, q *queue) {
	c.await(ctx, q, take{moves: true}, func() (string, error) {
		return c.conn.BLMove(ctx, q.keys[0], q.keys[1], "RIGHT", "LEFT", blockFor).Result()
	})
}

func (c *jobClient) popOne(ctx context.Context, q *queue) {
	key := oneOf(c.rng, q.keys)
	c.take(q, take{key: key, limit: 1}, func() ([]string, error) { return single(c.conn.RPop(ctx, key).Result()) })
}

func (c *jobClient) popSeveral(ctx context.Context, q *queue) {
	count := 1 + c.rng.IntN(mostAtOnce)
	c.take(q, take{limit: count}, func() ([]string, error) { return c.conn.RPopCount(ctx, q.keys[0], count).Result() })
}

func (c *jobClient) popMoved(ctx context.Context, q *queue) {
	c.take(q, take{limit: mostAtOnce}, func() ([]string, error) { return c.conn.RPopCount(ctx, q.keys[1], mostAtOnce).Result() })
}

func (c *jobClient) popIndexed(ctx context.Context, q *queue) {
	count := 1 + c.rng.IntN(mostAtOnce)
	c.take(q, take{limit: count}, func() ([]string, error) {
		reply, err := c.conn.Eval(ctx, popIndexedScript, q.keys, count).StringSlice()
		if len(reply) == 0 {
			return nil, err
		}
		lacking, names := reply[0], reply[1:]
		if lacking != "0" {
			q.ledger.report(check.Torn, "the hash and the sorted set lack %s entries for %q", lacking, names)
		}
		return names, err
	})
}

// deleteIfLong takes all jobs of a queue with pages, and deletes its keys.
func (c *jobClient) deleteIfLong(ctx context.Context, q *queue) {
	length, err := c.conn.LLen(ctx, q.keys[0]).Result()
	if c.outcomeOf(q, err) != executed || length <= longQueue {
		return
	}
	c.take(q, take{limit: int(length), deletes: true}, func() ([]string, error) {
		names, err := c.conn.Eval(ctx, deleteScript, q.keys, length).StringSlice()
		slices.Reverse(names)
		return names, err
	})
}

// readRest records the jobs that are still queued. It reads all keys at one instant, because a
// move with an unknown outcome may still happen.
func (c *jobClient) readRest(ctx context.Context, q *queue) error {
	all := c.conn.TxPipeline()
	var replies []*redis.StringSliceCmd
	for i, key := range q.keys {
		switch {
		case q.layout == indexed && i == 1:
			replies = append(replies, all.HKeys(ctx, key))
		case q.layout == indexed && i == 2, q.layout == sortedSets:
			replies = append(replies, all.ZRevRange(ctx, key, 0, -1))
		default:
			replies = append(replies, all.LRange(ctx, key, 0, -1))
		}
	}
	began := q.ledger.now()
	if _, err := all.Exec(ctx); err != nil {
		return err
	}
	if q.layout == indexed {
		compareIndexes(q, replies)
		replies = replies[:1]
	}
	var names []string
	for _, reply := range replies {
		names = append(names, reply.Val()...)
	}
	slices.Reverse(names)
	q.ledger.took(take{began: began, remains: true}, names)
	if q.layout == twoStages {
		unmoved := names[len(replies[1].Val()):]
		q.ledger.took(take{began: began, remains: true, moves: true}, unmoved)
	}
	return nil
}

// compareIndexes reports if the keys of an indexed queue have different jobs.
func compareIndexes(q *queue, replies []*redis.StringSliceCmd) {
	listed := slices.Sorted(slices.Values(replies[0].Val()))
	for i, reply := range replies {
		if !slices.Equal(listed, slices.Sorted(slices.Values(reply.Val()))) {
			q.ledger.report(check.Torn, "the list ends with %d jobs, and %s with %d, which are not the same", len(listed), q.keys[i], len(reply.Val()))
		}
	}
}
