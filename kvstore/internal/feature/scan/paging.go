package scan

import (
	"bytes"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
)

// This file finds the node for each page of a scan that is not sorted. The first page of a partition
// is read on this node or on its primary, and the later ones on the node that has kept the snapshot.

// unsorted returns the next page that has items, or the last one. It may return an empty page
// before that if the time is up, or if the query must not be forwarded.
func (sc *Scanner) unsorted(ctx context.Context, query Query) (api.ScanAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, engine.RouteTimeout)
	defer cancel()
	c, err := sc.cursorOf(query)
	if err != nil {
		return api.ScanAnswer{}, err
	}
	for {
		answer, err := sc.pageAt(ctx, query, c)
		if err != nil {
			return api.ScanAnswer{}, err
		}
		if answer.Cursor == "" || query.NoForward || ctx.Err() != nil {
			return answer, nil
		}
		if len(answer.Items) > 0 {
			return sc.fill(ctx, query, answer), nil
		}
		c, err = decodeCursor(answer.Cursor) // in the next partition, or after expired values
		if err != nil {
			return api.ScanAnswer{}, err
		}
	}
}

// cursorOf returns the cursor at which a query starts or continues. Its partition exists.
func (sc *Scanner) cursorOf(query Query) (cursor, error) {
	tagged, err := sc.core.Router.PartitionOfPrefix(query.Prefix)
	if err != nil {
		return cursor{}, err
	}
	c, err := query.cursor()
	if err != nil {
		return cursor{}, err
	}
	if len(c.prefix) > api.MaxKeyBytes {
		return cursor{}, errTooLong(kvwire.QueryPrefix, c.prefix)
	}
	partitions := len(sc.core.Cluster.Map().Partitions)
	if int(c.partition) >= partitions {
		return cursor{}, errPartition(int(c.partition), partitions)
	}
	if query.Cursor == "" && query.Partition < 0 && tagged >= 0 {
		c.only = true
		c.partition = uint32(tagged)
	}
	return c, nil
}

// pageAt reads one page from the cursor's partition.
func (sc *Scanner) pageAt(ctx context.Context, query Query, c cursor) (api.ScanAnswer, error) {
	if c.scan != 0 {
		answer, err := sc.laterPage(ctx, query, c)
		if !errors.Is(err, api.ErrSnapshotGone) || !query.Newer {
			return answer, err
		}
		c.scan = 0
		c.node = ""
	}
	return sc.firstPage(ctx, query, c)
}

// firstPage reads a page from a new snapshot: on this node's replica if it can, or else on the primary.
func (sc *Scanner) firstPage(ctx context.Context, query Query, c cursor) (answer api.ScanAnswer, err error) {
	answer, err = sc.cleanFirstPage(ctx, query, c)
	if !errors.Is(err, errNeedsPrimary) {
		return answer, err
	}
	route := sc.core.Engine.Route(ctx, int(c.partition))
	for route.Next() {
		switch {
		case route.Replica != nil:
			answer, err = sc.settledFirstPage(ctx, replica.Of(route.Replica), query, c)
		case query.NoForward:
			err = notPrimary(route.Primary)
		default:
			answer, err = sc.forward(ctx, route.Primary, query, c)
		}
		if !route.Again(err) {
			return answer, err
		}
	}
	return api.ScanAnswer{}, api.Errorf(api.CodeUnavailable, "%v", route.Err())
}

// cleanFirstPage reads a page through a clean view, which needs no primary. A backup reads from the
// primary, which decides about corrupt values.
func (sc *Scanner) cleanFirstPage(ctx context.Context, query Query, c cursor) (api.ScanAnswer, error) {
	r := sc.core.Replicas.Replica(int(c.partition))
	if r == nil || c.pieces || query.NoForward && r.Serving() == 0 {
		return api.ScanAnswer{}, errNeedsPrimary
	}
	view, err := r.CleanView(c.prefix)
	if err != nil {
		return api.ScanAnswer{}, errNeedsPrimary
	}
	// The view cannot delete expired values, so a later page with one would end the snapshot. The check
	// encloses the snapshot, because a commit can add or remove such a value.
	mayEnd := view.MayHaveExpired()
	answer, s, err := sc.localFirstPage(ctx, view, query, c)
	if s != nil && !query.Newer && (mayEnd || view.MayHaveExpired()) {
		s.close()
		return api.ScanAnswer{}, errNeedsPrimary
	}
	if err != nil && !errors.Is(err, errNeedsTurn) {
		return api.ScanAnswer{}, errNeedsPrimary
	}
	sc.kept.keep(s, query.Newer, time.Now())
	return answer, err
}

func (sc *Scanner) settledFirstPage(ctx context.Context, primary *replica.Replica, query Query, c cursor) (api.ScanAnswer, error) {
	view, err := primary.Settle(ctx, c.prefix)
	if err != nil {
		return api.ScanAnswer{}, err
	}
	answer, s, err := sc.localFirstPage(ctx, view, query, c)
	sc.kept.keep(s, query.Newer, time.Now())
	return answer, err
}

// localFirstPage takes a snapshot, and reads a page. It returns the scan if the snapshot has more.
func (sc *Scanner) localFirstPage(ctx context.Context, view replica.View, query Query, c cursor) (api.ScanAnswer, *scan, error) {
	s, err := begin(ctx, view, c)
	if err != nil {
		return api.ScanAnswer{}, nil, err
	}
	s.whole = len(c.from) == 0 && c.database == 0 && !query.KeysOnly
	s.lastCopy = sc.isLastCopy(c.partition)
	answer, ended, err := sc.pageOf(ctx, s, query, c)
	if err != nil || ended {
		s.close()
		return answer, nil, err
	}
	return answer, s, nil
}

// laterPage reads a page from the cursor's snapshot, on the node that has kept it.
func (sc *Scanner) laterPage(ctx context.Context, query Query, c cursor) (api.ScanAnswer, error) {
	if c.node == sc.core.ID {
		return sc.localLaterPage(ctx, query, c)
	}
	retries := sc.core.Engine.Retries(ctx)
	for retries.Next() {
		holder := sc.core.Cluster.Map().Node(c.node)
		if holder == nil || !holder.Alive {
			return api.ScanAnswer{}, api.ErrSnapshotGone
		}
		if query.NoForward {
			return api.ScanAnswer{}, notPrimary(holder)
		}
		answer, err := sc.forward(ctx, holder, query, c)
		if !retries.Again(err) {
			return answer, err
		}
	}
	return api.ScanAnswer{}, api.Errorf(api.CodeUnavailable, "the node %s, which has the snapshot, does not answer: %v", c.node, retries.Err())
}

// localLaterPage reads a page from a snapshot that this node has kept.
func (sc *Scanner) localLaterPage(ctx context.Context, query Query, c cursor) (api.ScanAnswer, error) {
	s, done := sc.kept.use(c.scan, c.position(), time.Now())
	if s == nil {
		return api.ScanAnswer{}, api.ErrSnapshotGone
	}
	if s.view.Partition() != c.partition {
		done(false)
		return api.ScanAnswer{}, api.ErrSnapshotGone
	}
	answer, ended, err := sc.pageOf(ctx, s, query, c)
	done(ended && err == nil)
	if errors.Is(err, engine.ErrNotServing) {
		return api.ScanAnswer{}, api.ErrSnapshotGone
	}
	return answer, err
}

// pageOf reads a page and sets the cursor of the next one. ended is true if it
// was the last page of this snapshot.
func (sc *Scanner) pageOf(ctx context.Context, s *scan, query Query, c cursor) (answer api.ScanAnswer, ended bool, err error) {
	if !bytes.Equal(s.prefix, c.prefix) || s.database != c.scope() || s.pieces != c.pieces {
		return answer, false, api.Errorf(api.CodeBadRequest, "the snapshot of the cursor belongs to another prefix or database")
	}
	items, next, err := s.page(ctx, c.position(), query.Limit, query.KeysOnly)
	if err != nil {
		return answer, false, err
	}
	if err := admitPage(ctx, items); err != nil {
		return answer, false, err
	}
	answer = api.ScanAnswer{Items: items, Partition: int(c.partition), Snapshot: strconv.FormatUint(s.id, 36)}
	switch {
	case next != nil:
		c.node = sc.core.ID
		c.scan = s.id
		c.moveTo(next)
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
