package archive

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// ErrNoMatch is returned when a backup has none of the keys of [RestoreOptions.Keys].
var ErrNoMatch = errors.New("nothing was restored")

// restorePrefix writes the selected keys into a cluster that is in use. It raises no epochs and pauses no
// timers, because the cluster still has its own. rerun tells the user how to repeat the restore.
func restorePrefix(ctx context.Context, cluster *bulk.Cluster, all bulk.Records, o RestoreOptions, rerun string) (done Restored, err error) {
	if err := cluster.CheckPrefix(ctx, o.Keys); err != nil {
		return done, err
	}
	filter := prefixFilter{keys: o.Keys, intoDB: cluster.DB != nil, found: map[int]bool{}}
	counts, err := cluster.Write(ctx, filter.apply(all), bulk.WriteOptions{})
	done.addKeys(counts)
	if err != nil {
		o.Warn("the restore is incomplete: " + rerun + " to write the remaining keys")
	}
	if filter.locks > 0 {
		o.Warn(fmt.Sprintf("locks are not restored, because their holders have lost them (keys skipped: %d)", filter.locks))
	}
	if filter.timers > 0 {
		o.Warn(fmt.Sprintf("object timers are not restored, because they may have fired since the backup (keys skipped: %d)", filter.timers))
	}
	if err == nil && !filter.found[o.Keys.Database] {
		err = filter.errNoMatch()
	}
	return done, err
}

// prefixFilter selects the records that a restore of a prefix writes.
type prefixFilter struct {
	keys bulk.Selection
	// intoDB is set if the target reserves no keys for timers.
	intoDB bool
	// found is set for the databases in which the backup has keys with the prefix.
	found map[int]bool
	// locks and timers count the selected keys that were skipped.
	locks, timers int
}

func (f *prefixFilter) apply(all bulk.Records) bulk.Records {
	return func(yield func(bulk.Record, error) bool) {
		for r, err := range all {
			if err == nil && !f.admit(r) {
				continue
			}
			if !yield(r, err) {
				return
			}
		}
	}
}

// admit counts a record, and reports whether to write it.
func (f *prefixFilter) admit(r bulk.Record) bool {
	if !strings.HasPrefix(r.Key, f.keys.Prefix) {
		return false
	}
	f.found[r.Database] = true
	switch {
	case r.Database != f.keys.Database:
		return false
	case r.IsLock():
		f.locks++
		return false
	case r.IsTimerState() && !f.intoDB:
		f.timers++
		return false
	default:
		return true
	}
}

func (f *prefixFilter) errNoMatch() error {
	err := fmt.Errorf("%w: the backup has no key with the prefix %s in database %d", ErrNoMatch, bulk.Quote(f.keys.Prefix), f.keys.Database)
	for database := range api.Databases {
		if f.found[database] {
			return fmt.Errorf("%w, but it has some in database %d: use --db", err, database)
		}
	}
	return err
}
