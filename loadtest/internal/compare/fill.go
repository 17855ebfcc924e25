package compare

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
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
	writers, writing := errgroup.WithContext(ctx)
	for w := range fillWriters {
		writers.Go(func() error {
			return fillRange(writing, s, r, keys, w*keys.count()/fillWriters, (w+1)*keys.count()/fillWriters)
		})
	}
	return errors.Join(writers.Wait(), context.Cause(ctx))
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
		if c.queueSet(key, values.of(key)); c.sets < keysAtOnce && len(c.out) < fillBytesAtOnce {
			continue
		}
		if err := c.commit(); err != nil {
			return err
		}
	}
	for _, c := range conns {
		if err := c.commit(); err != nil {
			return err
		}
	}
	return nil
}
