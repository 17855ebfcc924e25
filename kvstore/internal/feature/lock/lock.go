// Package lock implements locks with fencing tokens, and the queues of their waiters.
//
// A lock is a key that expires. A client takes it with two conditional writes of that key (see
// [Locks.take]). These writes alone exclude other holders, and the version of the first one is the
// token. The primary of the key also keeps the waiters in memory, in the order of their arrival (see
// [queues]). When the lock is free, it gives the first waiter a turn, which is the permission to try
// these writes now. So a lost or wrong queue changes only the order.
//
// A [bid] asks the queue and makes the writes in one call to the primary.
//
// DESIGN.md in this folder has the rules and their reasons.
package lock

import (
	"context"
	"errors"
	"strconv"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Locks serves the locks of the cluster on one node. Its methods may be called concurrently, and its
// errors are of package api.
//
// Invariants:
//   - Only the writes of [Locks.take] grant a lock. To be first in the queue of waiters grants
//     nothing.
//   - A holder can always renew and release its lock, however many clients wait. The waiters'
//     connections do not count towards the limit of connections of the HTTP port, so the holder can
//     still connect. And Renew and Release do not use the queue.
type Locks struct {
	core     *core.Core
	scans    *scan.Scanner
	queues   *queues
	openings openings

	// running ends with Close.
	running context.Context
	stop    context.CancelFunc
	// waitsAllowed ends with EndWaits or Close.
	waitsAllowed context.Context
	endWaits     context.CancelFunc
	// requests counts the running requests that may go on after their client has disconnected.
	// following counts the goroutine of [openings.follow]. Close waits for both.
	requests  wait.Gate
	following sync.WaitGroup
}

// New returns the locks of a node. The caller closes them before the core and the scanner.
func New(c *core.Core, scans *scan.Scanner) *Locks {
	l := &Locks{core: c, scans: scans, queues: newQueues(maxPlaces)}
	l.openings.byPartition = map[uint32]opening{}
	l.running, l.stop = context.WithCancel(context.Background())
	l.waitsAllowed, l.endWaits = context.WithCancel(l.running)
	l.following.Go(func() { l.openings.follow(l.running, c.Engine.Changed) })
	c.Replicas.OnCommit(l.committed)
	return l
}

// committed is called with the writes of each log entry that this node commits. If the entry has
// written or deleted a lock, it tells that lock's queue of waiters.
func (l *Locks) committed(_ int, effects []effect.Effect) {
	for i := range effects {
		key, _ := command.ClientKey(effects[i].Key)
		if name, ok := command.LockName(key); ok {
			l.queues.written(string(name), effects[i].Kind == effect.Delete)
		}
	}
}

// EndWaits ends all waits, now and in the future. Clients continue them on other nodes.
func (l *Locks) EndWaits() { l.endWaits() }

// Close interrupts the requests, and waits for them.
func (l *Locks) Close() {
	l.stop()
	l.requests.Close()
	l.following.Wait()
}

// Get returns a lock that is held, or [api.ErrNotFound].
func (l *Locks) Get(ctx context.Context, name string) (api.Lock, error) {
	get := api.Batch{Commands: l.withRecord(api.Command{Op: api.OpGet, Key: key(name)}, nil)}
	stored, err := l.core.Batches.Execute(ctx, route.Client{BeforeLarge: route.StaySmall}, get)
	if command.Outgrown(err) { // such a value is no token
		return api.Lock{}, errFree(name)
	}
	if err != nil {
		return api.Lock{}, explainWrongType(name, err)
	}
	token, err := strconv.ParseUint(string(stored[0].Value), 10, 64)
	if err != nil { // between the two writes of [Locks.take], the value is empty and the lock has no holder
		return api.Lock{}, errFree(name)
	}
	queue, err := l.ask(ctx, question{Action: actionCount, Name: []byte(name)})
	lock := api.Lock{Name: name, Token: token, TTL: stored[0].TTL, Waiters: queue.Waiters}
	if len(stored) > 1 {
		l.addHolder(&lock, stored[1].Value)
	}
	return lock, err
}

// read returns the value of the key of a lock.
func (l *Locks) read(ctx context.Context, name string) (api.Result, error) {
	stored, err := l.core.Batches.Get(ctx, route.Client{}, key(name))
	return stored, explainWrongType(name, err)
}

func explainWrongType(name string, err error) error {
	if api.IsWrongType(err) {
		return api.Errorf(api.CodeConflict, "the key %q of the lock holds a collection: delete that key, or use another name", key(name))
	}
	return err
}

func errFree(name string) error { return api.Errorf(api.CodeNotFound, "the lock %q is free", name) }

// Renew sets the time to live of a lock, in milliseconds, if the token still holds it.
func (l *Locks) Renew(ctx context.Context, name string, token uint64, ttl int64, id *api.RequestID) error {
	return l.ifHeld(ctx, name, token, id, api.Command{Op: api.OpExpire, TTL: ttl})
}

// Release releases a lock if the token still holds it.
func (l *Locks) Release(ctx context.Context, name string, token uint64, id *api.RequestID) error {
	return l.ifHeld(ctx, name, token, id, api.Command{Op: api.OpDelete})
}

// ifHeld executes a command on the key of a lock and on its holder record, if the token holds it.
func (l *Locks) ifHeld(ctx context.Context, name string, token uint64, id *api.RequestID, c api.Command) error {
	c.Key = key(name)
	commands := append([]api.Command{check(name, token)}, l.withRecord(c, nil)...)
	_, err := l.execute(ctx, id, commands...)
	if errors.Is(err, api.ErrConditionFailed) || api.IsWrongType(err) {
		return api.Errorf(api.CodeConditionFailed, "the lock %q is no longer held with this token", name)
	}
	return err
}

// execute executes commands as a batch, and returns the result of the first one.
func (l *Locks) execute(ctx context.Context, id *api.RequestID, commands ...api.Command) (api.Result, error) {
	results, err := l.core.Batches.Execute(ctx, route.Client{}, api.Batch{ID: id, Commands: commands})
	if err != nil {
		return api.Result{}, err
	}
	return results[0], nil
}

func key(name string) []byte { return []byte(kvwire.LockKey(name)) }

// check returns a command that fails unless the token holds the lock.
func check(name string, token uint64) api.Command {
	return api.Command{Op: api.OpCheck, Key: key(name), Value: strconv.AppendUint(nil, token, 10)}
}
