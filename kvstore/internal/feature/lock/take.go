package lock

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// This file has the conditional writes that take a lock. They alone ensure that a lock has at most one
// holder. The queue of waiters (see [queues]) only decides who tries next.

// firstTTL is the longest time to live of the first of the two writes that take a lock, in
// milliseconds. The second write sets the time that the client has asked for. If that write is lost,
// no client has the lock, and it should be free again soon.
const firstTTL = 5000

// grant describes the lock that a successful [bid] has taken.
type grant struct {
	Token uint64 `json:"token"`
	// Lasts is how long the lock is held at least, counted from the moment when the [bid] reached the
	// node that has executed it.
	Lasts time.Duration `json:"lasts"`
	// Version is the version of the key after the write that has stored the token. The client's node
	// needs it to release the lock if its client has disconnected. It is empty if another request of
	// the same client has stored the token. That request may have returned the lock to the client, so
	// this one must not release it.
	Version string `json:"version"`
}

// take takes a free lock with two writes. The first sets the key if it is absent, and the version that
// it gets becomes the token. The second stores that token as the value, if the version is unchanged.
// On the primary, both share one commit.
//
// turn says whether the queue has allowed the client to try. If not, take succeeds only if an earlier
// attempt with the same request ID has made the first write. wrote reports whether the first write has
// succeeded, now or in such an attempt.
func (l *Locks) take(ctx context.Context, b bid, turn bool, arrived time.Time) (g grant, wrote bool, err error) {
	first := api.Batch{ID: &b.Question.Waiter.ID, Commands: []api.Command{firstWrite(b.name(), b.TTL, turn)}}
	var errSecond error
	errFirst := l.core.Batches.ExecuteThen(ctx, route.Client{}, first, func(results []api.Result) {
		g, errSecond = l.storeToken(ctx, b, results[0].Version, arrived)
	})

	switch {
	case g.Token != 0: // the second write has committed, which proves that the first has too
		return g, true, nil
	case errFirst == nil, errors.Is(errSecond, api.ErrOutcomeUnknown):
		return grant{}, errFirst == nil, errSecond
	case errors.Is(errFirst, api.ErrConditionFailed):
		return grant{}, false, errHeld(b.name())
	default:
		return grant{}, false, errFirst
	}
}

// storeToken makes the second of the two writes that take a lock. It stores the token and the full
// time to live, if the key still has the version that the first write gave it. With an error, the
// grant is the zero value.
func (l *Locks) storeToken(ctx context.Context, b bid, version string, arrived time.Time) (grant, error) {
	token, err := tokenOf(version)
	if err != nil {
		return grant{}, err
	}
	held := check(b.name(), token)
	// The token is part of this write's request ID. A failover can drop the first write before its
	// commit, and this one then fails. The partition stores that failure under the ID, and would repeat
	// it to the same ID. The repeated first write gets another token, and so this one a new ID.
	id := &api.RequestID{Client: b.Nonce, Seq: token}

	set := api.Command{
		Op:      api.OpSet,
		Key:     held.Key,
		Value:   held.Value,
		TTL:     b.TTL,
		If:      api.IfVersion,
		Version: version,
	}
	began := time.Now()
	second, err := l.execute(ctx, id, l.withRecord(set, l.newRecord(token, b.Holder))...)
	stored := api.Result{TTL: b.TTL}
	switch {
	case errors.Is(err, api.ErrConditionFailed):
		// The version has changed. Perhaps the client has sent its request before, to another node, and
		// that one has stored the token. If the key has this token, the client holds the lock. But the
		// other node sees a client that has disconnected, and may be about to release the lock with
		// [Locks.revoke]. That deletes only the version which that node has written. So write the same
		// value again, which gives the key a new version.
		began = time.Now()
		rewrite := api.Command{Op: api.OpSet, Key: held.Key, Value: held.Value, KeepTTL: true}
		stored, err = l.execute(ctx, nil, held, rewrite)
	case err == nil && b.InDoubt:
		// This [bid] was sent before, so the write may have happened then, and part of the time to live
		// may have passed. Read how much is left.
		began = time.Now()
		stored, err = l.execute(ctx, nil, held)
	}

	if errors.Is(err, api.ErrConditionFailed) {
		return grant{}, errExpired(b.name())
	}
	if err != nil {
		return grant{}, err
	}
	lasts := began.Sub(arrived) + time.Duration(stored.TTL)*time.Millisecond
	return grant{Token: token, Lasts: lasts, Version: second.Version}, nil
}

func errExpired(name string) error {
	return api.Errorf(api.CodeConditionFailed, "the lock %q has expired before the answer", name)
}

// revoke releases a lock that was taken for a client that has disconnected, if its key still has the
// version. It retries until the context ends. If it fails, the lock expires by its time to live.
func (l *Locks) revoke(ctx context.Context, name, version string) {
	for {
		_, err := l.execute(ctx, nil, deletion(name, version))
		mayBeHeld := errors.Is(err, api.ErrOutcomeUnknown) || errors.Is(err, api.ErrUnavailable)
		if !mayBeHeld || sleep.For(ctx, retryPause) != nil {
			return
		}
	}
}

// deletion returns the command that deletes a lock if it still has the version.
func deletion(name, version string) api.Command {
	return api.Command{Op: api.OpDelete, Key: key(name), If: api.IfVersion, Version: version}
}

// firstWrite returns the first of the two writes that take a lock, which is executed with the client's
// request ID. turn says whether the queue allows the client to try. If so, the write sets the key if
// that is absent.
//
// Otherwise it has a condition that always fails. It is still useful, because a partition executes a
// request ID only once, and stores the result. If an earlier attempt with this ID was executed, the
// caller gets its result. If that attempt is still on its way, it gets this failure instead of the
// lock.
func firstWrite(name string, ttl int64, turn bool) api.Command {
	c := api.Command{Op: api.OpSet, Key: key(name), TTL: min(ttl, firstTTL), If: api.IfAbsent}
	if !turn {
		c.If = api.IfVersion
		c.Version = "0.0"
	}
	return c
}

// undo releases the lock that the request with this ID has taken. If that request has not been
// executed yet, undo makes sure that it fails when it arrives.
func (l *Locks) undo(ctx context.Context, name string, id *api.RequestID) error {
	first, err := l.execute(ctx, id, firstWrite(name, firstTTL, false))
	if err != nil {
		return unlessConditionFailed(err)
	}
	token, err := tokenOf(first.Version)
	if err != nil {
		return err
	}
	_, err = l.execute(ctx, nil, deletion(name, first.Version))
	if errors.Is(err, api.ErrConditionFailed) { // the version has changed, probably by the write of the token
		err = l.Release(ctx, name, token, nil)
	}
	return unlessConditionFailed(err)
}

func unlessConditionFailed(err error) error {
	if errors.Is(err, api.ErrConditionFailed) {
		return nil
	}
	return err
}

// tokenOf converts a version, which is "epoch.LSN", to a fencing token. The epoch becomes the high
// bits, and the LSN, which is the position in the log, the low bits. So a later write to the partition
// gives a higher token.
func tokenOf(version string) (uint64, error) {
	before, after, _ := strings.Cut(version, ".")
	epoch, errEpoch := strconv.ParseUint(before, 10, 64-kvwire.LockTokenLSNBits)
	lsn, errLSN := strconv.ParseUint(after, 10, kvwire.LockTokenLSNBits)
	if err := errors.Join(errEpoch, errLSN); err != nil {
		return 0, api.Errorf(api.CodeUnavailable, "the version %q is too high for a lock: %v", version, err)
	}
	return epoch<<kvwire.LockTokenLSNBits | lsn, nil
}
