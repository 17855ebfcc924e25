package scan

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// A sorted page is merged twice. Each node merges its partitions into a run, and the node that
// has the request merges the runs of all nodes. Nothing stays open between requests.

const (
	// MaxSortedItems is the greatest [Query.Limit] of a sorted scan. Clients get smaller pages.
	MaxSortedItems = 16 << 10
	// pageTime is how long a node asks for further runs before it returns a short page. It takes
	// at most a third of the client's time.
	pageTime = 10 * time.Second
)

// sorted returns one page of a sorted scan.
func (sc *Scanner) sorted(ctx context.Context, query Query) (api.ScanAnswer, error) {
	s, err := query.span()
	if err != nil {
		return api.ScanAnswer{}, err
	}
	only, err := sc.core.Router.PartitionOfPrefix(s.prefix())
	if err != nil {
		return api.ScanAnswer{}, err
	}
	partitions := len(sc.core.Cluster.Map().Partitions)
	if s.partition >= partitions {
		return api.ScanAnswer{}, errPartition(s.partition, partitions)
	}
	if s.partition >= 0 {
		only = s.partition
	}
	if s.empty() {
		return api.ScanAnswer{Partition: -1}, nil
	}

	// Only a request with a turn may read an item that exceeds the size of a page.
	anySize := rest.TicketOf(ctx).HasTurn()
	page := runQuery{
		span:     s,
		room:     room{items: query.Limit, bytes: kvwire.MaxScanBytes, empty: anySize},
		keysOnly: query.KeysOnly,
	}
	retries := sc.core.Engine.Retries(ctx)
	for retries.Next() {
		answer, err := sc.sortedOnce(ctx, only, page, withFollowers)
		if errors.Is(err, errNeedsPrimary) {
			answer, err = sc.sortedOnce(ctx, only, page, primariesOnly)
		}
		if err == nil {
			return answer, admitPage(ctx, answer.Items)
		}
		if !retries.Again(err) {
			return answer, err
		}
	}
	return api.ScanAnswer{}, api.Errorf(api.CodeUnavailable, "%v", retries.Err())
}

// server is a node with some of the partitions, and the unused rest of its last run.
type server struct {
	node       *clusterkit.Node
	partitions []int
	// asked is the number of items that the last run could have.
	asked int
	run
}

func (p *server) nextKey() []byte {
	if len(p.Items) > 0 {
		return p.Items[0].Key
	}
	return p.Next
}

// These say whether a page may use the replicas on this node that are followers.
const (
	withFollowers = true
	primariesOnly = false
)

// servers returns the nodes that read some partitions for a page.
func (sc *Scanner) servers(m *clusterkit.Map, partitions []int, useFollowers bool) (list []*server, err error) {
	local := &server{node: m.Node(sc.core.ID)}
	var remote []int
	for _, partition := range partitions {
		r := sc.core.Replicas.Replica(partition)
		if useFollowers && local.node != nil && r != nil && r.MayBeCurrent() {
			local.partitions = append(local.partitions, partition)
		} else {
			remote = append(remote, partition)
		}
	}
	if len(local.partitions) > 0 {
		list = append(list, local)
	}
	shares, unled := peer.ByPrimary(m, remote, func(partition int) int { return partition })
	if len(unled) > 0 {
		return nil, &peer.NotExecuted{Cause: fmt.Errorf("partition-%d has no primary", unled[0])}
	}
	for _, share := range shares {
		list = append(list, &server{node: share.Primary, partitions: share.Items})
	}
	return list, nil
}

// sortedOnce reads a page from the present replicas. only is the only partition to read, or -1.
func (sc *Scanner) sortedOnce(ctx context.Context, only int, q runQuery, useFollowers bool) (api.ScanAnswer, error) {
	until := time.Now().Add(pageTime)
	if deadline, ok := ctx.Deadline(); ok {
		until = time.Now().Add(min(pageTime, time.Until(deadline)/3))
	}
	m := sc.core.Cluster.Map()
	var partitions []int
	for partition := range m.Partitions {
		if only < 0 || partition == only {
			partitions = append(partitions, partition)
		}
	}
	nodes, err := sc.servers(m, partitions, useFollowers)
	if err != nil {
		return api.ScanAnswer{}, err
	}

	if err := sc.firstRuns(ctx, nodes, q, len(partitions)); err != nil {
		return api.ScanAnswer{}, err
	}

	late := func() bool { return time.Now().After(until) }
	refill := func(p *server, s span, r room) error { return sc.refill(ctx, p, s, r, q.keysOnly) }
	return mergeRuns(q, nodes, late, refill)
}

// firstRuns reads a run from each node. The first error ends the other calls, because the page needs all runs.
func (sc *Scanner) firstRuns(ctx context.Context, nodes []*server, q runQuery, partitions int) error {
	if len(nodes) == 1 {
		return sc.refill(ctx, nodes[0], q.span, q.room, q.keysOnly)
	}
	calls, ctx := errgroup.WithContext(ctx)
	for _, p := range nodes {
		share := q.room.share(len(p.partitions), partitions)
		calls.Go(func() error { return sc.refill(ctx, p, q.span, share, q.keysOnly) })
	}
	return calls.Wait()
}

// refill replaces the run of a node with its first keys in a span.
func (sc *Scanner) refill(ctx context.Context, p *server, s span, r room, keysOnly bool) (err error) {
	p.asked = r.items
	p.run, err = sc.readRun(ctx, p.node, runQuery{span: s, partitions: p.partitions, room: r, keysOnly: keysOnly})
	if err != nil || keysOnly {
		return err
	}
	for i := range p.Items {
		if p.Items[i].Value == nil && p.Items[i].Type == "" {
			p.Items[i].Value = []byte{} // nil means that values were left out
		}
	}
	return nil
}

// mergeRuns fills a page from the runs of the nodes. When a node may have the next key and its
// run is used up, mergeRuns reads another one, unless it is late.
func mergeRuns(q runQuery, nodes []*server, late func() bool, refill func(*server, span, room) error) (api.ScanAnswer, error) {
	page := api.ScanAnswer{Partition: -1}
	if len(nodes) == 1 {
		page.Items = nodes[0].Items[:0] // each item of the first run stays in its place
	}
	runs := newMerge(q.span, nodes)
	left := q.room
	advanced := false // even a late page must bring the cursor forward
	for runs.more() {
		p := runs.top()
		if len(p.Items) > 0 {
			item := p.Items[0]
			fits := left.take(len(item.Key) + len(item.Value))
			if !fits {
				break
			}
			page.Items = appendItem(page.Items, item, q.room.items)
			p.Items = p.Items[1:]
		} else {
			if left.items == 0 || left.bytes == 0 || advanced && late() {
				break
			}
			at := p.Next
			asked := left
			asked.items = min(left.items, 2*p.asked)
			if err := refill(p, q.span.from(at), asked); err != nil {
				return api.ScanAnswer{}, err
			}
			if len(p.Items) == 0 && bytes.Equal(p.Next, at) {
				if len(page.Items) == 0 && !left.empty {
					return api.ScanAnswer{}, errNeedsTurn
				}
				break // its next item does not fit
			}
		}
		advanced = true
		runs.moved()
	}

	if !runs.more() {
		return page, nil
	}
	if len(page.Items) == 0 {
		page.Cursor = q.span.from(runs.top().nextKey()).encode()
		return page, nil
	}
	// The next page also has the keys that are written meanwhile between the last key and the next.
	last := page.Items[len(page.Items)-1]
	page.Cursor = q.span.after(last.Key).encode()
	return page, nil
}
