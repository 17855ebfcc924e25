package replica

import (
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/cache"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
)

// cached returns the cached state of a key that the overlay lacks. Without withValue, it leaves the
// value unread. The caller may then read the storage and pass the result, with before, to
// [overlay.keep].
func (o *overlay) cached(key []byte, withValue bool) (item command.Item, ok bool, before uint64) {
	o.mu.RLock()
	defer o.mu.RUnlock()
	kept, ok := o.cache.Get(o.owner, key, withValue)
	return fromCache(kept), ok, o.prunes
}

// keep caches the state that a key has in the storage. It does nothing if the
// overlay was pruned since before, because the state may then be outdated.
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

// cacheTable passes the writes of a stored table to the cache. Only a primary adds keys, because
// only a primary is read. It needs no lock, because nothing changes the table any more.
func (o *overlay) cacheTable(owner cache.Owner, t *table, primary bool) {
	var key []byte
	for name, c := range t.keys {
		key = append(key[:0], name...)
		item := forCache(c.item())
		switch {
		case !item.Found:
			o.cache.Remove(owner, key)
		case primary:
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
