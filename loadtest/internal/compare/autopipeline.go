package compare

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// autoPipeliner reaches Valkey through the automatic pipelining of go-redis, which
// sends the commands of concurrent callers in batches.
type autoPipeliner struct {
	routes routes
	// primaries has a pipeliner for each address of the routes.
	primaries []*redis.AutoPipeliner
}

// newAutoPipeliner returns a client for a command. It closes when ctx ends.
func newAutoPipeliner(ctx context.Context, r routes, cmd command) (*autoPipeliner, error) {
	p := &autoPipeliner{routes: r}
	for _, addr := range r.addrs {
		c := redis.NewClient(&redis.Options{
			Addr: addr, Protocol: 2, DisableIdentity: true, MaxRetries: -1,
			ReadTimeout: waitMillis*time.Millisecond + time.Second,
		})
		context.AfterFunc(ctx, func() { _ = c.Close() })
		if cmd == set {
			c.AddHook(waitHook{c})
		}
		pipeliner, err := c.AutoPipeline()
		if err != nil {
			return nil, err
		}
		p.primaries = append(p.primaries, pipeliner)
	}
	return p, nil
}

func (p *autoPipeliner) set(ctx context.Context, key string, value []byte) error {
	return p.primaries[p.routes.of(key)].Set(ctx, key, value, 0).Err()
}

func (p *autoPipeliner) checkGet(ctx context.Context, keys *keySpace, key string) error {
	value, err := p.primaries[p.routes.of(key)].Get(ctx, key).Result()
	switch {
	case err == nil:
		return checkValue(keys, key, value)
	case errors.Is(err, redis.Nil):
		return errMissing
	default:
		return err
	}
}

// waitHook ends each batch of SETs with one [waitForReplicas], which covers all earlier
// writes of its connection. The SETs return only after it.
//
// The callers cannot send WAIT themselves. go-redis would move it to another
// connection, where it does not cover the SET. And it blocks its connection, so one
// WAIT for each SET would make Valkey sync each of them separately.
type waitHook struct{ client *redis.Client }

func (waitHook) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessHook turns a SET that is alone into a batch.
func (h waitHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if cmd.Name() != "set" {
			return next(ctx, cmd)
		}
		_, err := h.client.Pipelined(ctx, func(p redis.Pipeliner) error { return p.Process(ctx, cmd) })
		return err
	}
}

func (waitHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		if len(cmds) == 0 || cmds[0].Name() != "set" {
			return next(ctx, cmds)
		}
		wait := redis.NewIntCmd(ctx, "wait", localcluster.ValkeyReplicas, waitMillis)
		if err := next(ctx, append(slices.Clip(cmds), wait)); err != nil {
			return err
		}
		if wait.Val() < localcluster.ValkeyReplicas {
			return errNotOnDisks
		}
		return nil
	}
}
