package compare

import (
	"context"
	"fmt"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// caller executes one request of a load, and checks the reply.
type caller = timing.Client

// connect returns the callers of a load. Their connections close when ctx ends.
func connect(ctx context.Context, l load, count int, s *servers, keys *keySpace) ([]caller, error) {
	newCaller, err := callerFactory(ctx, l, s, keys)
	if err != nil {
		return nil, err
	}
	return newCallers(ctx, count, newCaller)
}

// concurrentDials shortens the time to connect thousands of clients over delayed links.
const concurrentDials = 64

func newCallers(ctx context.Context, count int, newCaller func() (caller, error)) ([]caller, error) {
	callers := make([]caller, count)
	err := timing.Each(ctx, concurrentDials, count, func(_ context.Context, _, i int) (err error) {
		callers[i], err = newCaller()
		return err
	})
	return callers, err
}

// callerFactory creates what the callers of a load share, and returns a function that
// creates one caller.
func callerFactory(ctx context.Context, l load, s *servers, keys *keySpace) (func() (caller, error), error) {
	// The libraries have their own timeouts. A context that can end would make all
	// callers contend for its lock.
	endless := context.WithoutCancel(ctx)
	if l.command.busy() {
		return s.busyKeys.callerFactory(ctx, l.command, s, keys), nil
	}
	if l.command == swap {
		b, err := s.bank(ctx)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, b.Close)
		if s.etcd != nil {
			endless = ctx // its client has no timeout
		}
		return func() (caller, error) { return transferCaller(endless, s.accounts, b.swap), nil }, nil
	}
	if s.etcd != nil {
		c, err := s.etcdClient(ctx)
		context.AfterFunc(ctx, c.Close)
		return func() (caller, error) { return keyCaller(ctx, c, l.command, keys), nil }, err
	}
	if l.access == overHTTP {
		return httpCallerFactory(ctx, l.command, s, keys), nil
	}
	if l.access == goClient || l.access == withoutIDs {
		c, err := s.goClient(l.access)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, c.Close)
		if l.command == increments {
			return func() (caller, error) { return transferCaller(endless, s.accounts, kvClient{c}.increment), nil }, nil
		}
		return func() (caller, error) { return keyCaller(endless, kvClient{c}, l.command, keys), nil }, nil
	}
	r := s.firstNode()
	if l.access == clusterClient || l.access == oneClusterClient || l.access == autoPipelined {
		var err error
		if r, err = s.primaries(ctx); err != nil {
			return nil, err
		}
	}
	if l.access == autoPipelined {
		p, err := newAutoPipeliner(ctx, r, l.command)
		return func() (caller, error) { return keyCaller(endless, p, l.command, keys), nil }, err
	}
	return func() (caller, error) {
		conns, err := s.dialAll(ctx, r)
		if err != nil {
			return nil, err
		}
		return redisCaller(l, keys, s.accounts, func(key string) *conn { return conns[r.of(key)] })
	}, nil
}

// dialAll returns a connection to each address of r.
func (s *servers) dialAll(ctx context.Context, r routes) ([]*conn, error) {
	conns := make([]*conn, len(r.addrs))
	for i, addr := range r.addrs {
		var err error
		if conns[i], err = s.dial(ctx, addr); err != nil {
			return nil, err
		}
	}
	return conns, nil
}

// redisCaller returns a caller that sends each command over the connection for its key.
func redisCaller(l load, keys *keySpace, a accounts, connOf func(key string) *conn) (caller, error) {
	switch l.command {
	case set, get, mostlyGet:
		return pipelineCaller(l.command, keys, l.access.depth(), connOf), nil
	case mset:
		return msetCaller(keys, keysAtOnce, connOf), nil
	case mget:
		return mgetCaller(keys, keysAtOnce, connOf), nil
	case increments:
		return multiCaller(a, connOf), nil
	case usedQueue, newQueue:
		key := l.command.queueKey()
		return queueCaller(connOf(key), key, keys.newValueBuffer()), nil
	}
	// An earlier turn may have left the counter. INCR would fail on its fraction.
	c := connOf(counterKey)
	if _, err := c.do("DEL", counterKey); err != nil {
		return nil, err
	}
	if l.command == incrByFloat {
		return repeat(c, string(incrByFloat), counterKey, "0.5"), nil
	}
	return repeat(c, string(incr), counterKey), nil
}

// msetCaller writes count keys with one MSET. All keys must have the same connection.
func msetCaller(keys *keySpace, count int, connOf func(key string) *conn) caller {
	values := keys.newValueBuffer()
	chosen := make([]string, count)
	return func() (int, error) {
		for i := range chosen {
			chosen[i] = keys.random()
		}
		c := connOf(chosen[0])
		c.queueMSet(chosen, values)
		return count, c.commit(keys)
	}
}

// mgetCaller reads count keys with one MGET. All keys must have the same connection.
func mgetCaller(keys *keySpace, count int, connOf func(key string) *conn) caller {
	words := make([]string, 1+count)
	words[0] = string(mget)
	asked := words[1:]
	return func() (int, error) {
		for i := range asked {
			asked[i] = keys.random()
		}
		c := connOf(asked[0])
		length, err := c.number(words...)
		if err != nil {
			return count, err
		}
		if length != count {
			return count, broken(fmt.Errorf("MGET returns %d values for %d keys", length, count))
		}
		return count, c.checkReplies(keys, asked)
	}
}

func repeat(c *conn, words ...string) caller {
	return func() (int, error) {
		_, err := c.do(words...)
		return 1, err
	}
}
