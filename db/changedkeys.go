package db

import (
	"context"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/db/ledger"
)

// After a short absence, a learner differs from its primary only in the keys that one of them has
// written since. Their key logs name those keys, so neither node has to read the whole partition.

// copyChangedKeys catches up with the help of the key logs. If the error matches
// [ledger.ErrNoCheckpoint], the learner needs a full comparison.
func (l *learner) copyChangedKeys(ctx context.Context, p *topology.Partition) error {
	if err := l.checkKeyLogsApply(); err != nil {
		return err
	}
	checkpoint, err := l.host.Ledger.Checkpoint(ctx, p.ID)
	if err != nil {
		return err
	}
	changed, err := checkpoint.ChangedKeys(l.history)
	if err != nil {
		return err
	}
	if err := l.compareSample(ctx, checkpoint, changed); err != nil {
		return err
	}

	differing, err := l.copyKeys(ctx, changed)
	if err != nil {
		return err
	}
	if checkpoint.MayBeEdited(l.history) {
		l.host.Log.Info("a returning replica is compared in full", "partition_id", p.ID, "reason", "its storage or the primary's has restarted without an intact seal")
		return l.compare(ctx)
	}
	if err := l.finishWrites(ctx); err != nil {
		return err
	}
	if err := l.compareKeys(ctx, differing); err != nil {
		return err
	}
	if err := l.checkKeyLogsApply(); err != nil { // the primary may have changed to one without a DB
		return err
	}
	return l.witnessNewest(ctx, p)
}

// checkKeyLogsApply returns an error if something other than a write can have changed a replica.
func (l *learner) checkKeyLogsApply() error {
	m := l.host.Map()
	switch {
	case l.skipsComparison || l.allowsUnloggedWrites(m, &m.Partitions[l.partition]):
		return fmt.Errorf("%w: the program or the primary can write without the DB", ledger.ErrNoCheckpoint)
	case l.wasEvicted && !l.wasOnlySlow:
		return fmt.Errorf("%w: the replica was evicted, and may be corrupt", ledger.ErrNoCheckpoint)
	default:
		return nil
	}
}

// copyKeys does for some keys what the copier does for all. It returns those that have differed.
func (l *learner) copyKeys(ctx context.Context, keys []string) (differing []string, err error) {
	err = l.forEachBatch(ctx, keys, func(ctx context.Context, p *topology.Partition, keys []string) (int, error) {
		local, remote, err := l.readBoth(ctx, p, follower.ItemsRequest{Keys: keys, WithValues: true})
		if err != nil {
			return 0, err
		}
		var newer []appdata.Item
		for i, held := range local {
			if held != remote.Summaries[i] {
				differing = append(differing, held.Key)
			}
			if remote.Items[i].Version.After(held.Version) {
				newer = append(newer, remote.Items[i])
			}
		}
		if len(newer) == 0 {
			return len(local), nil
		}
		return len(local), l.cluster.Copied.Store(ctx, p.ID, newer)
	})
	return differing, err
}

// compareKeys does for some keys what [learner.compare] does for all.
func (l *learner) compareKeys(ctx context.Context, keys []string) error {
	return l.forEachBatch(ctx, keys, func(ctx context.Context, p *topology.Partition, keys []string) (int, error) {
		local, remote, err := l.readBoth(ctx, p, follower.ItemsRequest{Keys: keys})
		if err != nil {
			return 0, err
		}
		differing := follower.Differing(local, remote.Summaries[:len(local)])
		if err := l.syncKeys(ctx, p, differing); err != nil {
			return 0, err
		}
		if err := checkVersions(local, l.synced.Latest); err != nil {
			return 0, &appdata.Error{Cause: err}
		}
		for _, held := range local {
			if !held.Deleted && held.Version.After(l.newest.Version) {
				l.newest = held
			}
		}
		return len(local), nil
	})
}

// keyStep works on the first of some keys, and returns their number.
type keyStep func(ctx context.Context, p *topology.Partition, keys []string) (done int, err error)

// forEachBatch insists on a step until it has been through all keys, or the primary has no DB.
func (l *learner) forEachBatch(ctx context.Context, keys []string, step keyStep) error {
	for len(keys) > 0 && !l.skipsComparison {
		err := l.insist(ctx, func(ctx context.Context, p *topology.Partition) error {
			done, err := step(ctx, p, keys[:min(len(keys), repairKeys)])
			if err == nil {
				keys = keys[done:]
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// readBoth reads the first keys of a request on the primary and on this node. local may be shorter
// than the primary's response.
func (l *learner) readBoth(ctx context.Context, p *topology.Partition, req follower.ItemsRequest) (local []appdata.Summary, remote follower.ItemsResponse, err error) {
	req.Partition = p.Index
	req.Member, _ = p.MemberOf(p.Primary)
	reading, cancel := l.untilSilent(ctx, p.Primary, roundTimeout)
	remote, err = l.host.Items(reading, req)
	cancel()
	if err != nil {
		return nil, remote, remoteError(p.Primary, err)
	}
	l.host.Pace(ctx, remote.Bytes, remote.Debt)
	own, err := l.host.Items(ctx, follower.ItemsRequest{Partition: p.Index, Member: l.member, Keys: req.Keys[:len(remote.Summaries)]})
	return own.Summaries, remote, err
}

// witnessNewest lets the next checkpoint begin after the keys that this learner has copied.
func (l *learner) witnessNewest(ctx context.Context, p *topology.Partition) error {
	if l.newest.Key == "" {
		return nil
	}
	return l.host.Ledger.Witness(ctx, p.ID, l.newest.Key)
}
