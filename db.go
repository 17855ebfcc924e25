package clusterkit

import "github.com/skshohagmiah/clusterkit/clusterkit"

// NewDB turns the local databases of all nodes into one sharded, replicated store. Call it on every
// node before [ClusterKit.Start] or [Run]. Package
// [github.com/skshohagmiah/clusterkit/clusterkit/boltstorage] has a ready-made storage:
//
//	ck, err := clusterkit.NewClusterKit(options)
//	if err != nil {
//		return err
//	}
//	store, err := boltstorage.Open(filepath.Join(options.DataDir, "items.db"), boltstorage.PurgeTombstones)
//	if err != nil {
//		return err
//	}
//	defer store.Close()
//	db := clusterkit.NewDB(ck, store.Storage())
//	db.GroupCommit(store.StoreAll)
//
//	ck.HandleFunc("POST /greetings/{name}", func(w http.ResponseWriter, r *http.Request) {
//		item := clusterkit.Item{Key: r.PathValue("name"), Value: []byte("hello")}
//		if err := db.Write(r.Context(), item); err != nil {
//			http.Error(w, err.Error(), http.StatusServiceUnavailable)
//		}
//	})
//	return clusterkit.Run(ctx, ck)
func NewDB(ck *ClusterKit, storage Storage) *DB { return clusterkit.NewDB(ck.ClusterKit, storage) }

// DB is the result of [NewDB]. Its methods work on any node, and are linearizable for each key:
//
//	// Write stores or deletes items on every in-sync replica. It is no transaction.
//	Write(ctx, items ...Item) error
//
//	// Read returns the latest item of a key.
//	Read(ctx, key string) (item Item, found bool, err error)
//
//	// Update is an atomic read-modify-write. It may call change more than once.
//	Update(ctx, key string, change func(item Item, found bool) (Item, error)) error
//
//	// Scan lists a range of keys in order. After an error, the list is incomplete.
//	Scan(ctx, keys Range) iter.Seq2[Item, error]
//
//	// GroupCommit lets all partitions share an fsync. Call it before the start.
//	GroupCommit(storeAll func(ctx, byPartition map[string][]Item) error)
//
//	// Seal sets the function of that name in the Storage. Call it before the start.
//	Seal(swap func(ctx, next string) (previous string, err error))
//
// A call retries for up to ten seconds during a failover. After [ErrRefused] or [ErrUnavailable],
// nothing was written. After [ErrUnknown], the write may have taken effect. For the details, run
// "go doc clusterkit/clusterkit.DB.Write". For transactions, TTLs or indexes, embed the store of package kvstore instead.
type DB = clusterkit.DB

// Item is one entry of a [DB] or a [Storage]:
//
//	Key     string   // any bytes, but not empty
//	Value   []byte   // in a write of a DB, up to 32 MiB together with the key
//	Deleted bool     // a write with Deleted removes the key
//	Version Version  // the primary assigns it, so a write ignores it
type Item = clusterkit.Item

// Range selects the keys for the method Scan of a [DB]. A key must meet all fields that are set, so
// the zero value selects all keys:
//
//	Prefix string  // the keys that begin with it
//	Start  string  // that key and all higher ones
//	End    string  // the keys below it
//	After  string  // the keys above it, to continue after the last key of a page
type Range = clusterkit.Range

// Storage connects your own database to [NewDB] or [ClusterKit.CopyPartitions]:
//
//	// Read yields the items whose keys are above after, in byte order, until yield returns false.
//	Read func(ctx, partitionID, after string, limit int, yield func(Item) bool) error
//
//	// Store durably stores each item, unless its key has a higher version.
//	Store func(ctx, partitionID string, items []Item) error
//
//	// Delete deletes all items of a partition.
//	Delete func(ctx, partitionID string) error
//
//	// Seal is optional. It replaces one durable value, by which a DB recognizes an older database.
//	Seal func(ctx, next string) (previous string, err error)
//
// [clusterkit.Storage] has the rules, and package
// [github.com/skshohagmiah/clusterkit/clusterkit/storagetest] checks them.
type Storage = clusterkit.Storage

// Version orders the writes of one partition. A [Storage] keeps its two uint64 fields, Epoch and
// Counter, and compares versions with the method After.
type Version = clusterkit.Version
