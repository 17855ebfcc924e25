package db

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
)

// A page has the guarantees of read.go for each key of the span that it covers. That includes the keys
// that it lacks, because a failover can undo a deletion too.

// concurrentPageReads limits the pages that a node reads at a time, to leave its storage to other requests.
const concurrentPageReads = 16

// readPage returns the live items at the start of a span. It runs in the goroutine of the caller, and
// takes no lock that a write needs.
func (t *term) readPage(ctx context.Context, req pageRequest) (appdata.ScanPage, error) {
	ctx, cancel := context.WithTimeout(ctx, req.Wait)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	page, suspects, err := t.readCleanPage(ctx, req)
	if err == nil && len(suspects) > 0 {
		page, err = t.readPageAfterRepair(ctx, req, page, suspects)
	}
	if err != nil {
		return appdata.ScanPage{}, err
	}
	m := t.host.Map()
	page.Items = slices.DeleteFunc(page.Items, func(item appdata.Item) bool {
		// Older data may have a key in another partition than its hash selects. No read finds it there.
		isMisplaced := topology.PartitionOf(m.Config.Hash, item.Key, len(m.Partitions)) != t.partition.Index
		return item.Deleted || isMisplaced
	})
	return page, nil
}

// readCleanPage returns a page, and those of its keys that a late commit may have changed. It reads
// again if a key of the page was repaired meanwhile.
func (t *term) readCleanPage(ctx context.Context, req pageRequest) (appdata.ScanPage, []suspectItem, error) {
	for {
		repairs := t.dirty.watches.begin(req.Span.Start)
		doubts := t.host.Guard.OpenIn(t.partition.ID, req.Span)
		page, err := t.readPageOnce(ctx, req)
		t.dirty.watches.end(repairs)
		if err != nil {
			return appdata.ScanPage{}, nil, err
		}
		covered := page.Covered(req.Span)
		if !repairs.hasSeen(covered) {
			return page, findSuspects(page.Items, covered, doubts), nil
		}
	}
}

func (t *term) readPageOnce(ctx context.Context, req pageRequest) (appdata.ScanPage, error) {
	if err := t.awaitReplicas(ctx, t.dirty.known); err != nil {
		return appdata.ScanPage{}, err
	}
	page, err := t.scanStorage(ctx, req)
	if err != nil {
		return page, err
	}
	// The lease is checked after the read, so no other primary can have written before it.
	if !t.host.IsPrimary(t.partition) {
		return page, errNotPrimary
	}
	// Later batches cannot be in the page. So one wait is enough, however many writes follow.
	if clean := t.dirty.whenSpanClean(page.Covered(req.Span)); clean != nil {
		return page, t.awaitReplicas(ctx, clean)
	}
	return page, nil
}

// scanStorage reads a page from the storage of this node, and tells the term if that fails or hangs.
func (t *term) scanStorage(ctx context.Context, req pageRequest) (appdata.ScanPage, error) {
	if err := t.pageReads.Acquire(ctx, 1); err != nil {
		return appdata.ScanPage{}, fmt.Errorf("wait for other scans of the storage: %w", err)
	}
	defer t.pageReads.Release(1)
	page, err := follower.Detached(ctx, t.host, func() (appdata.ScanPage, error) {
		defer time.AfterFunc(slowRead, func() { t.reportUnreadable(cmp.Or(req.Span.Start, probeKey)) }).Stop()
		t.readTimer.pagesBegun.Add(1)
		defer t.readTimer.pagesEnded.Add(1)
		return t.reader.Scan(ctx, t.partition.ID, req.Span, req.Limits)
	})
	if err != nil {
		if ctx.Err() == nil {
			t.reportUnreadable(page.Next)
		}
		return appdata.ScanPage{}, err
	}
	latest := t.nextVersion()
	for _, item := range page.Items {
		if err := checkVersion(item.Key, item.Version, latest); err != nil {
			return appdata.ScanPage{}, err
		}
	}
	return page, nil
}
