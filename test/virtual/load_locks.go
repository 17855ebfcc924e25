package virtual

import (
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	lockName    = "campaign"
	lockLife    = 3 * time.Second
	lockClients = 2
	// fencedKey has the tokens of the holders, in the order in which their writes took effect.
	fencedKey = "fenced"
)

// locks lets clients compete for one lock. They must hold it one at a time, with rising tokens.
type locks struct {
	story *story

	mu sync.Mutex
	// holder is the lock that was granted last.
	holder *client.Lock
}

func startLocks(c *campaign) {
	l := &locks{story: c.story}
	for range lockClients {
		kv := c.newClient(requestWithin)
		c.repeat(func(ctx context.Context, rng *rand.Rand) { l.useOnce(ctx, kv, rng) })
	}
	c.finally(func(ctx context.Context) { l.finish(ctx, c.client) })
}

func (l *locks) useOnce(ctx context.Context, kv *client.Client, rng *rand.Rand) {
	waiting, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	lock, err := kv.Lock(waiting, lockName, lockLife)
	if err != nil {
		return
	}
	l.granted(lock)
	_ = sleep.For(ctx, between(rng, 0, time.Second)) // the next request notices the end of the context
	token := strconv.FormatUint(lock.Token, 10) + " "
	_, _ = kv.Batch(ctx, lock.Check(), api.Command{Op: api.OpAppend, Key: []byte(fencedKey), Value: []byte(token)}) // finish checks what was executed
	l.releasing(lock)
	_ = lock.Unlock(ctx) // or it expires
}

// granted checks a new holder against the one before. A lock that has already expired proves nothing.
func (l *locks) granted(lock *client.Lock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if !now.Before(lock.Expires()) {
		return
	}
	if other := l.holder; other != nil && other.Context().Err() == nil && now.Before(other.Expires()) {
		l.story.found(BrokenPromise, "a lock", "token %d is granted while %d has %s left", lock.Token, other.Token, other.Expires().Sub(now))
	}
	l.holder = lock
}

func (l *locks) releasing(lock *client.Lock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holder == lock {
		l.holder = nil
	}
}

// finish checks that the lock can be had, and that no holder has written after its successor.
func (l *locks) finish(ctx context.Context, kv *client.Client) {
	ctx, cancel := context.WithTimeout(ctx, servedWithin)
	defer cancel()
	lock, err := kv.Lock(ctx, lockName, lockLife)
	if err != nil {
		l.story.found(Unserved, "a lock", "%v", err)
		return
	}
	defer func() { _ = lock.Unlock(ctx) }() // or it expires
	tokens, err := kv.Append(ctx, fencedKey, strconv.AppendUint(nil, lock.Token, 10))
	if err != nil {
		l.story.found(Unserved, fencedKey, "%v", err)
	}
	var last uint64
	for text := range strings.FieldsSeq(string(tokens)) {
		token, _ := strconv.ParseUint(text, 10, 64) // 0 follows no token
		if token <= last {
			l.story.found(BrokenPromise, "a lock", "the holder of token %s has written after that of %d", text, last)
		}
		last = token
	}
}
