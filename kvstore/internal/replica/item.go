package replica

import (
	"cmp"
	"errors"
	"math"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// Item returns the committed state of a stored key, from the [overlay], the cache or the storage.
// It does not prove that this node is the primary, so the state may be stale. If reads from the
// disk have been slow, the task moves to a goroutine of its own for the read, so that it does not
// stall other requests.
func (r *Replica) Item(t *task.Task, key []byte, want command.Want) (command.Item, error) {
	// The [overlay] must be read first. A write moves from there to the storage, so a reader that
	// looked in the other order could miss it in both places.
	if item, ok := r.overlay.item(key); ok {
		return item, nil
	}
	// The cache is not trusted once the storage has found that a corrupt file has lost keys. A read
	// before that discovery may have cached an old value, or a wrong "not found".
	item, ok, before := r.overlay.cached(key, want)
	if ok && !r.node.storage.MayLackKeys(r.ID()) {
		return item, nil
	}

	if !r.node.readLatency.quick() {
		defer t.Trace.Since(trace.Disk, time.Now())
		t.Leave()
		defer t.Return()
	}
	item, err := r.storedItem(key, want)
	if err != nil {
		return item, err
	}

	// "Not found" is cached only for a request that just reads this one key, such as a GET (see
	// [command.Want]). Any other request is probably about to create the key. A bulk insert would
	// then fill the cache with useless entries, and push out the keys that clients read.
	complete := item.Unread == 0
	if complete && (item.Found || !want.Latest) {
		r.overlay.keep(key, item, before)
	}
	return item, nil
}

// uncachedItem is like [Replica.Item], but does not use the cache. It is for background work, whose
// keys would push those of clients out of the cache.
func (r *Replica) uncachedItem(key []byte) (command.Item, error) {
	if item, ok := r.overlay.item(key); ok {
		return item, nil
	}
	return r.storedItem(key, command.Want{Value: true})
}

// storedItem reads a key from the storage. It may skip the data of a large value that is not wanted,
// which would cost another read from the disk. The item's field Unread then has their size.
func (r *Replica) storedItem(key []byte, want command.Want) (command.Item, error) {
	var value storage.Value
	var size int
	var err error
	start := time.Now()
	if want.Value {
		value, size, err = r.node.storage.GetUpTo(r.ID(), key, cmp.Or(want.MaxValue, math.MaxInt))
	} else {
		value, size, err = r.node.storage.Describe(r.ID(), key)
	}
	r.node.readLatency.took(time.Since(start))
	if err != nil && !errors.Is(err, storage.ErrNotFound) {
		return command.Item{}, r.errUnreadable(key, err)
	}
	return command.Item{
		Found:   err == nil,
		Type:    value.Type,
		Data:    value.Data,
		Unread:  max(0, size-len(value.Data)),
		Expires: value.Expires,
		Version: partition.Position{Epoch: value.Epoch, LSN: value.LSN},
	}, nil
}

// errUnreadable returns the error for a client whose key the storage has failed to read. If only
// this key's value is corrupt, the error says how to get rid of it.
func (r *Replica) errUnreadable(key []byte, err error) error {
	name := command.NameOf(key)
	if name == nil || !errors.Is(err, storage.ErrCorrupt) || storage.Incomplete(err) {
		return api.Errorf(api.CodeUnavailable, "partition-%d: %v", r.ID(), r.withLossAdvice(err))
	}
	failure := api.Errorf(api.CodeUnavailable, "partition-%d: the key %.100q is damaged on this copy; "+
		"if no other replica can repair it, delete the key or replace it with SET: %v", r.ID(), name, withClientKeys(err))
	if r.node.storage.Condition(r.ID()) == storage.LostValues {
		return failure.With("reason", api.ReasonValueLost)
	}
	return failure
}
