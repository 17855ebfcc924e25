package replication

import (
	"context"
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/appdata"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replica"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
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
	responses, err := t.broadcast(replica.Request{Op: replica.OpPending})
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

// pageAfter reads a page of the partition on this node. The zero extent selects the first one.
func (t *term) pageAfter(last appdata.Extent) (replica.Listing, error) {
	ctx, cancel := context.WithTimeout(t.ctx, replica.StallTime)
	defer cancel()
	return t.host.List(ctx, t.partition.Index, t.self(), last.Next(appdata.BatchBytes), replica.Listing{})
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
	differing, err := t.compare(keys)
	if errors.Is(err, errRejected) {
		differing, err = t.compareEach(keys)
	}
	if err != nil {
		return err
	}
	toAll := func(req replica.Request) error {
		_, err := t.broadcast(req)
		return err
	}
	for source, keys := range differing {
		if err := t.rewrite(source, keys, toAll); err != nil {
			return err
		}
	}
	return nil
}

// differences has the keys in which replicas differ, by the replica that has the right item.
type differences map[topology.Member][]string

func (t *term) compare(keys []string) (differences, error) {
	responses, err := t.broadcast(replica.Request{Op: replica.OpSummarize, Keys: keys})
	if err != nil {
		return nil, err
	}
	differing := differences{}
	for i, key := range keys {
		held := map[topology.Member]appdata.Summary{}
		variants := map[appdata.Summary]bool{}
		for member, response := range responses {
			held[member] = response.Summaries[i]
			variants[response.Summaries[i]] = true
		}
		if len(variants) > 1 {
			source := t.sourceOf(key, held)
			differing[source] = append(differing[source], key)
		}
	}
	return differing, nil
}

// sourceOf returns the replica with the right item. For a dirty key, that is the primary: it has every
// acknowledged write, and reads may be waiting to return its value.
//
// In a clean key, only a learner should differ. If an in-sync replica has a later item, the storage
// of the primary has lost it, and a repair must not spread that loss.
func (t *term) sourceOf(key string, held map[topology.Member]appdata.Summary) topology.Member {
	source := t.self()
	if t.dirty.has(key) {
		return source
	}
	_, p := t.current()
	latest := t.nextVersion() // a higher version is corrupt
	for _, member := range p.InSync {
		if version := held[member].Version; version.After(held[source].Version) && latest.After(version) {
			source = member
		}
	}
	return source
}

// compareEach is like compare, but skips a key that no replica can read although the storage works.
// For example, a text column rejects a key with a zero byte. Such a key must not block the partition.
func (t *term) compareEach(keys []string) (differences, error) {
	differing := differences{}
	for _, key := range keys {
		for range readAttempts {
			found, err := t.compare([]string{key})
			if err == nil {
				for source := range found {
					differing[source] = append(differing[source], key)
				}
				break
			}
			if !errors.Is(err, errRejected) {
				return nil, err
			}
			if _, err := t.pageAfter(appdata.Extent{}); err != nil {
				return nil, err
			}
		}
	}
	return differing, nil
}

// rewrite writes the items of one replica again. Their new versions replace whatever the others
// have. A key that the source lacks gets a tombstone.
func (t *term) rewrite(source topology.Member, keys []string, send func(replica.Request) error) error {
	for len(keys) > 0 {
		fetched, err := t.call(source, replica.Request{Op: replica.OpFetch, Keys: keys})
		if err != nil {
			return err
		}
		keys = keys[len(fetched.Items):]
		for i := range fetched.Items {
			fetched.Items[i].Version = t.nextVersion()
		}
		if err := send(t.beginStore(fetched.Items)); err != nil {
			return err
		}
	}
	return nil
}

// call sends a request to one replica, once.
func (t *term) call(member topology.Member, req replica.Request) (replica.Response, error) {
	ctx, cancel := context.WithTimeout(t.ctx, roundTimeout)
	defer cancel()
	req.Partition = t.partition.Index
	req.Member = member
	req.Sequence = t.nextVersion()
	return t.host.Call(ctx, req)
}
