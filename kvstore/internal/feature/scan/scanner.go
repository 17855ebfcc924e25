// Package scan reads the keys with a prefix in pages, from snapshots on the primaries of their
// partitions. Any node can continue a scan, because the cursor names the snapshot and its node.
// A sorted scan instead merges all partitions, and its cursor is only a range of keys.
package scan

import (
	"bytes"
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
)

// Scanner serves the scans of one node. Its errors are those of package api.
type Scanner struct {
	feature.Base

	core *core.Core
	kept Table

	stop     context.CancelFunc
	expiring sync.WaitGroup
}

// New returns the scanner of a node. The caller must close it.
func New(c *core.Core) (*Scanner, error) {
	sc := &Scanner{core: c}
	open := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "open_scans",
		Help: "Snapshots that are held for scans in progress.",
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
}

// Query asks for one page of a scan.
type Query struct {
	// Prefix selects the keys. Partition is the only partition to scan. If it
	// is -1, all partitions that may have such keys are scanned one after
	// another.
	Prefix    []byte
	Partition int
	// Database may be [api.AllDatabases], unless the scan is sorted.
	Database int
	// Cursor continues after an earlier page. It determines the prefix, the
	// partition and the database.
	Cursor string
	// Limit is the maximum number of items. 0 means [api.DefaultScanItems].
	Limit int
	// Newer continues with a newer snapshot if the cursor's snapshot no longer
	// exists.
	Newer bool
	// KeysOnly leaves out the values.
	KeysOnly bool
	// NoForward returns an error instead of forwarding the request to another
	// node.
	NoForward bool

	// Sorted returns the keys of all partitions in order, and ignores Newer and NoForward. The
	// cursor of a sorted scan implies it. The other fields are only for sorted scans.
	Sorted bool
	// Start is the lowest key, and End the lowest key above the range, or empty.
	Start, End []byte
	Reverse    bool
}

// IsSorted reports whether the request starts or continues a sorted scan.
func (req Query) IsSorted() bool { return req.Sorted || IsSorted(req.Cursor) }

// KeyPrefix returns the prefix of all keys that the scan can return.
func (req Query) KeyPrefix() ([]byte, error) {
	if req.IsSorted() {
		s, err := req.span()
		if s.empty() && !bytes.HasPrefix(s.lo, req.Prefix) {
			return req.Prefix, err
		}
		return s.prefix(), err
	}
	if req.Cursor == "" {
		return req.Prefix, nil
	}
	c, err := decodeCursor(req.Cursor)
	if err != nil {
		return nil, errBadCursor(err)
	}
	return c.prefix, nil
}

// KeyDatabase returns the database of the keys that the scan can return, or [api.AllDatabases].
// The result for an invalid cursor has no meaning.
func (req Query) KeyDatabase() int {
	switch {
	case req.Cursor == "":
		return req.Database
	case req.IsSorted():
		s, _ := decodeSpan(req.Cursor)
		return s.database
	default:
		c, _ := decodeCursor(req.Cursor)
		return c.scope()
	}
}

func errBadCursor(err error) error { return api.Errorf(api.CodeBadRequest, "cursor: %v", err) }

func errPartition(partition, count int) error {
	return api.Errorf(api.CodeBadRequest, "partition: %d is out of range, there are %d partitions", partition, count)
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
func (sc *Scanner) Scan(ctx context.Context, req Query) (answer api.ScanAnswer, err error) {
	defer func(start time.Time) { sc.core.Router.Observe("scan", req.Partition, req.NoForward, start, err) }(time.Now())
	if req.Limit == 0 {
		req.Limit = api.DefaultScanItems
	}
	if m := sc.core.Cluster.Map(); m != nil && m.Protocol < protocol.Databases {
		if req.KeyDatabase() > 0 {
			return answer, command.ErrOnlyDatabase0
		}
		req.Database = 0 // the only one, and older nodes know no cursor for all
	}
	if req.IsSorted() && req.Limit > 0 && req.Limit <= MaxSortedItems {
		return sc.sorted(ctx, req)
	}
	if req.Limit < 1 || req.Limit > api.MaxScanItems {
		return answer, api.Errorf(api.CodeBadRequest, "limit: %d is out of range, use 1 to %d", req.Limit, api.MaxScanItems)
	}
	ctx, cancel := context.WithTimeout(ctx, engine.RouteTimeout)
	defer cancel()
	c, err := sc.beginScan(req)
	for err == nil {
		if answer, err = sc.scanOnce(ctx, req, c); err != nil {
			return api.ScanAnswer{}, err
		}
		if answer.Cursor == "" || len(answer.Items) > 0 || req.NoForward || ctx.Err() != nil {
			return answer, nil
		}
		c, err = decodeCursor(answer.Cursor) // in the next partition, or after expired values
	}
	return answer, err
}

// beginScan returns the cursor at which the request starts or continues.
func (sc *Scanner) beginScan(req Query) (cursor, error) {
	tagged, err := sc.core.Router.PartitionOfPrefix(req.Prefix)
	if err != nil {
		return cursor{}, err
	}
	m := sc.core.Cluster.Map()
	c := cursor{only: req.Partition >= 0, partition: uint32(max(0, req.Partition)), prefix: req.Prefix, from: req.Prefix}
	c.database, c.all = max(0, req.Database), req.Database == api.AllDatabases
	if req.Cursor != "" {
		if c, err = decodeCursor(req.Cursor); err != nil {
			return c, errBadCursor(err)
		}
		if len(req.Prefix) > 0 && !bytes.Equal(req.Prefix, c.prefix) || req.Database != 0 && req.Database != c.scope() || req.Partition >= 0 && (!c.only || req.Partition != int(c.partition)) {
			return c, api.Errorf(api.CodeBadRequest, "cursor: it belongs to a scan with another prefix, database or partition")
		}
	}
	switch {
	case len(c.prefix) > api.MaxKeyBytes:
		return c, api.Errorf(api.CodeTooLarge, "prefix: %d bytes, at most %d are allowed", len(c.prefix), api.MaxKeyBytes)
	case int(c.partition) >= len(m.Partitions):
		return c, errPartition(int(c.partition), len(m.Partitions))
	case req.Cursor == "" && req.Partition < 0 && tagged >= 0:
		c.only, c.partition = true, uint32(tagged)
	}
	return c, nil
}

// scanOnce reads one page from the cursor's partition.
func (sc *Scanner) scanOnce(ctx context.Context, req Query, c cursor) (answer api.ScanAnswer, err error) {
	if c.scan != 0 {
		answer, err = sc.scanOn(ctx, req, c)
		if !errors.Is(err, api.ErrSnapshotGone) || !req.Newer {
			return answer, err
		}
		c.scan, c.node = 0, ""
	}
	route := sc.core.Engine.Route(ctx, int(c.partition))
	for route.Next() {
		switch {
		case route.Replica != nil:
			answer, err = sc.scanHere(ctx, replica.Of(route.Replica), req, c)
		case req.NoForward:
			err = notPrimary(route.Primary)
		default:
			answer, err = sc.forward(ctx, route.Primary.IP, req, c)
		}
		if !route.Again(err) {
			return answer, err
		}
	}
	return answer, api.Errorf(api.CodeUnavailable, "%v", route.Err())
}

// scanHere takes a snapshot and reads its first page.
func (sc *Scanner) scanHere(ctx context.Context, r *replica.Replica, req Query, c cursor) (api.ScanAnswer, error) {
	s, err := begin(ctx, r, c.scope(), c.prefix)
	if err != nil {
		return api.ScanAnswer{}, err
	}
	s.whole = len(c.from) == 0 && c.database == 0 && !req.KeysOnly
	answer, ended, err := sc.pageOf(ctx, s, req, c)
	if err != nil || ended {
		s.close()
		return answer, err
	}
	sc.kept.keep(s, req.Newer, time.Now())
	return answer, nil
}

// scanOn reads a page from an existing snapshot.
func (sc *Scanner) scanOn(ctx context.Context, req Query, c cursor) (answer api.ScanAnswer, err error) {
	if c.node == sc.core.ID {
		s, done := sc.kept.use(c.scan, c.position(), time.Now())
		if s == nil || s.view.Partition() != c.partition {
			if s != nil {
				done(false)
			}
			return answer, api.ErrSnapshotGone
		}
		answer, ended, err := sc.pageOf(ctx, s, req, c)
		done(ended && err == nil)
		if errors.Is(err, engine.ErrNotServing) {
			err = api.ErrSnapshotGone
		}
		return answer, err
	}
	retries := sc.core.Engine.Retries(ctx)
	for retries.Next() {
		n := sc.core.Cluster.Map().Node(c.node)
		switch {
		case n == nil || !n.Alive:
			return answer, api.ErrSnapshotGone
		case req.NoForward:
			return answer, notPrimary(n)
		}
		if answer, err = sc.forward(ctx, n.IP, req, c); !retries.Again(err) {
			return answer, err
		}
	}
	return answer, api.Errorf(api.CodeUnavailable, "the node %s, which has the snapshot, does not answer: %v", c.node, retries.Err())
}

// pageOf reads a page and sets the cursor of the next one. ended is true if it
// was the last page of this snapshot.
func (sc *Scanner) pageOf(ctx context.Context, s *scan, req Query, c cursor) (answer api.ScanAnswer, ended bool, err error) {
	if !bytes.Equal(s.prefix, c.prefix) || s.database != c.scope() {
		return answer, false, api.Errorf(api.CodeBadRequest, "cursor: its snapshot belongs to another prefix or database")
	}
	items, next, err := s.page(ctx, c.position(), req.Limit, req.KeysOnly)
	if err != nil {
		return answer, false, err
	}
	answer = api.ScanAnswer{Items: items, Partition: int(c.partition), Snapshot: strconv.FormatUint(s.id, 36)}
	switch {
	case next != nil:
		c.node, c.scan = sc.core.ID, s.id
		c.database, c.from, _ = command.SplitKey(next)
		answer.Cursor = c.encode()
	case !c.only && int(c.partition)+1 < len(sc.core.Cluster.Map().Partitions):
		c = c.start(c.partition + 1)
		answer.Cursor = c.encode()
	}
	return answer, next == nil, nil
}

func notPrimary(n *clusterkit.Node) error {
	return api.ErrNotPrimary.With("primary", n.ID).With("address", n.IP)
}
