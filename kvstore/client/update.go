package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

const (
	// reserveAfter is the number of conflicts after which an Update reserves its keys.
	reserveAfter = 2
	// maxConflictPause limits the random pause after a conflict, which grows by a millisecond each time.
	maxConflictPause = 100 * time.Millisecond
)

// Update runs fn as a transaction over any keys. If fn returns nil, all its writes take effect at one
// moment, at which every key that it has read is unchanged. Transactions are strictly serializable.
//
// If another client has changed such a key, Update calls fn again, until ctx ends. So fn should have
// no effects outside of tx. After two conflicts, other writers of its keys wait for it, for up to a
// second, if it has at most 1,024 keys. [Config.Timeout] limits each request, not the transaction.
//
// fn sees only committed values, but those of separate reads may be from different moments. Such an
// attempt never commits, and its error or panic is dropped. So fn must merely come to an end with any
// mix of values.
//
// The result is one of these. Only the first two can have written anything:
//   - nil: the writes are durable
//   - [api.ErrOutcomeUnknown]: all writes may have been executed, or may still be
//   - the error that fn has returned, unchanged
//   - [api.ErrConditionFailed]: a lock of [Tx.Check] is lost
//   - [api.ErrConflict], which also matches the error of ctx: ctx has ended between two attempts
//   - [api.ErrConflict] with [api.ReasonOtherCluster]: the endpoints now lead to another cluster
//   - the error of a method of tx, or of a request
func (c *Client) Update(ctx context.Context, fn func(tx *Tx) error) error {
	return c.transact(ctx, fn, true)
}

// View is like [Client.Update], for a function that only reads. If it returns nil or the error of fn,
// the last call of fn has seen its keys as they were at one moment during View.
//
// View makes no writer wait. A repetition reads the keys of the last attempt with one request, so
// it cannot conflict unless fn reads other keys, or their values exceed [api.MaxLargeAnswerBytes].
func (c *Client) View(ctx context.Context, fn func(tx *Tx) error) error {
	return c.transact(ctx, fn, false)
}

// transact makes attempts until one has no conflict.
func (c *Client) transact(ctx context.Context, fn func(*Tx) error, writable bool) error {
	ctx = clusterview.Pin(ctx)
	last := new(Tx)
	for conflicts := 0; ; conflicts++ {
		tx := &Tx{
			client:  c,
			ctx:     ctx,
			byKey:   map[string]*usedKey{},
			fetched: map[string]*state{},
		}
		if writable {
			// Each attempt needs its own ID, because the cluster also remembers a refusal.
			tx.id = c.ids.next()
		}
		var reserved []*usedKey
		if writable && conflicts >= reserveAfter {
			reserved = last.used
		}
		tx.advise(api.OpReserve, reserved)
		changed, err := tx.attempt(fn, last.reads())
		// Any batch with the ID ends the reservation of its keys.
		stillReserved := slices.DeleteFunc(reserved, func(k *usedKey) bool { return tx.submitted && tx.byKey[k.name] != nil })
		tx.advise(api.OpHead, stillReserved)
		if changed == nil {
			return err
		}
		c.config.Logger.Debug("repeating a transaction", "key", quote(changed.name), "conflicts", conflicts+1)
		if err := pauseAfter(ctx, conflicts); err != nil {
			conflict := api.Errorf(api.CodeConflict, "the transaction was not executed: other clients changed its keys in each of %d attempts, last %s",
				conflicts+1, quote(changed.name))
			return because{conflict, err}
		}
		last = tx
	}
}

// pauseAfter waits before the next attempt. It returns an error if no time is left for one.
func pauseAfter(ctx context.Context, conflicts int) error {
	pause := rand.N(1 + min(time.Duration(conflicts)*time.Millisecond, maxConflictPause))
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < pause+minWriteTime {
		return context.DeadlineExceeded
	}
	return sleep.For(ctx, pause)
}

// attempt reads the expected keys, runs fn once, and commits. If changed is not nil, it is a key with
// a conflict, and nothing was written.
func (tx *Tx) attempt(fn func(*Tx) error, expected []*usedKey) (changed *usedKey, err error) {
	if err := tx.fetch(names(expected)); err != nil {
		return nil, fmt.Errorf("read the keys of the transaction: %w", err)
	}
	returned := false
	defer func() {
		tx.err = errTxEnded
		if returned {
			return
		}
		// A panic goes on, with its stack, only if fn has seen a state that has existed.
		changed, err = tx.validate()
		if changed != nil || err != nil {
			err = unconfirmed(err, recover())
		}
	}()
	failure := fn(tx)
	returned = true
	if failure == nil && tx.err != nil {
		failure = fmt.Errorf("the transaction cannot commit: %w", tx.err)
	}
	if failure == nil {
		return tx.commit()
	}
	// The failure may come from values that never existed together.
	changed, err = tx.validate()
	if changed != nil || err != nil {
		return changed, unconfirmed(err, failure)
	}
	return nil, failure
}

// unconfirmed adds the text of a failure to the error that has prevented its validation, if any.
func unconfirmed(err error, failure any) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w; this failure of the function could not be validated: %v", err, failure)
}

// advise begins or ends a reservation of keys. Safety does not depend on it, and it expires soon, so
// a failure does not matter. Only a small request can reserve keys.
func (tx *Tx) advise(op api.Op, keys []*usedKey) {
	if len(keys) > 0 && len(keys) <= limits.Small.Batch.Commands {
		_, _ = tx.client.send(tx.ctx, api.Batch{ID: tx.id, Commands: commandsOn(names(keys), op)})
	}
}

func names(keys []*usedKey) []string {
	all := make([]string, len(keys))
	for i, k := range keys {
		all[i] = k.name
	}
	return all
}

// reads returns the keys that the attempt has read.
func (tx *Tx) reads() []*usedKey {
	return slices.DeleteFunc(slices.Clone(tx.used), func(k *usedKey) bool { return k.read == nil })
}

// commit sends the writes, on the condition that the locks are held and the reads are still true.
func (tx *Tx) commit() (changed *usedKey, err error) {
	if !slices.ContainsFunc(tx.used, func(k *usedKey) bool { return k.write.Op != "" }) {
		return tx.commitReads()
	}
	tx.submitted = true
	changed, err = tx.submit(tx.id, tx.locks, tx.used, true)
	if IsCertain(err) && !errors.Is(err, api.ErrUnavailable) {
		// The function may have chosen a forbidden key, for example, because of a conflict.
		changed, _ = tx.validate()
		if changed != nil {
			return changed, nil
		}
	}
	return changed, err
}

// commitReads ends an attempt that has written nothing.
func (tx *Tx) commitReads() (changed *usedKey, err error) {
	changed, err = tx.validate()
	if changed != nil || err != nil || len(tx.locks) == 0 {
		return changed, err
	}
	// A lock that is held after the reads was also held during them.
	return tx.submit(tx.client.ids.next(), tx.locks, nil, false)
}

// validate returns a key that has changed, unless all reads were true at one moment.
func (tx *Tx) validate() (changed *usedKey, err error) {
	reads := tx.reads()
	if !slices.ContainsFunc(reads, func(k *usedKey) bool { return k.read.fetch != reads[0].read.fetch }) {
		return nil, nil
	}
	// With the ID, the batch would end a reservation before it has compared all keys.
	return tx.submit(nil, nil, reads, false)
}

// submit sends one batch that checks the locks and the reads of the keys, and may have their writes.
func (tx *Tx) submit(id *api.RequestID, locks []*Lock, keys []*usedKey, withWrites bool) (changed *usedKey, err error) {
	b := api.Batch{ID: id}
	for _, l := range locks {
		b.Commands = append(b.Commands, l.Check())
	}
	for _, k := range keys {
		b.Commands = append(b.Commands, k.command(withWrites))
	}
	_, err = tx.client.send(tx.ctx, b)
	i, failed := failedCondition(err, len(b.Commands))
	switch {
	case err == nil:
		return nil, nil
	case !failed:
		return nil, fmt.Errorf("transaction: %w", err)
	case i < len(locks):
		return nil, api.Errorf(api.CodeConditionFailed, "the transaction was not executed: the lock %s is no longer held", quote(locks[i].Name))
	default:
		return keys[i-len(locks)], nil
	}
}

// command returns the write of the key, or else a read without the value. It has the condition that
// the key is as it was read.
func (k *usedKey) command(withWrite bool) api.Command {
	c := api.Command{Op: api.OpHead}
	if withWrite && k.write.Op != "" {
		c = k.write
	}
	c.Key = []byte(k.name)
	if k.read == nil {
		return c
	}
	if k.read.Found {
		c.If = api.IfVersion
		c.Version = k.read.Version
	} else {
		c.If = api.IfAbsent
	}
	return c
}

// failedCondition returns the index of the command whose condition has failed, if err proves that.
func failedCondition(err error, commands int) (index int, ok bool) {
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Code != api.CodeConditionFailed { // an unknown outcome comes before its cause
		return 0, false
	}
	if commands == 1 {
		return 0, true
	}
	index, err = strconv.Atoi(e.Details["command"])
	return index, err == nil && index >= 0 && index < commands
}
