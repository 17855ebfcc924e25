package scan

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// A sorted page is merged twice. Each primary merges its partitions into a run, and the node that
// has the request merges the runs of all primaries. Nothing stays open between requests.

const (
	// MaxSortedItems is the greatest [Query.Limit] of a sorted scan. Clients get smaller pages.
	MaxSortedItems = 16 << 10
	// pageTime is how long a node asks for further runs before it returns a short page. It takes
	// at most a third of the client's time.
	pageTime = 10 * time.Second
)

// sorted returns one page of a sorted scan.
func (sc *Scanner) sorted(ctx context.Context, req Query) (api.ScanAnswer, error) {
	s, err := req.span()
	if err != nil {
		return api.ScanAnswer{}, err
	}
	only, err := sc.core.Router.PartitionOfPrefix(s.prefix())
	if err != nil {
		return api.ScanAnswer{}, err
	}
	if n := len(sc.core.Cluster.Map().Partitions); s.partition >= n {
		return api.ScanAnswer{}, errPartition(s.partition, n)
	} else if s.partition >= 0 {
		only = s.partition
	}
	if s.empty() {
		return api.ScanAnswer{Partition: -1}, nil
	}
	retries := sc.core.Engine.Retries(ctx)
	for retries.Next() {
		answer, err := sc.sortedOnce(ctx, only, runQuery{span: s, room: room{req.Limit, api.MaxScanBytes, true}, keysOnly: req.KeysOnly})
		if !retries.Again(err) {
			return answer, err
		}
	}
	return api.ScanAnswer{}, api.Errorf(api.CodeUnavailable, "%v", retries.Err())
}

// room is what still fits into a page or a run.
type room struct {
	items, bytes int
	// empty is set if the next item fits whatever its size.
	empty bool
}

// take reports whether an item of some size fits, and subtracts it if so.
func (r *room) take(size int) bool {
	if r.items == 0 || size > r.bytes && !r.empty {
		return false
	}
	*r = room{r.items - 1, max(0, r.bytes-size), false}
	return true
}

// share returns the room for the first run of a node that has some of all partitions. The
// margin usually saves a second request.
func (r room) share(some, all int) room {
	part := func(n int) int { return min(n, n*some/all*5/4+8) }
	return room{part(r.items), part(r.bytes), r.empty && some == all}
}

// primary is a node with some of the partitions, and the unused rest of its last run.
type primary struct {
	node       *clusterkit.Node
	partitions []int
	// asked is the number of items that the last run could have.
	asked int
	run
}

func (p *primary) head() []byte {
	if len(p.Items) > 0 {
		return p.Items[0].Key
	}
	return p.Next
}

// primaries returns the primaries of all partitions, or of the only one, and the number of these
// partitions.
func primaries(m *clusterkit.Map, only int) (list []*primary, partitions int, err error) {
	byID := map[string]*primary{}
	for i := range m.Partitions {
		if only >= 0 && i != only {
			continue
		}
		id := m.Partitions[i].Primary
		p := byID[id]
		if p == nil {
			p = &primary{node: m.Node(id)}
			byID[id], list = p, append(list, p)
		}
		switch {
		case p.node == nil:
			return nil, 0, &peer.NotExecuted{Cause: fmt.Errorf("partition-%d has no primary", i)}
		case p.node.Protocol < protocol.Ranges:
			return nil, 0, api.Errorf(api.CodeConflict, "the node %s runs a release that cannot sort, count or delete ranges of keys: upgrade all nodes first", id)
		}
		p.partitions, partitions = append(p.partitions, i), partitions+1
	}
	return list, partitions, nil
}

// sortedOnce reads a page from the present primaries.
func (sc *Scanner) sortedOnce(ctx context.Context, only int, q runQuery) (api.ScanAnswer, error) {
	until := time.Now().Add(pageTime)
	if deadline, ok := ctx.Deadline(); ok {
		until = time.Now().Add(min(pageTime, time.Until(deadline)/3))
	}
	nodes, partitions, err := primaries(sc.core.Cluster.Map(), only)
	if err != nil {
		return api.ScanAnswer{}, err
	}
	read := func(ctx context.Context, p *primary, s span, r room) (err error) {
		p.asked = r.items
		p.run, err = sc.readRun(ctx, p.node, runQuery{s, p.partitions, r, q.keysOnly})
		for i := range p.Items {
			if !q.keysOnly && p.Items[i].Value == nil {
				p.Items[i].Value = []byte{} // nil means that values were left out
			}
		}
		return err
	}
	first, firstCtx := errgroup.WithContext(ctx)
	for _, p := range nodes {
		first.Go(func() error { return read(firstCtx, p, q.span, q.room.share(len(p.partitions), partitions)) })
	}
	if err := first.Wait(); err != nil {
		return api.ScanAnswer{}, err
	}
	return mergeRuns(q, nodes, func() bool { return time.Now().After(until) }, func(p *primary, s span, r room) error { return read(ctx, p, s, r) })
}

// mergeRuns fills a page from the runs of the nodes. When a node may have the next key and its
// run is used up, mergeRuns reads another one, unless it is late.
func mergeRuns(q runQuery, nodes []*primary, late func() bool, read func(*primary, span, room) error) (api.ScanAnswer, error) {
	page := api.ScanAnswer{Partition: -1}
	m, left, advanced := newMerge(q.span, nodes), q.room, false
	for ; m.more(); m.moved() {
		p := m.top()
		if len(p.Items) > 0 {
			if !left.take(len(p.Items[0].Key) + len(p.Items[0].Value)) {
				break
			}
			page.Items, p.Items, advanced = append(page.Items, p.Items[0]), p.Items[1:], true
			continue
		}
		if left.items == 0 || left.bytes == 0 || advanced && late() {
			break
		}
		at := p.Next
		if err := read(p, q.span.from(at), room{min(left.items, 2*p.asked), left.bytes, left.empty}); err != nil {
			return api.ScanAnswer{}, err
		}
		if advanced = true; len(p.Items) == 0 && bytes.Equal(p.Next, at) {
			break // its next item does not fit
		}
	}
	switch {
	case !m.more():
	case len(page.Items) > 0:
		// The next page also has the keys that are written meanwhile between this key and the next.
		page.Cursor = q.span.after(page.Items[len(page.Items)-1].Key).encode()
	default:
		page.Cursor = q.span.from(m.top().head()).encode()
	}
	return page, nil
}
