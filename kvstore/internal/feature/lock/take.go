package lock

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
)

// This file has the writes that take a lock. They exclude other holders, whatever the queue says.

// firstTTL is how long the first write holds the lock, in milliseconds. If the second write is lost,
// the lock is free again soon.
const firstTTL = 5000

// grant is a lock that a bid has got.
type grant struct {
	Token uint64 `json:"token"`
	// Lasts is the least time for which the lock is held, counted from the arrival of the bid.
	Lasts time.Duration `json:"lasts"`
	// Version is that of the second write. It is empty if another request of the client has made that
	// write, and may have returned the lock.
	Version string `json:"version"`
}

// take takes a free lock. Its first write determines the token, and the second one stores it. On the
// primary, both share one commit. Without the turn, take succeeds only as the repetition of a request
// that had it. wrote reports whether the first write has succeeded, now or earlier.
func (l *Locks) take(ctx context.Context, b bid, turn bool, arrived time.Time) (g grant, wrote bool, err error) {
	first := api.Batch{ID: &b.Question.Waiter.ID, Commands: []api.Command{firstWrite(b.name(), b.TTL, turn)}}
	var errSecond error
	errFirst := l.core.Router.ExecuteThen(ctx, route.Client{}, first, func(results []api.Result) {
		g, errSecond = l.storeToken(ctx, b, results[0].Version, arrived)
	})

	switch {
	case g.Token != 0: // the second write proves the first
		return g, true, nil
	case errFirst == nil, errors.Is(errSecond, api.ErrOutcomeUnknown):
		return grant{}, errFirst == nil, errSecond
	case errors.Is(errFirst, api.ErrConditionFailed):
		return grant{}, false, errHeld(b.name())
	default:
		return grant{}, false, errFirst
	}
}

// storeToken makes the second write, after a first one with the version. With an error, the grant is
// the zero value.
func (l *Locks) storeToken(ctx context.Context, b bid, version string, arrived time.Time) (grant, error) {
	token, err := tokenOf(version)
	if err != nil {
		return grant{}, err
	}
	held := check(b.name(), token)
	// A first write that was lost has another token in its repetition, and so another second write.
	id := &api.RequestID{Client: b.Nonce, Seq: token}

	began := time.Now()
	second, err := l.execute(ctx, id, api.Command{
		Op:      api.OpSet,
		Key:     held.Key,
		Value:   held.Value,
		TTL:     b.TTL,
		If:      api.IfVersion,
		Version: version,
	})
	stored := api.Result{TTL: b.TTL}
	switch {
	case errors.Is(err, api.ErrConditionFailed):
		// An earlier attempt of the client may have stored the token. A new version keeps that
		// attempt from releasing the lock that this one returns.
		began = time.Now()
		rewrite := api.Command{Op: api.OpSet, Key: held.Key, Value: held.Value, KeepTTL: true}
		stored, err = l.execute(ctx, nil, held, rewrite)
	case err == nil && b.InDoubt:
		// The answer may be a remembered one, so part of the time to live may have passed.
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

// revoke releases a lock if it still has the version. If that fails, the lock expires.
func (l *Locks) revoke(ctx context.Context, name, version string) {
	for {
		_, err := l.execute(ctx, nil, deletion(name, version))
		mayBeHeld := errors.Is(err, api.ErrOutcomeUnknown) || errors.Is(err, api.ErrUnavailable)
		if !mayBeHeld || sleep(ctx, retryPause) != nil {
			return
		}
	}
}

// deletion returns the command that deletes a lock if it still has the version.
func deletion(name, version string) api.Command {
	return api.Command{Op: api.OpDelete, Key: key(name), If: api.IfVersion, Version: version}
}

// firstWrite returns the write that carries the ID of a request. Without the turn, its condition
// always fails. It then returns the result of an earlier attempt, or makes all later ones fail.
func firstWrite(name string, ttl int64, turn bool) api.Command {
	c := api.Command{Op: api.OpSet, Key: key(name), TTL: min(ttl, firstTTL), If: api.IfAbsent}
	if !turn {
		c.If = api.IfVersion
		c.Version = "0.0"
	}
	return c
}

// undo releases the lock that the request with this ID has taken, or keeps it from taking one.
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
	if errors.Is(err, api.ErrConditionFailed) { // the second write has followed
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

// tokenOf converts a version to a token. Both rise with each write to the partition.
func tokenOf(version string) (uint64, error) {
	before, after, _ := strings.Cut(version, ".")
	epoch, errEpoch := strconv.ParseUint(before, 10, 64-api.LockTokenLSNBits)
	lsn, errLSN := strconv.ParseUint(after, 10, api.LockTokenLSNBits)
	if err := errors.Join(errEpoch, errLSN); err != nil {
		return 0, api.Errorf(api.CodeUnavailable, "the version %q is too high for a lock: %v", version, err)
	}
	return epoch<<api.LockTokenLSNBits | lsn, nil
}
