package blocking

import (
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Before a waiter pops or waits, it needs the type and the length of its keys. Thousands of waiters
// may ask for the same keys at once, for example after a failover, so they share reads. A caller
// shares only a read that has not begun yet. One that is already running could miss a write that the
// caller must see.

// sizeRead is one read of the types and lengths of some keys, which several callers may share. Its
// result is set before done is closed.
type sizeRead struct {
	done  chan struct{}
	sizes []size
	err   error
}

// sizeReads lets concurrent callers share one read of the same keys. Its maps are indexed by the
// encoded request, which contains the database and the keys.
type sizeReads struct {
	mu sync.Mutex
	// running has the read that is in flight for each request. next has the one that begins when that
	// has ended, and which new callers share.
	running map[string]*sizeRead
	next    map[string]*sizeRead
}

// do returns the result of a call of read that begins after do was called. Concurrent callers with the
// same name may share that call, so the name must identify what read reads.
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

// join returns the read with this name that has not begun yet, and creates it if there is none.
// isFirst is set for the caller that has created it. That caller must execute it, after previous has
// ended. previous is nil if no read is in flight.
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

// sizes returns the type, length and version of each key. The keys are not read atomically. Concurrent
// callers may share the result, so the caller must not change it.
func (s *Service) sizes(database int, keys [][]byte) ([]size, error) {
	args := append(message.Args{[]byte(datatype.Sizes)}, keys...)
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

// readSizes executes the command [datatype.Sizes].
func (s *Service) readSizes(database int, args message.Args) ([]size, error) {
	caller := newCaller(s.running, database)
	defer caller.Task.Close()
	all, err := s.core.Batches.Spread(caller, args, func(int) error { return nil })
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
