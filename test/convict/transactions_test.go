//go:build convict

package convict

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/measure/history"
	"github.com/skshohagmiah/clusterkit/internal/measure/target"
	"github.com/skshohagmiah/clusterkit/internal/testkit/realredis"
)

// transactions returns the stores for the checks of transactions. The wrong ones are correct
// clusters behind a client that imitates transactions with other requests.
func transactions() []charge {
	noFault := func(context.Context, *localcluster.Cluster) error { return nil }
	return []charge{
		{
			what: "nothing: transactions on one Redis 7.0 server", faults: "none", right: true,
			start: startRedis(1, func(ctx context.Context, _ *realredis.Server) error { return sleep.ForCause(ctx, time.Second) }),
		},
		behindClient("a transaction locks its keys and writes one after the other, so a fault leaves half of it", "kill a primary", killPrimary,
			func(t target.Target) target.Target { return &stepwise{Target: t} }),
		behindClient("a transaction writes atomically, but is not isolated: it reads one key after the other", "none", noFault,
			func(t target.Target) target.Target { return readCommitted{t} }),
	}
}

// stepwise executes the steps of a transaction as separate requests. All operations on
// the same keys wait meanwhile, so it is correct as long as no request fails.
type stepwise struct {
	target.Target
	// locks has a *sync.Mutex for each unit.
	locks sync.Map
}

func (s *stepwise) Do(ctx context.Context, op target.Op) (r target.Result, err error) {
	lock, _ := s.locks.LoadOrStore((&history.Operation{Op: op}).Unit(), new(sync.Mutex))
	lock.(*sync.Mutex).Lock()
	defer lock.(*sync.Mutex).Unlock()
	if !crossesPartitions(op) {
		return s.Target.Do(ctx, op)
	}
	for _, step := range op.Ops {
		part, err := s.Target.Do(ctx, step)
		if err != nil {
			return target.Result{}, fmt.Errorf("the outcome is unknown: %s", err.Error())
		}
		r.Results = append(r.Results, part)
	}
	return r, nil
}

func crossesPartitions(op target.Op) bool {
	return op.Kind == target.Transaction || op.Kind == target.Update
}

// readCommitted executes the gets of a transaction one by one, and then its writes as a
// real transaction.
type readCommitted struct{ target.Target }

func (c readCommitted) Do(ctx context.Context, op target.Op) (target.Result, error) {
	if !crossesPartitions(op) {
		return c.Target.Do(ctx, op)
	}
	results := make([]target.Result, len(op.Ops))
	writes := target.Op{Kind: op.Kind}
	var places []int
	for i, step := range op.Ops {
		var err error
		if !step.IsRead() {
			writes.Ops, places = append(writes.Ops, step), append(places, i)
		} else if results[i], err = c.Target.Do(ctx, step); err != nil {
			return target.Result{}, err
		}
	}
	if len(places) == 0 {
		return target.Result{Results: results}, nil
	}
	written, err := c.Target.Do(ctx, writes)
	for i, r := range written.Results {
		results[places[i]] = r
	}
	return target.Result{Results: results}, err
}
