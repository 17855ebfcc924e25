package node

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// ScanRequest asks for one page of a scan.
type ScanRequest struct {
	// Prefix selects the keys. Partition is the only partition to scan. If it
	// is -1, all partitions that may have such keys are scanned one after
	// another.
	Prefix    []byte
	Partition int
	// Cursor continues after an earlier page. It determines the prefix and the
	// partition.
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
}

// KeyPrefix returns the prefix of all keys that the scan can return.
func (req ScanRequest) KeyPrefix() ([]byte, error) {
	if req.Cursor == "" {
		return req.Prefix, nil
	}
	c, err := decodeCursor(req.Cursor)
	if err != nil {
		return nil, errBadCursor(err)
	}
	return c.prefix, nil
}

func errBadCursor(err error) error { return api.Errorf(api.CodeBadRequest, "cursor: %v", err) }

// Scan returns one page of the keys with a prefix. All pages of one snapshot
// show the partition at one instant, which lies between the request for the
// first page and its answer. Expired values are absent.
//
// The snapshot stays on the node that took it. It ends when no new page was read
// for scanIdle or costlyIdle, when it is older than scanAge and the disk is nearly full, or when
// the node stops. The error is then [api.ErrSnapshotGone], unless Newer is set.
func (rt *Router) Scan(ctx context.Context, req ScanRequest) (answer api.ScanAnswer, err error) {
	defer func(start time.Time) { rt.node.observe("scan", req.Partition, start, err) }(time.Now())
	if req.Limit == 0 {
		req.Limit = api.DefaultScanItems
	}
	if req.Limit < 1 || req.Limit > api.MaxScanItems {
		return answer, api.Errorf(api.CodeBadRequest, "limit: %d is out of range, use 1 to %d", req.Limit, api.MaxScanItems)
	}
	ctx, cancel := context.WithTimeout(ctx, engine.RouteTimeout)
	defer cancel()
	c, err := rt.beginScan(req)
	for err == nil {
		if answer, err = rt.scanOnce(ctx, req, c); err != nil {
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
func (rt *Router) beginScan(req ScanRequest) (cursor, error) {
	m := rt.node.cluster.Map()
	if m == nil {
		_, err := rt.partition(nil)
		return cursor{}, err
	}
	c := cursor{only: req.Partition >= 0, partition: uint32(max(0, req.Partition)), prefix: req.Prefix, from: req.Prefix}
	if req.Cursor != "" {
		var err error
		if c, err = decodeCursor(req.Cursor); err != nil {
			return c, errBadCursor(err)
		}
		if len(req.Prefix) > 0 && !bytes.Equal(req.Prefix, c.prefix) || req.Partition >= 0 && (!c.only || req.Partition != int(c.partition)) {
			return c, api.Errorf(api.CodeBadRequest, "cursor: it belongs to a scan with another prefix or partition")
		}
	}
	switch {
	case len(c.prefix) > api.MaxKeyBytes:
		return c, api.Errorf(api.CodeTooLarge, "prefix: %d bytes, at most %d are allowed", len(c.prefix), api.MaxKeyBytes)
	case int(c.partition) >= len(m.Partitions):
		return c, api.Errorf(api.CodeBadRequest, "partition: %d is out of range, there are %d partitions", c.partition, len(m.Partitions))
	case req.Cursor == "" && req.Partition < 0 && m.Config.Hash == clusterkit.HashCRC16Slots && hasTag(req.Prefix):
		part, err := rt.partition(req.Prefix)
		c.only, c.partition = true, uint32(part)
		return c, err
	}
	return c, nil
}

// hasTag reports whether all keys with the prefix share one {tag}.
func hasTag(prefix []byte) bool {
	_, tag, _ := strings.Cut(string(prefix), "{")
	return strings.IndexByte(tag, '}') > 0
}

// scanOnce reads one page from the cursor's partition.
func (rt *Router) scanOnce(ctx context.Context, req ScanRequest, c cursor) (answer api.ScanAnswer, err error) {
	if c.scan != 0 {
		answer, err = rt.scanOn(ctx, req, c)
		if !errors.Is(err, api.ErrSnapshotGone) || !req.Newer {
			return answer, err
		}
		c.scan, c.node = 0, ""
	}
	route := rt.node.Route(ctx, int(c.partition))
	for route.Next() {
		switch {
		case route.Replica != nil:
			answer, err = rt.scanHere(ctx, own(route.Replica), req, c)
		case req.NoForward:
			err = notPrimary(route.Primary)
		default:
			answer, err = rt.forward.scan(ctx, route.Primary.IP, req, c)
		}
		if !route.Again(err) {
			return answer, err
		}
	}
	return answer, unavailable(route.Err())
}

// scanHere takes a snapshot and reads its first page.
func (rt *Router) scanHere(ctx context.Context, r *replica, req ScanRequest, c cursor) (api.ScanAnswer, error) {
	s, err := r.scan(ctx, 1+rand.Uint64N(1<<63), c.prefix)
	if err != nil {
		return api.ScanAnswer{}, err
	}
	s.whole = len(c.from) == 0 && !req.KeysOnly
	answer, ended, err := rt.pageOf(ctx, s, req, c)
	if err == nil {
		err = r.confirmPrimary(ctx, s.epoch)
	}
	if err != nil || ended {
		s.close()
		return answer, err
	}
	rt.node.scans.keep(s, req.Newer, time.Now())
	return answer, nil
}

// scanOn reads a page from an existing snapshot.
func (rt *Router) scanOn(ctx context.Context, req ScanRequest, c cursor) (answer api.ScanAnswer, err error) {
	self := rt.node.id
	if c.node == self {
		s, done := rt.node.scans.use(c.scan, c.from, time.Now())
		if s == nil || s.replica.ID() != c.partition {
			if s != nil {
				done(false)
			}
			return answer, api.ErrSnapshotGone
		}
		answer, ended, err := rt.pageOf(ctx, s, req, c)
		done(ended && err == nil)
		if errors.Is(err, engine.ErrNotServing) {
			err = api.ErrSnapshotGone
		}
		return answer, err
	}
	retries := rt.node.Retries(ctx)
	for retries.Next() {
		n := rt.node.cluster.Map().Node(c.node)
		switch {
		case n == nil || !n.Alive:
			return answer, api.ErrSnapshotGone
		case req.NoForward:
			return answer, notPrimary(n)
		}
		if answer, err = rt.forward.scan(ctx, n.IP, req, c); !retries.Again(err) {
			return answer, err
		}
	}
	return answer, api.Errorf(api.CodeUnavailable, "the node %s, which has the snapshot, does not answer: %v", c.node, retries.Err())
}

// pageOf reads a page and sets the cursor of the next one. ended is true if it
// was the last page of this snapshot.
func (rt *Router) pageOf(ctx context.Context, s *scan, req ScanRequest, c cursor) (answer api.ScanAnswer, ended bool, err error) {
	if !s.has(c.prefix) {
		return answer, false, api.Errorf(api.CodeBadRequest, "cursor: its snapshot belongs to another prefix")
	}
	items, next, err := s.page(ctx, c.from, req.Limit, req.KeysOnly)
	if err != nil {
		return answer, false, err
	}
	answer = api.ScanAnswer{Items: items, Partition: int(c.partition), Snapshot: s.name()}
	switch {
	case next != nil:
		c.node, c.scan, c.from = rt.node.id, s.id, next
		answer.Cursor = c.encode()
	case !c.only && int(c.partition)+1 < len(rt.node.cluster.Map().Partitions):
		c = cursor{partition: c.partition + 1, prefix: c.prefix, from: c.prefix}
		answer.Cursor = c.encode()
	}
	return answer, next == nil, nil
}
