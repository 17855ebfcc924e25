package replica

import (
	"context"
	"errors"
	"iter"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// A large collection is stored under many keys: its head, which is the value of the client's key,
// refers to pages with keys of their own. This file checks that all these pages exist and are
// valid. Checksums and digests cannot show that. They show that a copy has what the log has
// written, but after a bug all copies may lack the same pages.

// DamagedCollection is a hash, list, set, sorted set or stream that cannot be read completely. Some
// of the parts in which it is stored, its pages, are missing or invalid: see [collection.Page].
type DamagedCollection struct {
	// Key is the collection's stored key, and Head the value of that key: see [collection.Head].
	Key, Head []byte
	Type      valuetype.Type
	// Length is the number of elements that the collection should have, and Readable the number
	// that can still be read.
	Length, Readable int
}

// DamagedCollections reads all collections of the partition from one snapshot, and yields the damaged
// ones. An error ends the sequence.
func (r *Replica) DamagedCollections(ctx context.Context) iter.Seq2[DamagedCollection, error] {
	return func(yield func(DamagedCollection, error) bool) {
		check, err := r.beginCollectionCheck(ctx)
		if err != nil {
			yield(DamagedCollection{}, err)
			return
		}
		defer check.snapshot.Close()
		check.damaged(ctx, databasesFrom(0))(yield)
	}
}

// databasesFrom returns the prefixes of the stored keys of a database, and of all higher ones.
func databasesFrom(first int) (prefixes [][]byte) {
	for database := first; database < api.Databases; database++ {
		prefixes = append(prefixes, command.StoredKey(database, nil))
	}
	return prefixes
}

// collectionCheck looks for each [DamagedCollection] in one snapshot. A large collection is stored
// under many keys. Without a snapshot, a write between the reads of two of them could make an
// intact collection look damaged.
type collectionCheck struct {
	snapshot *Snapshot
	// clock is the time of the snapshot. Collections that had expired by then do not count.
	clock uint64
}

// beginCollectionCheck takes the snapshot for a check, which the caller must close. It does not
// make sure that this node is the primary, or that the snapshot has the latest writes. A collection
// must be whole in every committed state, so an older one serves as well.
func (r *Replica) beginCollectionCheck(ctx context.Context) (collectionCheck, error) {
	snapshot, err := r.snapshot(ctx, nil)
	return collectionCheck{snapshot: snapshot, clock: r.node.clock.Now()}, err
}

// damaged yields the damaged collections whose stored keys have one of the prefixes.
func (c collectionCheck) damaged(ctx context.Context, prefixes [][]byte) iter.Seq2[DamagedCollection, error] {
	return func(yield func(DamagedCollection, error) bool) {
		for _, prefix := range prefixes {
			for item, err := range c.snapshot.Items(ctx, prefix, prefix, storage.KeysOnly) {
				var found *DamagedCollection
				expired := item.Expires != 0 && item.Expires <= c.clock
				if err == nil && item.Type.IsCollection() && !expired {
					found, err = c.check(ctx, item.Key, item.Type)
				}
				if err != nil {
					yield(DamagedCollection{}, err)
					return
				}
				if found != nil && !yield(*found, nil) {
					return
				}
			}
		}
	}
}

// check reads one collection completely. It describes the damage, or returns nil if there is none.
func (c collectionCheck) check(ctx context.Context, key []byte, kind valuetype.Type) (*DamagedCollection, error) {
	head, err := c.snapshot.data(key)
	if err != nil {
		return nil, err
	}
	found := &DamagedCollection{Key: key, Head: head, Type: kind}
	opened, err := collection.Open(kind, head, c.pagesBelow(ctx, key))
	if errors.Is(err, collection.ErrDamaged) {
		return found, nil
	}
	health, err := opened.Check()
	if err != nil || !health.Damaged {
		return nil, err
	}
	found.Length = opened.Len()
	found.Readable = health.Readable
	return found, nil
}

// pagesBelow returns a function that reads any [collection.Page] of the collection with a stored
// key, from the snapshot.
func (c collectionCheck) pagesBelow(ctx context.Context, key []byte) pageReader {
	return func(id collection.PageID) ([]byte, error) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		return c.snapshot.data(pagekey.Page(key, id))
	}
}

// pageReader implements [collection.Pages].
type pageReader func(collection.PageID) ([]byte, error)

func (read pageReader) Page(id collection.PageID, _ *collection.Hint) ([]byte, error) {
	return read(id)
}

// data returns the value of a key, or nil if it is absent.
func (s *Snapshot) data(key []byte) ([]byte, error) {
	if recent := s.recentWrites(key, key)(); string(recent.Key) == string(key) {
		return recent.Data, nil
	}
	value, err := s.stored.Get(key)
	if errors.Is(err, storage.ErrNotFound) {
		return nil, nil
	}
	return value.Data, err
}
