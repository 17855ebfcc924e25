package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// Batch executes commands on any keys atomically, and returns one result for each.
// The package comment explains the errors. The detail "command" of
// [api.ErrConditionFailed] is the index of the command that failed. If the writes
// depend on what is read, use [Client.Update].
func (c *Client) Batch(ctx context.Context, commands ...api.Command) ([]api.Result, error) {
	results, err := c.batch(ctx, commands)
	if err != nil {
		return nil, fmt.Errorf("batch: %w", err)
	}
	return results, nil
}

func (c *Client) batch(ctx context.Context, commands []api.Command) ([]api.Result, error) {
	size := 0
	for i := range commands {
		if err := CheckKey(string(commands[i].Key)); err != nil {
			return nil, err
		}
		if err := CheckValue(commands[i].Value); err != nil {
			return nil, err
		}
		size += len(commands[i].Key) + len(commands[i].Value)
		if size > api.MaxLargeBatchBytes {
			return nil, tooLarge("batch", api.MaxLargeBatchBytes)
		}
	}
	return c.send(ctx, api.Batch{ID: c.ids.of(commands), Commands: commands})
}

// send executes a batch whose keys and values were checked.
func (c *Client) send(ctx context.Context, b api.Batch) ([]api.Result, error) {
	op, results := wantResults(len(b.Commands))
	op.id, op.write = b.ID, slices.ContainsFunc(b.Commands, writes)
	op.large = len(b.Commands) > limits.Small.Batch.Commands
	if slices.ContainsFunc(b.Commands, refersToCluster) {
		op.onlyIn = c.view.Current()
	}
	defer op.releaseSlot()
	if len(b.Commands) > 0 {
		if results, done, err := c.overBinary(ctx, op, c.binary.homeKey(b.Commands), b.Commands...); done {
			return results, err
		}
	}
	body, err := api.Marshal(b)
	if err != nil {
		return nil, err
	}
	if op.write {
		_, err = c.write(ctx, http.MethodPost, kvwire.PathBatch, body, op)
	} else {
		_, err = c.do(ctx, c.reads, http.MethodPost, kvwire.PathBatch, body, op)
	}
	return *results, err
}

// refersToCluster reports whether a command has a version or a fencing token, which another cluster may
// have issued for something else.
func refersToCluster(c api.Command) bool { return c.If == api.IfVersion || c.Op == api.OpCheck }

// wantResults returns an operation that expects n results, and a pointer to them.
func wantResults(n int) (*operation, *[]api.Result) {
	var answer api.BatchAnswer
	return &operation{want: wantBody, maxAnswer: api.MaxLargeAnswerJSON, decode: func(body []byte) error {
		answer = api.BatchAnswer{}
		if err := json.Unmarshal(body, &answer); err != nil {
			return err
		}
		if len(answer.Results) != n {
			return fmt.Errorf("%d results, want %d", len(answer.Results), n)
		}
		return nil
	}}, &answer.Results
}

// Do executes one command. The methods below are shorthands for it.
func (c *Client) Do(ctx context.Context, command api.Command) (api.Result, error) {
	results, err := c.batch(ctx, []api.Command{command})
	if err != nil {
		return api.Result{}, fmt.Errorf("%s %s: %w", command.Op, quote(string(command.Key)), err)
	}
	return results[0], nil
}

// SetOptions are the options of [Client.SetWith].
type SetOptions struct {
	// If is the condition for the write, and Version the version that
	// [api.IfVersion] requires. If it is not met, SetWith returns
	// [api.ErrConditionFailed].
	If      api.Condition
	Version string
	// TTL is the time to live, or 0 for no expiry. KeepTTL keeps the current
	// expiry.
	TTL     time.Duration
	KeepTTL bool
}

// SetWith stores value under key with options, and returns its version.
func (c *Client) SetWith(ctx context.Context, key string, value []byte, o SetOptions) (version string, err error) {
	r, err := c.Do(ctx, api.Command{Op: api.OpSet, Key: []byte(key), Value: value, If: o.If, Version: o.Version, TTL: milliseconds(o.TTL), KeepTTL: o.KeepTTL})
	return r.Version, err
}

// milliseconds rounds a TTL below one millisecond up to 1, because 0 means no
// expiry.
func milliseconds(ttl time.Duration) int64 {
	return cmp.Or(ttl.Milliseconds(), int64(cmp.Compare(ttl, 0)))
}

// DeleteVersion deletes key if its value has the given version. Otherwise it
// returns [api.ErrConditionFailed].
func (c *Client) DeleteVersion(ctx context.Context, key, version string) error {
	_, err := c.Do(ctx, api.Command{Op: api.OpDelete, Key: []byte(key), If: api.IfVersion, Version: version})
	return err
}

// Increment adds delta to the value of key, which must be a decimal number, and
// returns the sum. A key that does not exist counts as 0.
func (c *Client) Increment(ctx context.Context, key string, delta int64) (int64, error) {
	r, err := c.Do(ctx, api.Command{Op: api.OpIncrement, Key: []byte(key), Delta: delta})
	return r.Number, err
}

// Append appends value to the value of key and returns the new value. A key that
// does not exist counts as empty.
func (c *Client) Append(ctx context.Context, key string, value []byte) ([]byte, error) {
	r, err := c.Do(ctx, api.Command{Op: api.OpAppend, Key: []byte(key), Value: value})
	return r.Value, err
}

// Expire makes key expire after ttl, or never if ttl is 0. It reports whether the
// key exists.
func (c *Client) Expire(ctx context.Context, key string, ttl time.Duration) (found bool, err error) {
	r, err := c.Do(ctx, api.Command{Op: api.OpExpire, Key: []byte(key), TTL: milliseconds(ttl)})
	return r.Found, err
}

// GetAndSet stores value under key and returns the previous value, if there was
// one.
func (c *Client) GetAndSet(ctx context.Context, key string, value []byte) (before []byte, found bool, err error) {
	r, err := c.Do(ctx, api.Command{Op: api.OpSet, Key: []byte(key), Value: value, Report: true})
	return r.Value, r.Found, err
}

// MGet reads several keys, which may be in different partitions, and returns
// their results in the same order. Found is false for a key that does not exist.
// Each read is linearizable, but together they are not a consistent snapshot.
// [Tx.MGet] and a [Client.Batch] of reads are.
func (c *Client) MGet(ctx context.Context, keys ...string) ([]api.Result, error) {
	if len(keys) == 0 {
		return nil, fmt.Errorf("mget: %w", api.Errorf(api.CodeBadRequest, "there are no keys: use 1 to %d", api.MaxLargeBatchCommands))
	}
	request := api.Keys{Keys: make([][]byte, len(keys))}
	for i, key := range keys {
		if err := CheckKey(key); err != nil {
			return nil, fmt.Errorf("mget: %w", err)
		}
		request.Keys[i] = []byte(key)
	}
	op, results := wantResults(len(keys))
	op.large = len(keys) > limits.Small.Batch.Commands
	defer op.releaseSlot()
	if results := c.mgetOverBinary(ctx, op, keys); results != nil {
		return results, nil
	}
	c.binary.fallBack(op)
	body, err := api.Marshal(request)
	if err != nil {
		return nil, err
	}
	if _, err := c.do(ctx, c.reads, http.MethodPost, kvwire.PathMGet, body, op); err != nil {
		return nil, fmt.Errorf("mget: %w", err)
	}
	return *results, nil
}
