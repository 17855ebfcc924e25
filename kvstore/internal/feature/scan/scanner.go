// Package scan reads the keys with a prefix in pages, from snapshots on in-sync replicas of their
// partitions. Any node can continue a scan, because the cursor names the snapshot and its node.
// A sorted scan instead merges all partitions, and its cursor is only a range of keys.
//
// A scan with snapshots is in paging.go and snapshot.go. A sorted one is in sorted.go and run.go.
package scan

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// Scanner serves the scans of one node. Its errors are those of package api.
type Scanner struct {
	feature.Base

	core *core.Core
	// kept has the snapshots that wait for their next pages.
	kept      Table
	deletions *deletionLog

	// stop ends the goroutine that drops expired snapshots.
	stop     context.CancelFunc
	expiring sync.WaitGroup
}

// New returns the scanner of a node. The caller must close it.
func New(c *core.Core) (*Scanner, error) {
	sc := &Scanner{core: c, deletions: newDeletionLog(c.Log)}
	open := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "open_scans",
		Help: "Snapshots held open for scans in progress.",
	}, func() float64 { return float64(sc.Open()) })
	if err := c.Metrics.Register(open); err != nil {
		return nil, err
	}
	c.Router.Declare("scan")

	ctx, stop := context.WithCancel(context.Background())
	sc.stop = stop
	sc.expiring.Go(func() { sc.kept.Run(ctx, c.Replicas.Storage()) })
	return sc, nil
}

// Open returns the number of snapshots that are kept for the next pages of scans.
func (sc *Scanner) Open() int { return sc.kept.Len() }

// Close drops all snapshots.
func (sc *Scanner) Close() {
	sc.stop()
	sc.expiring.Wait()
	sc.deletions.close()
}

// Scan returns one page of the keys with a prefix. All pages of one snapshot
// show the partition at one instant, which lies between the request for the
// first page and its answer. Expired values are absent.
//
// The snapshot stays on the node that took it. It ends when no new page was read
// for scanIdle or costlyIdle, when it is older than scanAge and the disk is nearly full, or when
// the node stops. The error is then [api.ErrSnapshotGone], unless Newer is set.
//
// A sorted scan keeps no snapshot. Each key of its page, and each absent one, has a state that was
// current at some instant between the request and its answer.
func (sc *Scanner) Scan(ctx context.Context, query Query) (answer api.ScanAnswer, err error) {
	start := time.Now()
	defer func() {
		if !route.IsRetryAsLarge(err) {
			sc.core.Router.Observe("scan", start, err)
			query.addTo(trace.From(ctx), answer)
		}
	}()

	if query.Limit == 0 {
		query.Limit = kvwire.DefaultScanItems
	}
	if query.IsSorted() && query.Limit > 0 && query.Limit <= MaxSortedItems {
		return outlastLarge(ctx, func() (api.ScanAnswer, error) { return sc.sorted(ctx, query) })
	}
	if query.Limit < 1 || query.Limit > api.MaxScanItems {
		return api.ScanAnswer{}, api.Errorf(api.CodeBadRequest, "limit: %d is out of range, use 1 to %d", query.Limit, api.MaxScanItems)
	}
	return outlastLarge(ctx, func() (api.ScanAnswer, error) { return sc.unsorted(ctx, query) })
}
