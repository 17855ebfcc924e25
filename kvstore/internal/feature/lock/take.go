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
func (l *Locks) take(ctx context.Context, claim Claim, turn bool) (_ api.Lock, wrote bool, err error) {
	// The writes go on if the client disconnects, so that this node knows what to release.
	deadline := time.Now().Add(takeTimeout)
	if d, ok := ctx.Deadline(); ok && d.Before(deadline) {
		deadline = d
	}
	writing, cancel := context.WithDeadline(l.running, deadline)
	defer cancel()

	first, err := l.executeOnce(writing, claim.ID, firstWrite(claim.Name, claim.TTL, turn))
	if errors.Is(err, api.ErrConditionFailed) {
		return api.Lock{}, false, errHeld(claim.Name)
	}
	if err != nil {
		return api.Lock{}, false, err
	}
	lock, err := l.storeToken(ctx, writing, claim, first.Version)
	return lock, true, err
}

// storeToken makes the second write, after a first one with the version. client is the context of
// the client, and writing that of the writes.
func (l *Locks) storeToken(client, writing context.Context, claim Claim, version string) (api.Lock, error) {
	token, err := tokenOf(version)
	if err != nil {
		return api.Lock{}, err
	}
	lock := api.Lock{Name: claim.Name, Token: token, TTL: claim.TTL}
	held := check(claim.Name, token)

	began := time.Now()
	second, err := l.executeOnce(writing, newID(), api.Command{
		Op:      api.OpSet,
		Key:     held.Key,
		Value:   held.Value,
		TTL:     claim.TTL,
		If:      api.IfVersion,
		Version: version,
	})
	if err == nil && errors.Is(client.Err(), context.Canceled) {
		_, _ = l.executeOnce(writing, newID(), deletion(claim.Name, second.Version)) // else the lock expires
		return api.Lock{}, api.Errorf(api.CodeUnavailable, "the request for the lock %q was cancelled", claim.Name)
	}
	if errors.Is(err, api.ErrConditionFailed) {
		// An earlier attempt of the request may have stored the token. A new version keeps that
		// attempt from releasing the lock that this one returns.
		began = time.Now()
		rewrite := api.Command{Op: api.OpSet, Key: held.Key, Value: held.Value, KeepTTL: true}
		second, err = l.executeOnce(writing, newID(), held, rewrite)
		lock.TTL = second.TTL
	}

	lock.TTL -= time.Since(began).Milliseconds()
	expired := errors.Is(err, api.ErrConditionFailed) || (err == nil && lock.TTL <= 0)
	if expired {
		return lock, api.Errorf(api.CodeConditionFailed, "the lock %q has expired before the answer", claim.Name)
	}
	return lock, err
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

// executeOnce is like execute, but repeats a batch with an ID until its outcome is known.
func (l *Locks) executeOnce(ctx context.Context, id *api.RequestID, commands ...api.Command) (api.Result, error) {
	result, err := l.execute(ctx, id, commands...)
	for id != nil && errors.Is(err, api.ErrOutcomeUnknown) {
		if sleep(ctx, retryPause) != nil {
			break
		}
		nextResult, nextErr := l.execute(ctx, id, commands...)
		if errors.Is(nextErr, api.ErrUnavailable) {
			continue // it says nothing about the earlier attempts
		}
		result = nextResult
		err = nextErr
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
