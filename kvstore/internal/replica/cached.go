package replica

import (
	"cmp"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica/cache"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

// cached returns the state of a key from the node's cache of stored values. The caller has not
// found the key in the overlay. The item lacks data that are not wanted.
//
// After a miss, the caller may read the storage, and cache the result with [overlay.keep]. It
// passes before along, by which keep notices that the storage has changed meanwhile.
func (o *overlay) cached(key []byte, want command.Want) (item command.Item, ok bool, before uint64) {
	maxData := cache.NoData
	if want.Value {
		maxData = cmp.Or(want.MaxValue, cache.AllData)
	}
	o.mu.RLock()
	defer o.mu.RUnlock()
	kept, ok := o.cache.Get(o.owner, key, maxData, want.Scratch)
	return fromCache(kept), ok, o.prunes
}

// keep caches the state of a key that the caller has read from the storage. before is the result of
// [overlay.cached] from before that read. If writes have moved from the overlay to the storage
// since then, keep does nothing, because the state may be outdated.
func (o *overlay) keep(key []byte, item command.Item, before uint64) {
	o.mu.RLock()
	known := o.caches
	if known && o.prunes == before {
		o.cache.Put(o.owner, key, forCache(item))
	}
	o.mu.RUnlock()
	if !known {
		o.mu.Lock()
		o.caches = true
		o.mu.Unlock()
	}
}

// dropCache makes all cached states of the replica unreachable.
func (o *overlay) dropCache() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.prunes++
	o.owner = o.cache.NewOwner()
}

// noteRead records that a client reads from this replica.
func (o *overlay) noteRead() {
	if !o.wasRead.Load() {
		o.wasRead.Store(true)
	}
}

// cacheTable updates the cache with the writes of a [table] that has just moved from the [overlay]
// to the storage. On a replica that clients use, it also adds keys that the cache does not have, if
// there is free room. The others only update what is cached already. It needs no lock, because nothing
// changes the table any more.
func (o *overlay) cacheTable(owner cache.Owner, t *table, isUsed bool) {
	var key []byte
	for name, c := range t.keys {
		key = append(key[:0], name...)
		item := forCache(c.item())
		switch {
		case !item.Found:
			o.cache.Remove(owner, key)
		case isUsed:
			o.cache.Offer(owner, key, item)
		default:
			o.cache.Update(owner, key, item)
		}
	}
}

func forCache(item command.Item) cache.Item {
	value := storage.Value{Data: item.Data, Epoch: item.Version.Epoch, LSN: item.Version.LSN, Expires: item.Expires, Type: item.Type}
	return cache.Item{Found: item.Found, Value: value}
}

func fromCache(item cache.Item) command.Item {
	return command.Item{
		Found:   item.Found,
		Type:    item.Type,
		Data:    item.Data,
		Unread:  item.Unread,
		Expires: item.Expires,
		Version: partition.Position{Epoch: item.Epoch, LSN: item.LSN},
	}
}
