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
	sample, _ := t.firstItems() // a storage that cannot read fails the first request that needs it
	for _, item := range sample {
		if err := checkVersion(item.Key, item.Version, t.nextVersion()); err != nil {
			t.cluster.Failures.Record(t.partition, t.self(), err)
			return err
		}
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

// firstItems reads the beginning of the partition on this node.
func (t *term) firstItems() ([]appdata.Summary, error) {
	ctx, cancel := context.WithTimeout(t.ctx, replica.StallTime)
	defer cancel()
	page := appdata.Extent{}.Next(appdata.BatchBytes)
	listing, err := t.host.List(ctx, t.partition.Index, t.self(), page, replica.Listing{})
	return listing.Summaries, err
}

// repair compares keys on all replicas. Where they differ, the primary wins. It has every
// acknowledged write, and no read has returned a write that it lacks.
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
	return t.rewrite(differing)
}

// compare returns the keys in which the replicas differ.
func (t *term) compare(keys []string) ([]string, error) {
	responses, err := t.broadcast(replica.Request{Op: replica.OpSummarize, Keys: keys})
	var lists [][]appdata.Summary
	for _, response := range responses {
		lists = append(lists, response.Summaries)
	}
	return replica.Differing(lists...), err
}

// compareEach is like compare, but skips a key that no replica can read although the storage works.
// For example, a text column rejects a key with a zero byte. Such a key must not block the partition.
func (t *term) compareEach(keys []string) (differing []string, err error) {
	for _, key := range keys {
		for range readAttempts {
			found, err := t.compare([]string{key})
			if err == nil {
				differing = append(differing, found...)
				break
			}
			if !errors.Is(err, errRejected) {
				return nil, err
			}
			if _, err := t.firstItems(); err != nil {
				return nil, err
			}
		}
	}
	return differing, nil
}

// rewrite writes the primary's items again. Their new versions replace whatever a replica has. A
// key that the primary lacks gets a tombstone.
func (t *term) rewrite(keys []string) error {
	for len(keys) > 0 {
		own, err := t.call(t.self(), replica.Request{Op: replica.OpFetch, Keys: keys})
		if err != nil {
			return err
		}
		keys = keys[len(own.Items):]
		for i := range own.Items {
			own.Items[i].Version = t.nextVersion()
		}
		if _, err := t.broadcast(t.beginStore(own.Items)); err != nil {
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
