package route

import (
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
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
}

// command returns a request with one command for all keys of the part.
func (p *part) command(name []byte) message.Request {
	args := append(message.Args{name}, p.keys...)
	return message.Request{Commands: []message.Args{args}}
}

// divide returns the parts for keys.
func (rt *Router) divide(keys [][]byte) ([]*part, error) {
	maxKeys := partKeys
	if m := rt.cluster.Map(); m != nil && m.Protocol < protocol.BinaryConns {
		maxKeys = api.MaxBatchCommands
	}
	// The keys of one batch stay together in each partition, however long they are.
	limitBytes := len(keys) > api.MaxBatchCommands

	var parts []*part
	last := map[int]*part{}
	for i, key := range keys {
		if err := command.CheckKey(key); err != nil {
			return nil, err
		}
		partition, err := rt.Partition(key)
		if err != nil {
			return nil, err
		}
		p := last[partition]
		if p == nil || len(p.keys) == maxKeys || limitBytes && p.bytes+len(key) > partBytes {
			p = new(part)
			last[partition] = p
			parts = append(parts, p)
		}
		p.keys = append(p.keys, key)
		p.indexes = append(p.indexes, i)
		p.bytes += len(key)
	}
	return parts, nil
}

// doParts executes a request for each part, and passes the replies to collect. After an error, it
// begins no more parts.
func (rt *Router) doParts(
	caller *Caller,
	elsewhere Elsewhere,
	parts []*part,
	request func(*part) message.Request,
	collect func(*part, []message.Reply) error,
) error {
	for some := range slices.Chunk(parts, partsAtOnce) {
		calls := make([]call, len(some))
		for i, p := range some {
			calls[i].open(rt, caller, request(p), elsewhere)
			calls[i].begin()
		}
		var failure error
		for i, p := range some {
			replies, err := calls[i].finish()
			failure = cmp.Or(failure, err)
			if failure == nil {
				failure = collect(p, replies)
			}
		}
		if failure != nil {
			return failure
		}
	}
	return nil
}

// IsLarge reports whether a command has too many keys for one request.
func IsLarge(args message.Args) bool {
	if len(args) > api.MaxBatchCommands {
		return true
	}
	return message.RequestBytes(message.Request{Commands: []message.Args{args}}) > partBytes
}

// Spread executes a command whose keys are [command.Keys.Apart], on any nodes. It calls hold with
// the size of each part of the reply, and stops if that returns an error.
func (rt *Router) Spread(caller *Caller, args message.Args, hold func(bytes int) error) (message.Reply, error) {
	name := args[0]
	keys := args[1:]
	spec := command.Lookup(name)
	if err := spec.Allow(caller.Rights, args); err != nil {
		return message.Reply{}, err
	}
	if len(args) > replica.ManyKeys {
		caller.Task.Leave()
		defer caller.Task.Return()
	}
	parts, err := rt.divide(keys)
	if err != nil {
		return message.Reply{}, err
	}

	// The reply is a sum, or a list with one item for each key.
	var all message.Reply
	collect := func(p *part, replies []message.Reply) error {
		some := replies[0]
		all.Kind = some.Kind
		all.Int += some.Int
		if all.Kind == message.Array && all.Items == nil {
			all.Items = make([]message.Reply, len(keys))
		}
		for i, item := range some.Items {
			all.Items[p.indexes[i]] = item
		}
		return hold(message.Size(some))
	}
	request := func(p *part) message.Request { return p.command(name) }
	err = rt.doParts(caller, Forward, parts, request, collect)
	if err != nil && spec.Writes() && len(parts) > 1 {
		err = api.Errorf(api.CodeOutcomeUnknown, "the command may have been executed for some of the keys: %v", err)
	}
	return all, err
}
