package compare

import (
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const (
	fillWriters = 32
	// fillBytesAtOnce ends a pipeline of large values early.
	fillBytesAtOnce = 256 << 10
	// A fill fails if it takes longer than answerWithin plus fillPerKey for each key and
	// each 4 KiB of values.
	fillPerKey = time.Millisecond
)

// fill writes every key once, with pipelines to the primaries.
func fill(ctx context.Context, s *servers, keys *keySpace) error {
	perKey := fillPerKey * time.Duration(1+keys.valueBytes/(4<<10))
	limit := answerWithin + time.Duration(keys.count())*perKey
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it took longer than %v", limit))
	defer cancel()
	if s.etcd != nil {
		return fillEtcd(ctx, s, keys)
	}
	r, err := s.primaries(ctx)
	if err != nil {
		return err
	}
	share := keys.count()/fillWriters + 1
	return timing.InBatches(ctx, fillWriters, keys.count(), share, func(ctx context.Context, _, first, end int) error {
		return fillRange(ctx, s, r, keys, first, end)
	})
}

// fillRange writes the keys from first up to, but not including, end.
func fillRange(ctx context.Context, s *servers, r routes, keys *keySpace, first, end int) error {
	conns, err := s.dialAll(ctx, r)
	if err != nil {
		return err
	}
	values := keys.newValueBuffer()
	for i := first; i < end; i++ {
		key := keys.at(i)
		c := conns[r.of(key)]
		if c.queueSet(key, values.of(key)); len(c.awaited) < keysAtOnce && len(c.out) < fillBytesAtOnce {
			continue
		}
		if err := c.commit(keys); err != nil {
			return err
		}
	}
	for _, c := range conns {
		if err := c.commit(keys); err != nil {
			return err
		}
	}
	return nil
}
