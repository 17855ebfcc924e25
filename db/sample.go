package db

import (
	"context"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/ledger"
)

// A seal covers only the time in which a node is down, and only if the storage checks it. A sample also
// finds a storage that was edited or partly restored under a running node, unless the difference is small.

const (
	// sampleItems is about how many items the samples of all partitions have together.
	sampleItems = 1024
	// A sample is the first page of its partition, and sampledWitnesses shorter pages.
	sampledWitnesses = 2
	shorterBy        = 8
)

// samplePage returns the first page of a sample. It has the whole of a small partition.
func samplePage(m *topology.Map) appdata.Page {
	items := min(max(2, sampleItems/len(m.Partitions)), appdata.MaxItems)
	return appdata.Page{MaxItems: items, MaxBytes: appdata.BatchBytes}
}

// compareSample returns an error if the learner differs from its primary in other keys than the
// changed ones, which are sorted.
func (l *learner) compareSample(ctx context.Context, checkpoint ledger.Checkpoint, changed []string) error {
	first := samplePage(l.host.Map())
	pages := []appdata.Page{first}
	for i := range min(sampledWitnesses, len(checkpoint.Witnessed)) {
		after := checkpoint.Witnessed[i*len(checkpoint.Witnessed)/sampledWitnesses]
		pages = append(pages, appdata.Page{After: after, MaxItems: max(1, first.MaxItems/shorterBy), MaxBytes: first.MaxBytes})
	}
	var differing []string
	for _, page := range pages {
		err := l.insist(ctx, func(ctx context.Context, p *topology.Partition) error {
			primary, _ := p.MemberOf(p.Primary)
			compared, err := l.comparePage(ctx, l.member, primary, p.Index, page)
			differing = append(differing, compared.differingValues()...)
			return err
		})
		if err != nil {
			return err
		}
	}
	differing = slices.DeleteFunc(differing, func(key string) bool {
		_, isChanged := slices.BinarySearch(changed, key)
		return isChanged
	})
	if len(differing) == 0 {
		return nil
	}
	if err := l.insist(ctx, l.subscribe); err != nil {
		return err
	}
	if unexplained := l.withoutWritten(l.partition, differing, checkpoint.Version); len(unexplained) > 0 {
		return fmt.Errorf("%w: the replicas differ in the key %.100q, which neither has written", ledger.ErrNoCheckpoint, unexplained[0])
	}
	return nil
}

// withoutWritten removes the keys that the replica on this node has written after a version. Once the
// writes in flight have ended, that includes all keys in which such a write has made replicas differ.
func (db *DB) withoutWritten(partition int, keys []string, after appdata.Version) []string {
	if len(keys) == 0 {
		return nil
	}
	written, _ := db.host.Ledger.KeyLog(db.host.Partition(partition).ID).KeysAfter(after)
	slices.Sort(written)
	return slices.DeleteFunc(keys, func(key string) bool {
		_, isWritten := slices.BinarySearch(written, key)
		return isWritten
	})
}
