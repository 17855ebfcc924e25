package replication

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/appdata"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replica"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

// A storage may have versions from another cluster, for example if only DataDir was deleted.
// Storage.Store would silently ignore the writes to such a key. So each process checks all items of a
// replica once: during a full comparison or an audit, or else as the primary in the background. Until
// then, the primary reads each key before it writes it.

// maxCheckedWrites is the number of such reads after which a waiting scan is the cheaper way.
const maxCheckedWrites = 10_000

// versionScan decides when a primary checks all its items.
type versionScan struct {
	// mayWait is set if the ledger has vouched for the replica. The scan then waits as long as an audit.
	mayWait bool
	// urgent is closed by begin, which ends that wait.
	urgent chan struct{}
	begin  func()
	// checkedWrites counts the keys that were read before their write.
	checkedWrites atomic.Int64
}

func newVersionScan(mayWait bool) *versionScan {
	urgent := make(chan struct{})
	return &versionScan{mayWait: mayWait, urgent: urgent, begin: sync.OnceFunc(func() { close(urgent) })}
}

func (s *versionScan) await(ctx context.Context, due time.Time) {
	if !s.mayWait {
		return
	}
	select {
	case <-s.urgent:
	case <-time.After(time.Until(due)):
	case <-ctx.Done():
	}
}

// checkVersion returns an error for a version that this cluster cannot have assigned yet.
func checkVersion(key string, version, latest appdata.Version) error {
	if !version.After(latest) {
		return nil
	}
	return fmt.Errorf("the key %.100q has the version %v, but its partition is only at %v. If one replica is corrupt, run kvctl partition verify. "+
		"If the storage is from another cluster, empty it, or raise the epochs with PUT /cluster/min-epoch", key, version, latest)
}

func checkVersions(items []appdata.Summary, latest appdata.Version) error {
	for _, item := range items {
		if err := checkVersion(item.Key, item.Version, latest); err != nil {
			return err
		}
	}
	return nil
}

func (db *DB) isChecked(partition int) bool {
	_, checked := db.checkedPartitions.Load(partition)
	return checked || db.host.WasEmpty(partition)
}

func (db *DB) markChecked(partition int) { db.checkedPartitions.Store(partition, true) }

// scanVersions checks all items of the replica on this node, and reports the first wrong one.
func (t *term) scanVersions() {
	next := samplePage(t.host.Map())
	for t.ctx.Err() == nil && !t.isChecked(t.partition.Index) {
		page, err := t.scanPage(next)
		if err != nil { // a request that needs this storage reports its failure
			_ = sleep.For(t.ctx, repairInterval)
			continue
		}
		if err := checkVersions(page.Summaries, t.nextVersion()); err != nil {
			t.cluster.Failures.Record(t.partition, t.self(), err)
			return
		}
		if page.Extent.Items == 0 {
			t.markChecked(t.partition.Index)
			t.cluster.Failures.Clear(t.partition.Index, t.host.ID) // raised epochs end an earlier report
			return
		}
		if next.After != "" || page.Extent.Items == next.MaxItems { // it is larger than a sample
			t.versionScan.await(t.ctx, t.started.Add(auditDelay))
		}
		t.host.Throttle.PaceReceiving(t.ctx, page.Extent.Bytes)
		next = t.host.PageAfter(page.Extent)
	}
}

// scanPage reads one page at a time for all partitions of this node, to leave the storage to requests.
func (t *term) scanPage(page appdata.Page) (replica.Listing, error) {
	if err := t.scanning.Acquire(t.ctx, 1); err != nil {
		return replica.Listing{}, err
	}
	defer t.scanning.Release(1)
	return t.listOwn(page)
}

// checkOverwritten checks the items that a write replaces, unless the whole replica is checked.
func (t *term) checkOverwritten(ctx context.Context, req request) error {
	if t.isChecked(t.partition.Index) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, req.Wait)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	if t.versionScan.checkedWrites.Add(int64(len(req.Items))) > maxCheckedWrites {
		t.versionScan.begin()
	}
	for _, item := range req.Items {
		if _, err := t.get(ctx, item.Key); err != nil {
			t.versionScan.begin() // it reports a wrong version to the operator
			return err
		}
	}
	return nil
}
