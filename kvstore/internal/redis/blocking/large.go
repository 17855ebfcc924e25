package blocking

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has what large requests mean for a waiter. Its own pop may be one, and another one may keep its
// keys locked for seconds. The router would handle both, but its client may leave during such a wait, and
// the pop would then take an element that no client gets. So the callers of [newCaller] get the error
// instead, and the waiter's node decides how to go on.

var errManyKeys = api.Errorf(api.CodeTooLarge, "keys: a command that waits may have at most %d arguments with %d bytes in total: wait for fewer keys",
	limits.Small.Items-1, limits.Small.Arguments)

// executeLarge executes a request that has exceeded the small limits, and returns the reply to its last
// command. The request takes no effect if the context ends before its commit has begun.
func (s *Service) executeLarge(ctx context.Context, request message.Request) (message.Reply, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(s.running, cancel)
	defer stop()

	caller := newCaller(ctx, request.Database)
	caller.Relayed = false
	caller.Patient = true
	request.Large = true
	return s.executeAs(caller, request)
}

// outlastLarge calls try until no large request has locked its keys, even beyond the timeout of the
// command: without the keys, the command has no true answer. It gives up when the client is gone or the
// node stops, and after [txn.LargeTimeout].
func (w *waiter) outlastLarge(try func() (message.Reply, error)) (message.Reply, error) {
	reply, err := try()
	wait := feature.NewLargeWait(txn.LargeTimeout, w.connected, w.service.waitsAllowed)
	for wait.ShouldRetry(err) {
		// Each attempt waits at the lock for a moment. Waiters share this read, but not their pops.
		_, err = w.service.sizes(w.client.Database, w.command.keys)
		if txn.IsBehindLarge(err) {
			continue
		}
		if wait.Ended() {
			return message.Reply{}, txn.ErrBehindLarge
		}
		reply, err = try()
	}
	return reply, err
}

// sizesAfterLarge is like [Service.sizes], but waits for a large request that has locked the keys.
func (s *Service) sizesAfterLarge(ctx context.Context, database int, keys [][]byte) ([]size, error) {
	wait := feature.NewLargeWait(feature.UntilCanceled, ctx, s.waitsAllowed)
	for {
		sizes, err := s.sizes(database, keys)
		if !wait.ShouldRetry(err) {
			return sizes, err
		}
	}
}
