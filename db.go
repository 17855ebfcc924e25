package clusterkit

import (
	"context"
	"iter"
	"time"

	impl "github.com/skshohagmiah/clusterkit/db"
	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// DB turns the local databases of all nodes into one sharded, replicated store. Its operations work
// on any node, and are linearizable for each key. Its methods may be called concurrently.
//
// An operation retries for up to ten seconds while its partition is unavailable, for example during
// a failover. Its error matches exactly one of these, unless it comes from the function of [DB.Update]:
//
//   - [ErrRefused]: the key is empty, or the item is too large. Nothing was written.
//   - [ErrUnavailable]: nothing was written, so a retry is safe.
//   - [ErrUnknown]: the write may have taken effect, or may still do so. All replicas end up with
//     the same outcome.
//
// When the context ends, the call returns. A write that has begun continues without it.
type DB struct {
	ck    *ClusterKit
	inner *impl.DB
}

// NewDB lets the library write, read and move the data of the application. It includes
// [ClusterKit.CopyPartitions], and panics for the same reasons. Call it once, on every node, before
// [ClusterKit.Start].
//
// From then on, write items only through the DB or [ClusterKit.Replicate]. A replica that catches up
// loses the items that its primary does not have. So a new node whose storage has items fails to join,
// with [ErrDataDir].
//
// Package [github.com/skshohagmiah/clusterkit/clusterkit/boltstorage] has a ready-made storage:
//
//	ck, err := clusterkit.NewClusterKit(options)
//	if err != nil {
//		return err
//	}
//	db, err := boltstorage.OpenDB(ck) // it calls NewDB
//	if err != nil {
//		return errors.Join(err, ck.Stop())
//	}
//
//	ck.HandleFunc("POST /greetings/{name}", func(w http.ResponseWriter, r *http.Request) {
//		item := clusterkit.Item{Key: r.PathValue("name"), Value: []byte("hello")}
//		if err := db.Write(r.Context(), item); err != nil {
//			http.Error(w, err.Error(), http.StatusServiceUnavailable)
//		}
//	})
//	return clusterkit.Run(ctx, ck)
func NewDB(ck *ClusterKit, storage Storage) *DB {
	inner := ck.plane().NewDB(storage.internal(), storage.Seal, storage.Size)
	ck.plane().CloseOnStop(storage.Close)
	return &DB{ck: ck, inner: inner}
}

// observe records a call in the metrics. It must be deferred.
func (db *DB) observe(operation string, began time.Time, err *error) {
	db.ck.plane().ObserveDB(operation, began, *err)
}

// GroupCommit lets the writes of all partitions share a transaction, and thus an fsync. It is optional,
// and speeds up a database with a single writer, such as bbolt or SQLite.
//
// storeAll does what Storage.Store does, for the items of each partition ID. A call has up to about
// 4 MiB, plus one larger item. Calls do not overlap with each other, but they do with Storage.Store,
// which still stores the copies. GroupCommit panics after [ClusterKit.Start], and if storeAll is nil.
func (db *DB) GroupCommit(storeAll func(ctx context.Context, byPartition map[string][]Item) error) {
	if storeAll == nil {
		panic("clusterkit: GroupCommit: call it with a function, before Start")
	}
	db.ck.plane().GroupCommit(func(ctx context.Context, received map[string][]appdata.Item) error {
		byPartition := make(map[string][]Item, len(received))
		for partitionID, items := range received {
			byPartition[partitionID] = publicItems(items)
		}
		return storeAll(ctx, byPartition)
	})
}

// Seal sets Storage.Seal after [NewDB]. It panics after [ClusterKit.Start], and if swap is nil.
func (db *DB) Seal(swap func(ctx context.Context, next string) (previous string, err error)) {
	if swap == nil {
		panic("clusterkit: Seal: call it with a function, before Start")
	}
	db.ck.plane().Seal(swap)
}

// Write stores items, and deletes the keys of those with Deleted. If it returns nil, every in-sync
// replica has them. Concurrent writes to a partition share one call of Storage.Store on each replica.
//
// The primary assigns the versions, so Item.Version is ignored. The key and the value of an item may
// have 32 MiB together. If a key occurs twice, the later item wins. Several items are no transaction:
// a reader may see some before others, and after [ErrUnknown] only some may be written.
func (db *DB) Write(ctx context.Context, items ...Item) (err error) {
	defer db.observe("write", time.Now(), &err)
	converted := make([]appdata.Item, len(items))
	for i, item := range items {
		converted[i] = item.toWrite()
	}
	return db.inner.Write(ctx, converted)
}

// Read returns the latest item of a key. found is false if the key was never written or is deleted,
// and the item then has only its Key. The caller may change the value.
//
// A node with an in-sync replica reads its own storage, unless the key was just written. Other reads go
// to the primary. Both are linearizable.
func (db *DB) Read(ctx context.Context, key string) (item Item, found bool, err error) {
	defer db.observe("read", time.Now(), &err)
	read, err := db.inner.Read(ctx, key)
	if err != nil {
		return Item{}, false, err
	}
	item, found = liveItem(read)
	return item, found, nil
}

// ReadMany returns the latest items of many keys, by key. The map lacks the keys that were never written
// or are deleted. After an error, it is nil.
//
// Each key is read as by [DB.Read], at some moment during the call. The result is no snapshot, so it may
// have only some items of a concurrent write. The keys that this node cannot read itself cost one request
// to each of their primaries, and another one for each further 1,000 keys or 1 MiB.
func (db *DB) ReadMany(ctx context.Context, keys ...string) (items map[string]Item, err error) {
	defer db.observe("read_many", time.Now(), &err)
	read, err := db.inner.ReadMany(ctx, keys)
	if err != nil {
		return nil, err
	}
	items = make(map[string]Item, len(read))
	for _, item := range read {
		if !item.Deleted {
			items[item.Key] = publicItem(item)
		}
	}
	return items, nil
}

// Update is an atomic read-modify-write. It calls change with the result of [DB.Read], and writes
// Value and Deleted of the returned item:
//
//	err := db.Update(ctx, "visits", func(item clusterkit.Item, found bool) (clusterkit.Item, error) {
//		item.Value = append(item.Value, '|')
//		return item, nil
//	})
//
// change runs in the caller's goroutine, and other writes of the key wait for it for up to a second.
// It may be called again, for example if the key changes all the same, so it must have no side effects.
// If it returns an error, Update writes nothing and returns that error.
//
// Concurrent updates of a key on one node share a write. change may then get the result of the previous
// update before that is stored, with a Version of its own. Update returns only once that result is
// committed, and otherwise calls change again.
//
// A retry after [ErrUnknown] may apply the change twice. If that matters, keep a request ID in the value.
func (db *DB) Update(ctx context.Context, key string, change func(item Item, found bool) (Item, error)) (err error) {
	defer db.observe("update", time.Now(), &err)
	return db.inner.Update(ctx, key, func(read appdata.Item) (appdata.Item, error) {
		changed, err := change(liveItem(read))
		return changed.toWrite(), err
	})
}

// toWrite leaves out the fields that a write ignores.
func (i Item) toWrite() appdata.Item {
	if i.Deleted {
		return appdata.Item{Key: i.Key, Deleted: true}
	}
	return appdata.Item{Key: i.Key, Value: i.Value}
}

// liveItem hides the difference between a tombstone and a key that was never written.
func liveItem(read appdata.Item) (item Item, found bool) {
	if read.Deleted {
		return Item{Key: read.Key}, false
	}
	return publicItem(read), true
}

// Range selects the keys of [DB.Scan]. A key must meet all fields that are not empty, so the zero
// Range selects all keys. Keys are compared by their bytes.
type Range struct {
	// Prefix selects the keys that begin with it.
	Prefix string
	// Start selects that key and all higher ones.
	Start string
	// End selects the keys below it.
	End string
	// After selects the keys above it. To continue a scan, on any node, set it to the last key that
	// the scan has returned.
	After string
	// Partition selects the keys of the partition with that ID. A job of [ClusterKit.WhilePrimary] can
	// thus scan its own keys, which needs no other node.
	Partition string
	// Limit ends the scan after that many items, and lets it fetch few more. 0 means no limit.
	Limit int
}

// Scan returns the items of a range from all partitions, in the order of their keys:
//
//	for item, err := range db.Scan(ctx, clusterkit.Range{Prefix: "orders/ann/"}) {
//		if err != nil {
//			return err
//		}
//		fmt.Println(item.Key)
//	}
//
// Each key that exists throughout the scan is returned exactly once, also across failovers and
// migrations. A scan is no snapshot. For each key, it sees what [DB.Read] could have returned at some
// moment since the loop began. So it may miss concurrent writes, but no failover undoes what it has seen.
//
// An error ends the sequence, and means that the list is incomplete. It matches [ErrUnavailable] if
// a partition has been unavailable for ten seconds, or the context has ended. It matches [ErrRefused]
// if a bound of the range exceeds the size limit of an item, Limit is negative, or Partition is unknown.
//
// The loop may take any time, stop early, change the values, and call the DB. Each loop over the
// sequence is a new scan. A scan buffers up to 16 MiB, plus one larger item and one key per partition.
func (db *DB) Scan(ctx context.Context, keys Range) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		began := time.Now()
		var inLoop time.Duration
		err := db.inner.Scan(ctx, impl.Range(keys), func(item appdata.Item) bool {
			yielded := time.Now()
			more := yield(publicItem(item), nil)
			inLoop += time.Since(yielded)
			return more
		})
		db.ck.plane().ObserveDB("scan", began.Add(inLoop), err)
		if err != nil {
			yield(Item{}, err)
		}
	}
}
