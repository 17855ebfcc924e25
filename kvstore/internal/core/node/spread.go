package node

import (
	"cmp"
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Requests for keys of several partitions are divided into parts, each of which is atomic.
const (
	// partKeys and partBytes limit the keys of a part, so that a log entry can delete them all.
	partKeys  = 8192
	partBytes = 512 << 10
	// partsAtOnce is how many parts of one request are under way.
	partsAtOnce = 8
)

// part is some keys of one partition, and their indexes among all keys.
type part struct {
	keys    [][]byte
	indexes []int
	bytes   int
	call    *call
}

// divide returns the parts for keys.
func (rt *Router) divide(keys [][]byte) (parts []*part, err error) {
	open, most := map[int]*part{}, partKeys
	if m := rt.node.Map(); m != nil && m.Protocol < protocol.Streams {
		most = api.MaxBatchCommands
	}
	for i, key := range keys {
		id, err := rt.Partition(key)
		if err = cmp.Or(command.CheckKey(key), err); err != nil {
			return nil, err
		}
		p := open[id]
		if p == nil || len(p.keys) == most || p.bytes+len(key) > partBytes && len(keys) > api.MaxBatchCommands {
			p = new(part)
			open[id], parts = p, append(parts, p)
		}
		p.keys, p.indexes, p.bytes = append(p.keys, key), append(p.indexes, i), p.bytes+len(key)
	}
	return parts, nil
}

// each executes a request for each part, and passes the replies to take. It stops at the first error.
func (rt *Router) each(by *Caller, elsewhere Elsewhere, parts []*part, request func(*part) message.Request, take func(*part, []message.Reply) error) (failure error) {
	for some := range slices.Chunk(parts, partsAtOnce) {
		for _, p := range some {
			p.call = new(call)
			p.call.open(rt, by, request(p), elsewhere)
			p.call.begin()
		}
		for _, p := range some {
			replies, err := p.call.finish()
			if failure = cmp.Or(failure, err); failure == nil {
				failure = take(p, replies)
			}
			p.call = nil
		}
		if failure != nil {
			break
		}
	}
	return failure
}

// IsLarge reports whether a command has too many keys for one request.
func IsLarge(args message.Args) bool {
	return len(args) > api.MaxBatchCommands || message.RequestBytes(message.Request{Commands: []message.Args{args}}) > partBytes
}

// Spread executes a command whose keys are [command.Keys.Apart], on any nodes. It calls hold with
// the size of each part of the reply, and stops if that returns an error.
func (rt *Router) Spread(by *Caller, args message.Args, hold func(bytes int) error) (all message.Reply, err error) {
	spec := command.Lookup(args[0])
	if err := spec.Allow(by.Rights, args); err != nil {
		return all, err
	}
	if len(args) > manyKeys {
		by.Task.Leave()
		defer by.Task.Return()
	}
	parts, err := rt.divide(args[1:])
	if err != nil {
		return all, err
	}
	err = rt.each(by, Forward, parts, func(p *part) message.Request {
		return message.Request{Commands: []message.Args{append(message.Args{args[0]}, p.keys...)}}
	}, func(p *part, replies []message.Reply) error {
		some := replies[0]
		if all.Kind, all.Int = some.Kind, all.Int+some.Int; all.Kind == message.Array && all.Items == nil {
			all.Items = make([]message.Reply, len(args)-1)
		}
		for i, item := range some.Items {
			all.Items[p.indexes[i]] = item
		}
		return hold(message.Size(some))
	})
	if err != nil && spec.Writes() && len(parts) > 1 {
		err = api.Errorf(api.CodeOutcomeUnknown, "the command may have been executed for some of the keys: %v", err)
	}
	return all, err
}

// MGet returns the states of 1 to [api.MaxBatchCommands] keys, in the order of
// the keys. They may be in different partitions. Each read is linearizable, and
// the keys of one partition are read at the same instant. req.Key is ignored.
func (rt *Router) MGet(ctx context.Context, req Request, keys [][]byte) ([]api.Result, error) {
	if len(keys) == 0 || len(keys) > api.MaxBatchCommands {
		return nil, api.Errorf(api.CodeBadRequest, "keys: there are %d, use 1 to %d", len(keys), api.MaxBatchCommands)
	}
	parts, err := rt.divide(keys)
	if err != nil {
		return nil, err
	}
	by := req.caller(ctx)
	defer by.Task.Close()
	results, size := make([]api.Result, len(keys)), 0
	err = rt.each(by, by.Elsewhere, parts, func(p *part) message.Request {
		var b api.Batch
		for _, key := range p.keys {
			b.Commands = append(b.Commands, api.Command{Op: api.OpGet, Key: key})
		}
		return message.FromBatch(b)
	}, func(p *part, replies []message.Reply) error {
		for i, r := range message.Results(replies) {
			results[p.indexes[i]], size = r, size+len(r.Value)
		}
		if size > api.MaxAnswerBytes {
			return api.Errorf(api.CodeTooLarge, "keys: the values have more than %d bytes in total: request fewer keys", api.MaxAnswerBytes)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return results, nil
}
