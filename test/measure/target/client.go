package target

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// goClient uses the store through one Go client, which all callers share.
type goClient struct {
	client  *client.Client
	timeout time.Duration
}

func newClient(o Options) (*goClient, error) {
	c, err := client.New(client.Config{
		Endpoints:  o.Endpoints,
		Timeout:    o.Timeout,
		Token:      o.Login.Token,
		JoinToken:  o.Login.JoinToken,
		RequestIDs: o.RequestIDs,
		Dial:       o.Dial,
	})
	if err != nil {
		return nil, err
	}
	return &goClient{c, o.Timeout}, nil
}

// OfClient returns the store behind a Go client that exists. timeout limits each [Update].
func OfClient(c *client.Client, timeout time.Duration) Target { return &goClient{c, timeout} }

func (t *goClient) Supports(Kind) bool { return true }

func (t *goClient) Close() error {
	t.client.Close()
	return nil
}

func (t *goClient) Do(ctx context.Context, op Op) (Result, error) {
	r, err := t.do(ctx, op)
	if err != nil && (op.IsRead() || client.IsCertain(err)) {
		err = failed(err)
	}
	return r, err
}

func (t *goClient) do(ctx context.Context, op Op) (Result, error) {
	c := t.client
	switch op.Kind {
	case Get:
		v, err := c.Get(ctx, op.Key)
		if errors.Is(err, api.ErrNotFound) {
			return Result{}, nil
		}
		return Result{Found: err == nil, Value: v.Data, Version: v.Version}, err
	case Set:
		version, err := c.Set(ctx, op.Key, op.Value)
		return Result{Version: version}, err
	case Delete:
		return Result{}, c.Delete(ctx, op.Key)
	case MGet:
		keys := make([]string, len(op.Ops))
		for i, o := range op.Ops {
			keys[i] = o.Key
		}
		results, err := c.MGet(ctx, keys...)
		return Result{Results: resultsOf(op.Ops, results)}, err
	case Update:
		return t.update(ctx, op)
	case Batch, Transaction:
		commands, err := commandsOf(op.Ops)
		if err != nil {
			return Result{}, err
		}
		results, err := c.Batch(ctx, commands...)
		return Result{Results: resultsOf(op.Ops, results)}, err
	case Scan:
		return t.scanRange(ctx, op)
	case ScanPrefix:
		return scanClient(ctx, c, op)
	case Create, CompareAndSet, Increment, Append:
		r, err := c.Do(ctx, commandOf(op))
		if errors.Is(err, api.ErrConditionFailed) {
			return Result{}, nil
		}
		return resultOf(op, r), err
	default:
		return Result{}, unsupported(op.Kind)
	}
}

// update executes an [Update] with the client's Update or View, which retry conflicts.
func (t *goClient) update(ctx context.Context, op Op) (r Result, err error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	run := t.client.Update
	if op.IsRead() {
		run = t.client.View
	}
	err = run(ctx, func(tx *client.Tx) (err error) {
		r, err = attempt(tx, op)
		return err
	})
	if err != nil && !errors.Is(err, api.ErrOutcomeUnknown) {
		return Result{}, failed(err)
	}
	return r, err
}

// attempt executes the steps of an Update in tx.
func attempt(tx *client.Tx, op Op) (Result, error) {
	var read []Result
	for _, key := range op.readSet() {
		v, err := tx.Get(key)
		if err != nil && !errors.Is(err, api.ErrNotFound) {
			return Result{}, err
		}
		read = append(read, Result{Found: err == nil, Value: v.Data})
	}
	r, writes, err := op.evaluate(read)
	for _, w := range writes {
		if w.Kind == Delete {
			err = errors.Join(err, tx.Delete(w.Key))
		} else {
			err = errors.Join(err, tx.Set(w.Key, w.Value))
		}
	}
	return r, err
}

// commandsOf returns the operations of a batch as commands.
func commandsOf(ops []Op) ([]api.Command, error) {
	commands := make([]api.Command, len(ops))
	for i, op := range ops {
		if !op.inBatch() {
			return nil, failedf("%w in a batch: %s", ErrUnsupported, op.Kind)
		}
		commands[i] = commandOf(op)
	}
	return commands, nil
}

func commandOf(op Op) api.Command {
	c := api.Command{Key: []byte(op.Key)}
	switch op.Kind {
	case Get:
		c.Op = api.OpGet
	case Delete:
		c.Op = api.OpDelete
	case Increment:
		c.Op, c.Delta = api.OpIncrement, op.Delta
	case Append:
		c.Op, c.Value = api.OpAppend, op.Value
	case Create:
		c.Op, c.Value, c.If = api.OpSet, op.Value, api.IfAbsent
	case CompareAndSet:
		c.Op, c.Value, c.If, c.Version = api.OpSet, op.Value, api.IfVersion, op.Version
	default:
		c.Op, c.Value = api.OpSet, op.Value
	}
	return c
}

func resultsOf(ops []Op, results []api.Result) []Result {
	all := make([]Result, len(results))
	for i, r := range results {
		all[i] = resultOf(ops[i], r)
	}
	return all
}

// resultOf returns the result of an operation that was executed.
func resultOf(op Op, r api.Result) Result {
	switch op.Kind {
	case Get:
		return Result{Found: r.Found, Value: r.Value, Version: r.Version}
	case Increment:
		return Result{Number: r.Number, Version: r.Version}
	case Append:
		return Result{Number: int64(len(r.Value)), Version: r.Version}
	default:
		return Result{Met: op.Kind == Create || op.Kind == CompareAndSet, Version: r.Version}
	}
}
