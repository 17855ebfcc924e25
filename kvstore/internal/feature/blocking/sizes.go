package blocking

import (
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Each waiter has the sizes of its keys read before it waits. Thousands may ask for the same keys at
// once, for example after a failover, so they share reads. A caller joins only a read that has not
// begun yet: an earlier one could miss a write that the caller must see.

// sizeRead is one read of some keys. Its result is set before done is closed.
type sizeRead struct {
	done  chan struct{}
	sizes []size
	err   error
}

// sizeReads has the reads of a node, by their database and keys.
type sizeReads struct {
	mu sync.Mutex
	// running has the reads under way, and next those that begin after them.
	running map[string]*sizeRead
	next    map[string]*sizeRead
}

// do returns the result of a call of read that begins after do was called. name says what it reads.
func (r *sizeReads) do(name string, read func() ([]size, error)) ([]size, error) {
	shared, isFirst, previous := r.join(name)
	if !isFirst {
		<-shared.done
		return shared.sizes, shared.err
	}
	if previous != nil {
		<-previous.done
	}
	r.begin(name, shared)
	defer r.end(name, shared)
	shared.sizes, shared.err = read()
	return shared.sizes, shared.err
}

// join returns the next read. The first caller that joins it makes it, after the previous one.
func (r *sizeReads) join(name string) (shared *sizeRead, isFirst bool, previous *sizeRead) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if waiting := r.next[name]; waiting != nil {
		return waiting, false, nil
	}
	shared = &sizeRead{done: make(chan struct{}), err: errReadFailed}
	r.next[name] = shared
	return shared, true, r.running[name]
}

func (r *sizeReads) begin(name string, shared *sizeRead) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.next, name)
	r.running[name] = shared
}

func (r *sizeReads) end(name string, shared *sizeRead) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.running, name)
	close(shared.done)
}

// errReadFailed is what the other callers get if a read panics.
var errReadFailed = api.Errorf(api.CodeUnavailable, "the keys could not be read: retry")

// sizes reads the sizes of keys, each at an instant of its own. The caller must not change the result.
func (s *Service) sizes(database int, keys [][]byte) ([]size, error) {
	args := append(message.Args{[]byte(command.Sizes)}, keys...)
	name := message.AppendRequest(nil, message.Request{Database: database, Commands: []message.Args{args}})
	return s.sizeReads.do(string(name), func() ([]size, error) {
		release, err := s.takeSlot(&s.readSlots, keys[0])
		if err != nil {
			return nil, err
		}
		defer release()
		return s.readSizes(database, args)
	})
}

// readSizes executes the command [command.Sizes].
func (s *Service) readSizes(database int, args message.Args) ([]size, error) {
	caller := newCaller(s.running, database)
	defer caller.Task.Close()
	all, err := s.core.Router.Spread(caller, args, func(int) error { return nil })
	if err != nil {
		return nil, err
	}
	sizes := make([]size, len(args)-1)
	for i, item := range all.Items {
		if item.Kind == message.Array {
			kind := valuetype.Type(item.Items[0].Int)
			sizes[i] = size{exists: true, kind: kind, elements: int(item.Items[1].Int), version: string(item.Items[2].Bytes)}
		}
	}
	return sizes, nil
}
