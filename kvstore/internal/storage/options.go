package storage

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

// Options configure a [Store]. Dir and StoreID are required. For other fields, the
// zero value selects the default.
type Options struct {
	// Dir is the directory for Badger's files, which must hold nothing else. It is
	// created if absent.
	Dir string
	// StoreID is the identity of the disk. It is written to a new directory. Open
	// rejects a directory with a different identity.
	StoreID string
	// MemTableBytes is the size of a Badger memtable. There are at most three, and
	// each allocates about a third more than its size. Badger also holds buffers of
	// a similar size for tables that are being built. Data are cached by the
	// operating system only.
	//
	// An entry may take at most 13.5 % of MemTableBytes. Each operation counts its key
	// and about 60 bytes, and its value unless that goes to the value log. With the
	// minimum of 8 MiB, an entry has room for about 11,000 operations. Default 16 MiB.
	MemTableBytes int64
	// ReserveBytes is the minimum free space of the file system. Below it, writes
	// are refused. Badger writes through mapped files, so a full disk would kill
	// the process. Choose less than the free space at which the node refuses
	// writes. Negative means no reserve. Default 128 MiB.
	ReserveBytes int64
	// WriteReserveBytes is the free space below which the node rejects the writes of clients.
	// Rewrites of the value log do not push the disk below it. Default none.
	WriteReserveBytes int64
	// ReadAheadBytes limits the memory of one reader of a whole partition. With more, it needs fewer
	// reads. All such readers together take up to three times as much. Default 16 MiB.
	ReadAheadBytes int
	// RecentBytes limits the cache that tells a write which item it replaces. A key takes 40 to
	// 100 bytes. Default 10 MiB.
	RecentBytes int
	// Stripes is the number of groups of partitions that can be written at the same time. Default 1.
	Stripes int
	// PageCacheBytes is how much of the value log the operating system can cache. While the log is
	// not larger, reads also load the neighbors of a value. Default none.
	PageCacheBytes int64
	// LargeValue is the size from which new values go to the value log, at least 64. It may differ
	// from the size with which the stored values were written. Default [layout.LargeValue].
	LargeValue layout.Threshold
	// ValueFileBytes is the maximum size of the files of the value log. Default 128 MiB.
	ValueFileBytes int64
	// MaxValueFiles is the number of these files from which all partitions share the new ones.
	// Default 4096.
	MaxValueFiles int
	// ValueFS is the file system of these files. Default [durablefs.OS].
	ValueFS durablefs.FS
	// Free returns the free space of the file system that contains a directory, in
	// bytes. Default: ask the operating system.
	Free func(dir string) (uint64, error)
	// CollectPerSecond is the maximum number of garbage keys to delete per second.
	// Default 200000.
	CollectPerSecond int
	// ReclaimDelay is the minimum time between the last deletion of garbage and the
	// attempt to reclaim its disk space, which rewrites all tables. Up to twice as
	// much is added at random. Default 5 seconds.
	ReclaimDelay time.Duration
	// ScrubBytesPerSecond is the rate at which all data are verified in the
	// background. Negative disables that, and only [Store.Scrub] verifies data.
	// Default 4 MiB.
	ScrubBytesPerSecond int
	// ScrubEvery is the interval between the starts of two verifications. Default
	// 24 hours.
	ScrubEvery time.Duration
	// CountBelow selects the keys that [Usages] describe: those that sort below it.
	CountBelow []byte
	// OwnerOf returns the key whose value another key continues, or nil. The bytes of such a
	// key count for the space of its owner. Default none.
	OwnerOf func(key []byte) []byte
	// OnDamage is called when the data of a partition are found to be damaged, once
	// until the data are replaced. It is not called for damage that was recorded
	// before Open: see [Store.DamagedPartitions]. Calls never overlap.
	// Default none.
	OnDamage func(partition uint32, cause error)
	// Logger receives the messages of the store and of Badger. Default none.
	Logger *slog.Logger
}

func (o Options) withDefaults() (Options, error) {
	if o.Dir == "" {
		return o, errors.New("storage: Options.Dir is empty: set the data directory")
	}
	if o.StoreID == "" {
		return o, errors.New("storage: Options.StoreID is empty: set the identity of the store")
	}
	if o.MemTableBytes == 0 {
		o.MemTableBytes = defaultMemTableBytes
	}
	if o.MemTableBytes < minMemTableBytes || o.MemTableBytes > 1<<30 {
		return o, fmt.Errorf("storage: Options.MemTableBytes is %d: choose 8 MiB to 1 GiB", o.MemTableBytes)
	}
	o.Stripes = max(o.Stripes, 1)
	o.RecentBytes = cmp.Or(o.RecentBytes, defaultRecentBytes)
	o.ReadAheadBytes = cmp.Or(o.ReadAheadBytes, defaultReadAheadBytes)
	o.LargeValue = cmp.Or(o.LargeValue, layout.LargeValue)
	if o.LargeValue < valuelog.MinValue || o.LargeValue > maxLargeValue {
		return o, fmt.Errorf("storage: Options.LargeValue is %d: choose %d to %d", o.LargeValue, valuelog.MinValue, maxLargeValue)
	}
	if o.ReserveBytes == 0 {
		o.ReserveBytes = defaultReserveBytes
	}
	if o.Free == nil {
		o.Free = durablefs.OS.Free
	}
	if o.CollectPerSecond == 0 {
		o.CollectPerSecond = defaultCollectPerSecond
	}
	if o.CollectPerSecond < 0 {
		return o, fmt.Errorf("storage: Options.CollectPerSecond is %d: it must be positive", o.CollectPerSecond)
	}
	if o.ReclaimDelay == 0 {
		o.ReclaimDelay = defaultReclaimDelay
	}
	if o.ReclaimDelay < 0 {
		return o, fmt.Errorf("storage: Options.ReclaimDelay is %v: it must be positive", o.ReclaimDelay)
	}
	if o.ScrubBytesPerSecond == 0 {
		o.ScrubBytesPerSecond = defaultScrubBytesPerSecond
	}
	if o.ScrubEvery == 0 {
		o.ScrubEvery = defaultScrubEvery
	}
	if o.ScrubEvery < 0 {
		return o, fmt.Errorf("storage: Options.ScrubEvery is %v: it must be positive", o.ScrubEvery)
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o, nil
}
