package db

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/db/ledger"
)

const (
	// repairKeys limits the keys that one request compares, because each is a read of the storage.
	repairKeys = 100
	// readAttempts is how often a key must be unreadable on all replicas before its repair is given up.
	readAttempts = 3
)

// repairDirty makes the replicas agree on all dirty keys.
func (t *term) repairDirty() error {
	if t.opened && t.dirty.isEmpty() {
		return nil
	}
	if !t.opened {
		if err := t.open(); err != nil {
			return err
		}
	}
	if err := t.repair(t.dirty.sorted()); err != nil {
		return err
	}
	t.dirty.clear()
	return nil
}

// open begins the term. The last batch of the previous primary may have reached only some
// replicas, so its keys become dirty. The same request fences that primary.
func (t *term) open() error {
	end, err := t.host.Sequencer.BeginWrite(t.ctx, t.partition.Index)
	if err != nil {
		return errNotPrimary
	}
	defer end()
	responses, err := t.broadcast(follower.Request{Op: follower.OpPending})
	if err != nil {
		return err
	}
	for _, response := range responses {
		for _, key := range response.Pending {
			t.dirty.add(key)
		}
	}
	t.opened = true
	close(t.dirty.known)
	return nil
}

// listOwn reads a page of the partition on this node.
func (t *term) listOwn(page appdata.Page) (follower.Listing, error) {
	ctx, cancel := context.WithTimeout(t.ctx, follower.StallTime)
	defer cancel()
	return t.host.List(ctx, t.partition.Index, t.self(), page, follower.Listing{})
}

// repair compares keys on all replicas. Where they differ, it writes the right item again.
func (t *term) repair(keys []string) error {
	for chunk := range slices.Chunk(keys, repairKeys) {
		if err := t.repairChunk(chunk); err != nil {
			return err
		}
	}
	return nil
}

func (t *term) repairChunk(keys []string) error {
	end, err := t.host.Sequencer.BeginRepair(t.ctx, t.partition.Index)
	if err != nil {
		return errNotPrimary
	}
	defer end()
	plan := newRepairPlan()
	err = t.compare(keys, plan)
	if errors.Is(err, errRejected) {
		err = t.compareEach(keys, plan)
	}
	if err != nil {
		return err
	}
	if err := t.saveLosers(plan.losers); err != nil {
		return err
	}
	toAll := func(req follower.Request) error {
		_, err := t.broadcast(req)
		return err
	}
	for source, keys := range plan.differing {
		if err := t.rewrite(source, keys, toAll); err != nil {
			return err
		}
	}
	// If no replica can store these keys, they stay in doubt. That must not block the partition.
	if err := t.rewrite(t.self(), plan.inDoubt, toAll); err != nil && !errors.Is(err, errRejected) {
		return err
	}
	t.dirty.repairs.Add(1)
	t.dirty.watches.record(keys)
	return nil
}

// repairPlan has the keys that a repair writes again.
type repairPlan struct {
	// differing has the keys in which replicas differ, by the replica that has the right item.
	differing map[topology.Member][]string
	// inDoubt has the keys that are equal, but need a version above that of a failed Store.
	inDoubt []string
	losers  losers
}

func newRepairPlan() *repairPlan {
	return &repairPlan{differing: map[topology.Member][]string{}, losers: losers{}}
}

// add plans that the item of source replaces the others.
func (p *repairPlan) add(key string, held map[topology.Member]appdata.Summary, source topology.Member) {
	p.differing[source] = append(p.differing[source], key)
	p.losers.add(held, held[source])
}

// compare adds those of the keys to the plan that need a repair.
func (t *term) compare(keys []string, plan *repairPlan) error {
	responses, err := t.broadcast(follower.Request{Op: follower.OpSummarize, Keys: keys})
	if err != nil {
		return err
	}
	for i, key := range keys {
		held := map[topology.Member]appdata.Summary{}
		differs, inDoubt := false, false
		for member, response := range responses {
			held[member] = response.Summaries[i]
			differs = differs || held[member] != responses[t.self()].Summaries[i]
			inDoubt = inDoubt || slices.Contains(response.Pending, key)
		}
		if differs {
			plan.add(key, held, t.sourceOf(held))
		} else if inDoubt {
			plan.inDoubt = append(plan.inDoubt, key)
		}
	}
	return nil
}

// sourceOf returns the replica with the right item: the highest version of an in-sync replica. The
// primary has no preference, because its storage may have lost an acknowledged write. A failed write
// may thus take effect, and a failed deletion whose tombstone was purged is undone.
//
// If the values of that version differ, one is corrupt, and the most frequent one wins.
func (t *term) sourceOf(held map[topology.Member]appdata.Summary) topology.Member {
	_, p := t.current()
	latest := t.nextVersion() // a higher version is corrupt
	source := t.self()
	var highest appdata.Version
	if latest.After(held[source].Version) {
		highest = held[source].Version
	}
	for _, member := range p.InSync {
		if version := held[member].Version; version.After(highest) && latest.After(version) {
			source = member
			highest = version
		}
	}
	votes := countVotes(held)
	for member, summary := range held {
		if highest.IsAssigned() && summary.Version == highest && votes[summary] > votes[held[source]] {
			source = member
		}
	}
	return source
}

// compareEach is like compare, but skips a key that no replica can read although the storage works.
// For example, a text column rejects a key with a zero byte. Such a key must not block the partition.
func (t *term) compareEach(keys []string, plan *repairPlan) error {
	for _, key := range keys {
		for range readAttempts {
			err := t.compare([]string{key}, plan)
			if err == nil {
				break
			}
			if !errors.Is(err, errRejected) {
				return err
			}
			if _, err := t.listOwn(appdata.Extent{}.Next(appdata.BatchBytes)); err != nil {
				return err
			}
		}
	}
	return nil
}

// rewrite writes the items of one replica again. Their new versions replace whatever the others
// have. A key that the source lacks gets a tombstone.
func (t *term) rewrite(source topology.Member, keys []string, send func(follower.Request) error) error {
	for len(keys) > 0 {
		history, err := t.host.History(t.ctx, t.partition.Index, t.self(), keys)
		if err != nil {
			return err
		}
		fetched, err := t.call(source, follower.Request{Op: follower.OpFetch, Keys: keys}, roundTimeout)
		if err != nil {
			return err
		}
		keys = keys[len(fetched.Items):]
		var rewrites []ledger.Rewrite
		for i, original := range fetched.Items {
			fetched.Items[i].Version = t.nextVersion()
			if original.Exists() || !history.HasDeleted(original.Summary()) { // purged keys would flood the history
				rewrites = append(rewrites, ledger.Rewrite{Key: original.Key, From: original.Version, To: fetched.Items[i].Version})
			}
		}
		req := t.beginStore(fetched.Items)
		req.Rewrites = rewrites
		if err := send(req); err != nil {
			return err
		}
	}
	return nil
}

// call sends a request to one replica, once.
func (t *term) call(member topology.Member, req follower.Request, timeout time.Duration) (follower.Response, error) {
	ctx, cancel := t.untilSilent(t.ctx, member.Node, timeout)
	defer cancel()
	req.Partition = t.partition.Index
	req.Member = member
	req.Sequence = t.nextVersion()
	return t.host.Call(ctx, req)
}
