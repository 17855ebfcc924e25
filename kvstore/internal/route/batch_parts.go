package route

import (
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// partKeys and partBytes limit the number of keys in a [part], and the total size of their names. A
	// part of a command such as DEL deletes all its keys in one log entry, and the size of that is
	// limited.
	partKeys  = 8192
	partBytes = 512 << 10
	// partsAtOnce is how many parts of one request are under way.
	partsAtOnce = 8
)

// part is those keys of a command that one request handles. They are all in one partition. indexes has
// their positions among all keys, by which the replies are put back into order.
//
// For example, "MGET a b c" has two parts if a and c share a partition: one with the indexes 0 and 2,
// and one with the index 1.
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

// divide sorts keys into parts. A partition has several parts only if its keys are too many for one.
func (r *Runner) divide(keys [][]byte) ([]*part, error) {
	// [Runner.MGet] promises to read the keys of one partition at one instant. So as many keys as it
	// accepts stay together, however long they are.
	limitBytes := len(keys) > limits.Small.Batch.Commands

	var parts []*part
	last := map[int]*part{}
	for i, key := range keys {
		if err := command.CheckKey(key); err != nil {
			return nil, err
		}
		partition, err := r.router.Partition(key)
		if err != nil {
			return nil, err
		}
		p := last[partition]
		if p == nil || len(p.keys) == partKeys || limitBytes && p.bytes+len(key) > partBytes {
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

// doParts executes a request for each part, and passes the replies to collect, in any order. After an
// error, it begins no more parts.
func (r *Runner) doParts(caller *Caller, parts []*part, request func(*part) message.Request, collect func(*part, []message.Reply) error) error {
	var failure error
	finish := func(p *part, placed Placed) {
		replies, err := placed.Wait()
		failure = cmp.Or(failure, err)
		if failure == nil {
			failure = collect(p, replies)
		}
	}

	type startedPart struct {
		*part
		placed Placed
	}
	for some := range slices.Chunk(parts, partsAtOnce) {
		var inFlight []startedPart
		for _, p := range some {
			pipeline := Pipeline{Requests: []message.Request{request(p)}, Unordered: true}
			placed := r.router.Place(caller, &pipeline, nil)[0]
			if placed.Done() {
				finish(p, placed) // so collect counts these replies before the next part reads more
			} else {
				inFlight = append(inFlight, startedPart{p, placed})
			}
			if failure != nil {
				break
			}
		}
		for _, started := range inFlight {
			finish(started.part, started.placed)
		}
		if failure != nil {
			return failure
		}
	}
	return nil
}
