package route

import (
	"cmp"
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
func (rt *Router) doParts(caller *Caller, parts []*part, request func(*part) message.Request, collect func(*part, []message.Reply) error) error {
	for some := range slices.Chunk(parts, partsAtOnce) {
		pipeline := Pipeline{Unordered: true}
		for _, p := range some {
			pipeline.Requests = append(pipeline.Requests, request(p))
		}
		var placed []Placed
		for len(pipeline.Requests) > 0 {
			placed = rt.Place(caller, &pipeline, placed)
		}

		var failure error
		for i, p := range some {
			replies, err := placed[i].Wait()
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
