package route

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// HoldLarge keeps further large requests from beginning, for two seconds or until the end of
// [Router.BetweenTransactions]. If one still runs after half a second, the error is [txn.ErrBehindLarge],
// and the caller tries again at once: see [txn.HoldLarge].
func (rt *Router) HoldLarge(ctx context.Context) error {
	m := rt.cluster.Map()
	if m == nil {
		return ErrNoMap(rt.cluster)
	}
	caller := Client{}.NewCaller(ctx)
	defer caller.Task.Close()
	sender := rt.newSender(caller, nil, time.Now().Add(engine.RouteTimeout))
	return txn.HoldLarge(sender, len(m.Partitions))
}

// BetweenTransactions calls f at a time when no transaction across partitions is applied only in part. A
// backup notes the ends of all logs in f, and so gets each transaction wholly or not at all. New
// transactions wait meanwhile, so f must be quick. They do not wait for a large request: the call fails
// if it meets one, so call [Router.HoldLarge] first.
//
// The error is that of f, or of package api.
func (rt *Router) BetweenTransactions(ctx context.Context, f func(context.Context) error) error {
	m := rt.cluster.Map()
	if m == nil {
		return ErrNoMap(rt.cluster)
	}
	caller := Client{}.NewCaller(ctx)
	defer caller.Task.Close()
	sender := rt.newSender(caller, nil, time.Now().Add(engine.RouteTimeout))
	return txn.Between(sender, len(m.Partitions), rand.Text(), func() error { return f(ctx) })
}
