package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Tx is one attempt of a transaction of [Client.Update] or [Client.View]. It is valid until the
// function returns, and is not safe for concurrent use.
//
// The first read of a key asks the cluster, and later ones return the same. Writes stay in the Tx
// until the commit, and its reads show them. The methods copy the values that they take and return.
//
// Three errors are answers about a key: [api.ErrNotFound], the failed condition of SetWith, and an
// Increment that is not possible. After any other error the attempt cannot commit, even if the
// function ignores that error.
//
// A transaction can use [api.MaxLargeBatchCommands] keys and locks. Its keys and the values that it writes
// can have [api.MaxLargeBatchBytes] together. The method that passes a limit returns [api.ErrTooLarge].
type Tx struct {
	client *Client
	ctx    context.Context
	// id is the request ID of the commit and of its reservation. It is nil in a View.
	id *api.RequestID

	// used has the keys in the order of their first use, and byKey has the same.
	used  []*usedKey
	byKey map[string]*usedKey
	locks []*Lock
	// fetched has what the cluster has answered, also for keys that the function may not use.
	// fetches counts these requests.
	fetched map[string]*state
	fetches int
	// size is that of the keys and values in the commit.
	size int
	// err keeps the attempt from committing.
	err error
	// submitted is set when a commit with all used keys was sent.
	submitted bool
}

// usedKey is a key that the function has read or written.
type usedKey struct {
	name string
	// read is the state that the attempt depends on, or nil if it only writes the key.
	read *state
	// write is the set or delete for the commit. Its Op is empty if there is none.
	write api.Command
}

// state is a key as one request has found it. The keys of one request show the same moment.
type state struct {
	api.Result
	fetch int
}

var (
	errTxEnded       = api.Errorf(api.CodeBadRequest, "the transaction has ended: use a Tx only until its function returns")
	errReadOnly      = api.Errorf(api.CodeBadRequest, "a View cannot write: use Update")
	errLockElsewhere = api.Errorf(api.CodeBadRequest, "locks are in database 0, and a transaction has one database: use database 0")
	errTxKeys        = api.Errorf(api.CodeTooLarge, "the transaction has more than %d keys and locks: divide it", api.MaxLargeBatchCommands).
				With("limit", strconv.Itoa(api.MaxLargeBatchCommands))
	errTxBytes = api.Errorf(api.CodeTooLarge, "the keys and new values of the transaction have more than %d bytes: divide it", api.MaxLargeBatchBytes).
			With("limit", strconv.Itoa(api.MaxLargeBatchBytes))
)

// Get returns the value of key, or [api.ErrNotFound]. A value that this transaction has written has
// no version yet.
func (tx *Tx) Get(key string) (Value, error) {
	r, err := tx.get(key)
	if err == nil && !r.Found {
		err = api.ErrNotFound
	}
	if err != nil {
		return Value{}, fmt.Errorf("get %s: %w", quote(key), err)
	}
	return Value{Data: r.Value, Version: r.Version, TTL: time.Duration(r.TTL) * time.Millisecond}, nil
}

// MGet reads several keys with one request, and returns their results in the same order. Found is
// false for a key that does not exist.
func (tx *Tx) MGet(keys ...string) ([]api.Result, error) {
	results, err := tx.read(keys)
	if err != nil {
		return nil, fmt.Errorf("mget: %w", err)
	}
	return results, nil
}

// Set stores value under key, without expiry.
func (tx *Tx) Set(key string, value []byte) error { return tx.SetWith(key, value, SetOptions{}) }

// SetWith stores value under key with options. The time to live counts from the commit. A condition
// reads the key. If it is not met, SetWith returns [api.ErrConditionFailed] and changes nothing.
func (tx *Tx) SetWith(key string, value []byte, o SetOptions) error {
	err := tx.require(key, o.If, o.Version)
	if err == nil {
		err = tx.write(key, api.Command{Op: api.OpSet, Value: value, TTL: milliseconds(o.TTL), KeepTTL: o.KeepTTL})
	}
	if err != nil {
		return fmt.Errorf("set %s: %w", quote(key), err)
	}
	return nil
}

// Delete deletes key. A key that does not exist is not an error.
func (tx *Tx) Delete(key string) error {
	if err := tx.write(key, api.Command{Op: api.OpDelete}); err != nil {
		return fmt.Errorf("delete %s: %w", quote(key), err)
	}
	return nil
}

// Increment adds delta to the value of key, which must be a decimal number, and returns the sum. A
// key that does not exist counts as 0. The expiry stays.
func (tx *Tx) Increment(key string, delta int64) (sum int64, err error) {
	r, err := tx.get(key)
	if err == nil {
		sum, err = add(key, r, delta)
	}
	if err == nil {
		err = tx.write(key, api.Command{Op: api.OpSet, Value: strconv.AppendInt(nil, sum, 10), KeepTTL: true})
	}
	if err != nil {
		return 0, fmt.Errorf("increment %s: %w", quote(key), err)
	}
	return sum, nil
}

// add has the rules and the errors of [api.OpIncrement].
func add(key string, r api.Result, delta int64) (int64, error) {
	if !r.Found {
		return delta, nil
	}
	n, err := strconv.ParseInt(string(r.Value), 10, 64)
	overflows := (n+delta < n) != (delta < 0)
	switch {
	case err != nil:
		return 0, message.ErrNotANumber(key)
	case overflows:
		return 0, message.ErrOverflow(key, n, delta)
	}
	return n + delta, nil
}

// Expire makes key expire ttl after the commit, or never if ttl is 0. It reports whether the key
// exists.
func (tx *Tx) Expire(key string, ttl time.Duration) (found bool, err error) {
	r, err := tx.get(key)
	if err == nil && r.Found {
		err = tx.write(key, api.Command{Op: api.OpSet, Value: r.Value, TTL: milliseconds(ttl)})
	}
	if err != nil {
		return false, fmt.Errorf("expire %s: %w", quote(key), err)
	}
	return r.Found, nil
}

// Check lets the transaction take effect only while l is held. The commit checks that. If the lock is
// lost, Update or View returns [api.ErrConditionFailed].
func (tx *Tx) Check(l *Lock) error {
	if err := tx.addLock(l); err != nil {
		return fmt.Errorf("check the lock %s: %w", quote(l.Name), err)
	}
	return nil
}

func (tx *Tx) addLock(l *Lock) error {
	if tx.client.database != 0 {
		return tx.fail(errLockElsewhere)
	}
	if tx.err != nil || slices.Contains(tx.locks, l) {
		return tx.err
	}
	check := l.Check()
	tx.locks = append(tx.locks, l)
	return tx.grow(len(check.Key) + len(check.Value))
}

// fail keeps the attempt from committing, unless err is nil. It returns the first such error.
func (tx *Tx) fail(err error) error {
	if tx.err == nil {
		tx.err = err
	}
	return tx.err
}

// grow adds to the size of the commit, and fails the attempt if that is past a limit. It returns
// the error of the attempt.
func (tx *Tx) grow(size int) error {
	tx.size += size
	switch {
	case len(tx.used)+len(tx.locks) > api.MaxLargeBatchCommands:
		return tx.fail(errTxKeys)
	case tx.size > api.MaxLargeBatchBytes:
		return tx.fail(errTxBytes)
	default:
		return tx.err
	}
}

// use returns the record of a key, and adds it if the limits allow.
func (tx *Tx) use(key string) (*usedKey, error) {
	if err := tx.fail(CheckKey(key)); err != nil {
		return nil, err
	}
	if k := tx.byKey[key]; k != nil {
		return k, nil
	}
	k := &usedKey{name: key}
	tx.used = append(tx.used, k)
	tx.byKey[key] = k
	if err := tx.grow(len(key)); err != nil {
		tx.used = tx.used[:len(tx.used)-1] // the next attempt must be able to read all with one batch
		return nil, err
	}
	return k, nil
}

func (tx *Tx) get(key string) (api.Result, error) {
	results, err := tx.read([]string{key})
	if err != nil {
		return api.Result{}, err
	}
	return results[0], nil
}

// read returns the keys as the function sees them, and makes the attempt depend on them.
func (tx *Tx) read(keys []string) ([]api.Result, error) {
	var missing []string
	for _, key := range keys {
		k, err := tx.use(key)
		if err != nil {
			return nil, err
		}
		if k.showsStored() && tx.fetched[key] == nil {
			missing = append(missing, key)
		}
	}
	slices.Sort(missing)
	missing = slices.Compact(missing)
	if err := tx.fail(tx.fetch(missing)); err != nil {
		return nil, err
	}
	results := make([]api.Result, len(keys))
	for i, key := range keys {
		k := tx.byKey[key]
		if k.showsStored() {
			k.read = tx.fetched[key]
		}
		results[i] = k.current()
	}
	return results, nil
}

// fetch reads keys with one batch, or with several if their values do not fit into one answer.
func (tx *Tx) fetch(keys []string) error {
	if len(keys) == 0 {
		return nil
	}
	results, err := tx.client.batch(tx.ctx, commandsOn(keys, api.OpGet))
	if half := len(keys) / 2; half > 0 && errors.Is(err, api.ErrTooLarge) {
		if err := tx.fetch(keys[:half]); err != nil {
			return err
		}
		return tx.fetch(keys[half:])
	}
	if err != nil {
		return err
	}
	tx.fetches++
	for i, key := range keys {
		tx.fetched[key] = &state{Result: results[i], fetch: tx.fetches}
	}
	return nil
}

func commandsOn(keys []string, op api.Op) []api.Command {
	commands := make([]api.Command, len(keys))
	for i, key := range keys {
		commands[i] = api.Command{Op: op, Key: []byte(key)}
	}
	return commands
}

// require returns an error unless the key meets a condition.
func (tx *Tx) require(key string, condition api.Condition, version string) error {
	switch {
	case (condition == api.IfVersion) != (version != ""):
		return tx.fail(api.Errorf(api.CodeBadRequest, "Version is required with IfVersion, and allowed only then"))
	case condition == api.IfAny:
		return nil
	case condition != api.IfAbsent && condition != api.IfPresent && condition != api.IfVersion:
		return tx.fail(api.Errorf(api.CodeBadRequest, "If: unknown condition %q: use IfAbsent, IfPresent or IfVersion", condition))
	}
	r, err := tx.get(key)
	switch {
	case err != nil:
		return err
	case condition == api.IfAbsent && r.Found:
		return api.Errorf(api.CodeConditionFailed, "the key has a value").With("version", r.Version)
	case condition != api.IfAbsent && !r.Found:
		return api.Errorf(api.CodeConditionFailed, "the key has no value")
	case condition == api.IfVersion && r.Version != version:
		return api.Errorf(api.CodeConditionFailed, "the value has another version").With("version", r.Version)
	}
	return nil
}

// write makes c the write of a key, in place of an earlier one.
func (tx *Tx) write(key string, c api.Command) error {
	if err := tx.fail(tx.checkWrite(c)); err != nil {
		return err
	}
	k, err := tx.use(key)
	if err != nil {
		return err
	}
	if err := tx.grow(len(c.Value) - len(k.write.Value)); err != nil {
		return err
	}
	if c.KeepTTL && k.write.Op != "" {
		c.TTL = k.write.TTL
		c.KeepTTL = k.write.KeepTTL
	}
	c.Value = bytes.Clone(c.Value)
	k.write = c
	return nil
}

func (tx *Tx) checkWrite(c api.Command) error {
	switch {
	case tx.id == nil:
		return errReadOnly
	case c.TTL < 0 || c.TTL > api.MaxTTL:
		return api.Errorf(api.CodeBadRequest, "TTL is out of range: use up to 100 years, or 0 for no expiry")
	case c.TTL != 0 && c.KeepTTL:
		return api.Errorf(api.CodeBadRequest, "KeepTTL contradicts TTL: use only one of them")
	}
	return CheckValue(c.Value)
}

// showsStored reports whether a read of the key shows anything that the cluster has stored.
func (k *usedKey) showsStored() bool { return k.write.Op == "" || k.write.KeepTTL }

// current returns the key with the write of this attempt.
func (k *usedKey) current() api.Result {
	r := api.Result{Found: k.write.Op == api.OpSet, Value: k.write.Value, TTL: k.write.TTL}
	switch {
	case k.write.Op == "":
		r = k.read.Result
	case k.write.KeepTTL:
		r.TTL = k.read.TTL
	}
	if r.Found {
		r.Value = append([]byte{}, r.Value...)
	}
	return r
}
