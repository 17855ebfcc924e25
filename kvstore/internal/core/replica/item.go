package replica

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// Item returns the committed state of a stored key. It does not prove that this node is the primary.
// The task leaves its round if the disk is slow.
func (r *Replica) Item(t *task.Task, key []byte, want command.Want) (command.Item, error) {
	// The overlay comes first, because writes move from there to the storage.
	if item, ok := r.overlay.item(key); ok {
		return item, nil
	}
	// Before lost keys were noticed, the storage may have given the cache an outdated state.
	item, ok, before := r.overlay.cached(key, want.Value)
	if ok && !r.node.storage.MayLackKeys(r.ID()) {
		return item, nil
	}

	if !r.node.readLatency.quick() {
		t.Leave()
		defer t.Return()
	}
	item, err := r.storedItem(key, want.Value)
	if err != nil {
		return item, err
	}

	// A write that finds no value is about to create one. Caching those would let new keys displace
	// the ones that are read.
	complete := item.Unread == 0
	if complete && (item.Found || !want.Latest) {
		r.overlay.keep(key, item, before)
	}
	return item, nil
}

// uncachedItem is like [Replica.Item] for background work, which must not displace the keys of clients.
func (r *Replica) uncachedItem(key []byte) (command.Item, error) {
	if item, ok := r.overlay.item(key); ok {
		return item, nil
	}
	return r.storedItem(key, true)
}

// storedItem reads a key from the storage. Without withValue, it may leave a large value unread.
func (r *Replica) storedItem(key []byte, withValue bool) (command.Item, error) {
	var value storage.Value
	var size int
	var err error
	start := time.Now()
	if withValue {
		value, err = r.node.storage.Get(r.ID(), key)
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

// errUnreadable returns the error for a client whose stored key the storage cannot read.
func (r *Replica) errUnreadable(key []byte, err error) error {
	name := command.NameOf(key)
	if name == nil || !errors.Is(err, storage.ErrCorrupt) || storage.Incomplete(err) {
		return api.Errorf(api.CodeUnavailable, "partition-%d: %v", r.ID(), err)
	}
	return api.Errorf(api.CodeUnavailable, "partition-%d: the key %.100q is damaged on this copy; "+
		"if there is no other copy, delete the key or replace it with SET: %v", r.ID(), name, err)
}
