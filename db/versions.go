package db

import (
	"context"
	"fmt"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// A storage may have versions from another cluster, for example if only DataDir was deleted.
// Storage.Store would silently ignore the writes to such a key. So a node checks all items of a
// replica, and again after each start without an intact seal: as a learner during a full comparison, or
// else as the primary in the background. Until then, the primary reads each key before it writes it.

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

func (t *term) isChecked() bool { return t.host.Ledger.IsChecked(t.partition.ID) }

// scanVersions checks all items of the replica on this node, and reports the first wrong one.
func (t *term) scanVersions() {
	next := t.host.PageAfter(appdata.Extent{})
	for t.ctx.Err() == nil && !t.isChecked() {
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
			t.host.Ledger.MarkChecked(t.partition.ID)
			t.cluster.Failures.Clear(t.partition.Index, t.host.ID) // raised epochs end an earlier report
			return
		}
		t.host.Throttle.PaceReceiving(t.ctx, page.Extent.Bytes)
		next = t.host.PageAfter(page.Extent)
	}
}

// scanPage reads one page at a time for all partitions of this node, to leave the storage to requests.
func (t *term) scanPage(page appdata.Page) (follower.Listing, error) {
	if err := t.scanning.Acquire(t.ctx, 1); err != nil {
		return follower.Listing{}, err
	}
	defer t.scanning.Release(1)
	return t.listOwn(page)
}

// checkOverwritten checks the items that a write replaces, unless the whole replica is checked.
func (t *term) checkOverwritten(ctx context.Context, req request) error {
	if t.isChecked() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, req.Wait)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	for _, item := range req.Items {
		if _, err := t.get(ctx, item.Key); err != nil {
			return err
		}
	}
	return nil
}
