package target

import (
	"context"
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// errConflict is the error of an [Update] whose reads were outdated at its commit.
var errConflict = failed(errors.New("another client has written a key that the transaction has read"))

// readSet returns the keys whose state before an Update affects its result, each once.
func (op Op) readSet() []string {
	var keys []string
	for _, step := range op.Ops {
		if step.Kind != Set && step.Kind != Delete && !slices.Contains(keys, step.Key) {
			keys = append(keys, step.Key)
		}
	}
	return keys
}

// evaluate executes the steps of an Update on the client. read has the state of each key
// of the read set. It returns the result, and the sets and deletes to commit.
func (op Op) evaluate(read []Result) (r Result, writes []Op, err error) {
	local := NewMemory()
	for i, key := range op.readSet() {
		if read[i].Found {
			local.put(key, read[i].Value)
		}
	}
	if r, err = local.each(op); err != nil {
		return Result{}, nil, err
	}
	for i, step := range op.Ops {
		r.Results[i].Version = "" // the store does not know the versions of the local copy
		if step.Kind == Get || slices.ContainsFunc(writes, func(w Op) bool { return w.Key == step.Key }) {
			continue
		}
		write := Op{Kind: Delete, Key: step.Key}
		if v, found := local.values[step.Key]; found {
			write.Kind, write.Value = Set, v.value
		}
		writes = append(writes, write)
	}
	return r, writes, nil
}

// update executes an [Update] over HTTP. It reads one key after the other, and sends the
// writes in a batch, behind a condition on each version.
func (t *httpTarget) update(ctx context.Context, op Op) (Result, error) {
	var (
		read     []Result
		commands []api.Command
	)
	for _, key := range op.readSet() {
		r, err := t.Do(ctx, Op{Kind: Get, Key: key})
		if err != nil {
			return Result{}, err
		}
		unchanged := api.Command{Op: api.OpGet, Key: []byte(key), If: api.IfAbsent}
		if r.Found {
			unchanged.If, unchanged.Version = api.IfVersion, r.Version
		}
		read, commands = append(read, r), append(commands, unchanged)
	}
	r, writes, err := op.evaluate(read)
	if err != nil {
		return Result{}, err
	}
	for _, w := range writes {
		commands = append(commands, commandOf(w))
	}
	if err := t.commit(ctx, commands); errors.Is(err, api.ErrConditionFailed) {
		return Result{}, errConflict
	} else if err != nil {
		return Result{}, err
	}
	return r, nil
}
