package storagetest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
)

// rule is one part of the contract of clusterkit.Storage.
type rule struct {
	name string
	// fix is the usual remedy.
	fix string
	// check returns what it saw and what it expected, if the storage breaks the rule. It begins
	// with empty partitions.
	check func(ctx context.Context, s *subject) error
	// isBasic marks a rule that later checks rely on. Their errors would only mislead.
	isBasic bool
	// bindsStoreAll marks a rule that is checked again with Options.StoreAll in the place of Store.
	bindsStoreAll bool
}

// emptyPartition is checked by requireEmpty, before anything is written.
var emptyPartition = rule{
	name: "empty partition",
	fix:  "let Read accept any partition ID, and return nil without an item if the partition has no data",
}

// These two rules hold for every call, so they have no check of their own.
var (
	noPanic = rule{name: "no panic", fix: "return an error instead"}
	noHang  = rule{name: "no hang", fix: "release locks, rows and transactions on every path, also when yield returns false or the context ends, or raise Options.Timeout"}
)

// rules are checked in this order.
var rules = []rule{
	{
		name: "round trip", check: checkRoundTrip, isBasic: true, bindsStoreAll: true,
		fix: "commit before Store returns, and keep Key, Value, and all 64 bits of Version.Epoch and Version.Counter. If after is empty, let Read begin at the first key",
	},
	{
		name: "delete partition", check: checkDelete, isBasic: true,
		fix: "delete all items of the partition, also its tombstones, and let Read find it empty afterwards",
	},
	{
		name: "exclusive cursor", check: checkCursor, isBasic: true,
		fix: "yield the keys that are greater than after (> and not >=), also if after is no key",
	},
	{
		name: "stop reading", check: checkStop,
		fix: "return nil from Read as soon as yield returns false",
	},
	{
		name: "complete listing", check: checkListing, isBasic: true,
		fix: "yield at least one item if any follows after, whatever the limit. In SQL, sort and filter before the LIMIT",
	},
	{
		name: "separate partitions", check: checkSeparatePartitions, isBasic: true, bindsStoreAll: true,
		fix: "make the partition ID part of the primary key. If it is a key prefix, add a separator, and end Read at the end of the prefix",
	},
	{
		name: "byte order", check: checkByteOrder, bindsStoreAll: true,
		fix: `compare and sort keys as unsigned bytes. In SQL, use a binary column (bytea, VARBINARY, BLOB), or text with COLLATE "C" and Options.TextKeys`,
	},
	{
		name: "binary keys", check: checkBinaryKeys, bindsStoreAll: true,
		fix: "keep keys as bytes, not as text or JSON. If the application writes only text keys, set Options.TextKeys",
	},
	{
		name: "long keys", check: checkLongKeys, bindsStoreAll: true,
		fix: "store keys at their full length, or reject longer ones in the application and set Options.MaxKeyBytes",
	},
	{
		name: "any value", check: checkValues, bindsStoreAll: true,
		fix: "keep values as bytes, and do not take an empty one for a missing or deleted item. If the application limits their size, set Options.MaxValueBytes",
	},
	{
		name: "full batch", check: checkFullBatch, bindsStoreAll: true,
		fix: "store up to 1,000 items in one call. If a statement has too many parameters, use several",
	},
	{
		name: "values unchanged", check: checkValuesUnchanged, bindsStoreAll: true,
		fix: "copy a value before you encode it in place, or reuse its memory",
	},
	{
		name: "higher version wins", check: checkHigherVersion, bindsStoreAll: true,
		fix: "skip an item if held.Version.After(item.Version), and store the others of the call. Compare Epoch first and Counter second, as 64-bit integers",
	},
	{
		name: "equal version replaces", check: checkEqualVersion, bindsStoreAll: true,
		fix: "store an item whose version equals the stored one (>= and not >), because repairs rely on it",
	},
	{
		name: "tombstones", check: checkTombstones, bindsStoreAll: true,
		fix: "treat an item with Deleted like any other: compare its version, store it, and yield it. If all writes go through a DB, the storage may remove the key after the comparison: set Options.PurgesTombstones",
	},
	{
		name: "delete only the partition", check: checkDeleteOnly,
		fix: "match the whole partition ID in Delete: partition-1 is a prefix of partition-10",
	},
	{
		name: "idempotent delete", check: checkDeleteAgain,
		fix: "return nil from Delete if the partition does not exist",
	},
	{
		name: "store after delete", check: checkReturn, bindsStoreAll: true,
		fix: "let Delete forget the partition's versions and cached handles too, because the partition may return to this node",
	},
	{
		name: "atomic store", check: checkConcurrentStores, bindsStoreAll: true,
		fix: "compare and write under one lock or in one statement, such as INSERT ... ON CONFLICT DO UPDATE ... WHERE, also for a new key",
	},
	{
		name: "canceled context", check: checkCanceledContext, bindsStoreAll: true,
		fix: "return the context's error if the work is not done, and stay usable for later calls",
	},
	{
		name: "group commit", check: checkGroupCommit,
		fix: "let StoreAll store the items of every partition ID in that partition",
	},
	// This rule is last, because Options.StoreAll belongs to the storage that it closes.
	{
		name: "durability", check: checkDurability,
		fix: "commit and sync before Store and Delete return, and keep versions and tombstones on disk too",
	},
}

// run checks the rule with Store, and then with StoreAll.
func (r rule) run(ctx context.Context, s *subject) error {
	s.prefersStoreAll = false
	if err := r.runOnce(ctx, s); err != nil {
		return err
	}
	if !r.bindsStoreAll || s.options.StoreAll == nil {
		return nil
	}
	s.prefersStoreAll = true
	if err := r.runOnce(ctx, s); err != nil {
		return fmt.Errorf("with Options.StoreAll in the place of Store: %w", err)
	}
	return nil
}

func (r rule) runOnce(ctx context.Context, s *subject) error {
	err := r.check(ctx, s)
	return cmp.Or(err, s.cleanUp(ctx))
}

// brokenBy returns the report for an error that occurred in the check of the rule.
func (r rule) brokenBy(err error) error {
	broken := r
	switch {
	case errors.Is(err, errPanic):
		broken = noPanic
	case errors.Is(err, errHang):
		broken = noHang
	}
	if broken.name != r.name {
		err = fmt.Errorf("in the check of %q: %w", r.name, err)
	}
	return fmt.Errorf("broken rule %q: %w\n\tfix: %s", broken.name, err, broken.fix)
}
