package lock

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file has the writes that take a lock. They exclude other holders, whatever the queue says.

const (
	// firstTTL is how long the first write holds the lock, in milliseconds. If the node dies before
	// the second write, the lock is free again soon.
	firstTTL = 5000
	// takeTimeout limits both writes together.
	takeTimeout = 10 * time.Second
)

// take takes a free lock. Its first write determines the token, and the second one stores it.
// Without the turn, it succeeds only as the repetition of a request that had it. wrote reports
// whether the first write has succeeded, now or earlier.
func (l *Locks) take(ctx context.Context, req Claim, turn bool) (_ api.Lock, wrote bool, err error) {
	// The writes go on if the client disconnects, so that this node knows what to release.
	deadline := time.Now().Add(takeTimeout)
	if d, ok := ctx.Deadline(); ok && d.Before(deadline) {
		deadline = d
	}
	writing, cancel := context.WithDeadline(l.running, deadline)
	defer cancel()
	first, err := l.executeOnce(writing, req.ID, firstWrite(req.Name, req.TTL, turn))
	if errors.Is(err, api.ErrConditionFailed) {
		err = errHeld(req.Name)
	}
	if err != nil {
		return api.Lock{}, false, err
	}
	lock := api.Lock{Name: req.Name}
	if lock.Token, err = tokenOf(first.Version); err != nil {
		return api.Lock{}, true, err
	}
	held, began := check(req.Name, lock.Token), time.Now()
	second, err := l.executeOnce(writing, newID(), api.Command{Op: api.OpSet, Key: held.Key, Value: held.Value, TTL: req.TTL, If: api.IfVersion, Version: first.Version})
	lock.TTL = req.TTL
	switch {
	case errors.Is(err, api.ErrConditionFailed):
		// An earlier attempt of the request may have stored the token. A new version keeps that
		// attempt from releasing the lock that this one returns.
		began = time.Now()
		second, err = l.executeOnce(writing, newID(), held, api.Command{Op: api.OpSet, Key: held.Key, Value: held.Value, KeepTTL: true})
		lock.TTL = second.TTL
	case err == nil && errors.Is(ctx.Err(), context.Canceled):
		// If this fails, the lock expires.
		_, _ = l.executeOnce(writing, newID(), api.Command{Op: api.OpDelete, Key: held.Key, If: api.IfVersion, Version: second.Version})
		return api.Lock{}, true, api.Errorf(api.CodeUnavailable, "the request for the lock %q was cancelled", req.Name)
	}
	if lock.TTL -= time.Since(began).Milliseconds(); errors.Is(err, api.ErrConditionFailed) || err == nil && lock.TTL <= 0 {
		err = api.Errorf(api.CodeConditionFailed, "the lock %q has expired before the answer", req.Name)
	}
	return lock, true, err
}

// firstWrite returns the write that carries the ID of a request. Without the turn, its condition
// always fails. It then returns the result of an earlier attempt, or makes all later ones fail.
func firstWrite(name string, ttl int64, turn bool) api.Command {
	c := api.Command{Op: api.OpSet, Key: key(name), TTL: min(ttl, firstTTL), If: api.IfAbsent}
	if !turn {
		c.If, c.Version = api.IfVersion, "0.0"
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
	_, err = l.execute(ctx, nil, api.Command{Op: api.OpDelete, Key: key(name), If: api.IfVersion, Version: first.Version})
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

// executeOnce is like execute, but repeats a batch with an ID until its outcome is known.
func (l *Locks) executeOnce(ctx context.Context, id *api.RequestID, commands ...api.Command) (api.Result, error) {
	result, err := l.execute(ctx, id, commands...)
	for id != nil && errors.Is(err, api.ErrOutcomeUnknown) && sleep(ctx, retryPause) == nil {
		if again, failure := l.execute(ctx, id, commands...); !errors.Is(failure, api.ErrUnavailable) {
			result, err = again, failure
		}
	}
	return result, err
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
