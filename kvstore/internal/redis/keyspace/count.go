package keyspace

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// These stand in for the count of a partition.
const (
	// uncountable says that the storage cannot give it, because it may have lost keys.
	uncountable = -1
	// behindLarge says that a large request has locked keys.
	behindLarge = -2
)

// cleanTime limits the wait of this node's replicas for a busy storage. The primaries count what is left.
const cleanTime = 100 * time.Millisecond

// Count returns the number of keys. It includes every write that was acknowledged before the
// call. In large partitions, expired keys count until their primary deletes them.
//
// The replicas know their counts. Count reads keys only for a view with prefixes, and where
// a primary cannot count.
func (k *Keyspace) Count(ctx context.Context, v View) (int64, error) {
	if len(v.Prefixes) > 0 {
		return k.count(ctx, v)
	}
	shared := &k.counts[v.Database]
	if v.Local {
		shared = &k.localCounts[v.Database]
	}
	return shared.Get(ctx, func() (int64, error) { return k.count(ctx, v) })
}

func (k *Keyspace) count(ctx context.Context, v View) (total int64, err error) {
	w, err := k.walk(v, everything)
	if err != nil {
		return 0, err
	}
	var parts []int
	for part := range w.partitions {
		if w.selects(part) {
			parts = append(parts, part)
		}
	}
	seesAllKeys := len(w.prefixes) > 0 && w.prefixes[0].text == ""
	if seesAllKeys {
		total, parts = k.countClean(ctx, v, parts)
	}
	if seesAllKeys && len(parts) > 0 {
		var rest int64
		rest, parts, err = k.askPrimaries(ctx, v, parts)
		if err != nil {
			return 0, err
		}
		total += rest
	}
	for _, part := range parts {
		w.only(part)
		for w.more() {
			if _, err := w.page(ctx, api.MaxScanItems); err != nil {
				return 0, err
			}
		}
	}
	return total + int64(w.keys), nil
}

// countClean returns the sum of the counts that this node's replicas give by themselves, and the other partitions.
func (k *Keyspace) countClean(ctx context.Context, v View, parts []int) (total int64, rest []int) {
	ctx, cancel := context.WithTimeout(ctx, cleanTime)
	defer cancel()
	for _, part := range parts {
		keys, err := cleanCount(ctx, k.core.Replicas.Replica(part), v.Database)
		if err != nil {
			rest = append(rest, part)
			continue
		}
		total += keys
	}
	return total, rest
}

func cleanCount(ctx context.Context, r *replica.Replica, database int) (int64, error) {
	view, err := r.CleanView(nil)
	if err != nil {
		return 0, err
	}
	return view.Count(ctx, command.SpaceOf(database))
}

func settledCount(ctx context.Context, primary *replica.Replica, database int) (int64, error) {
	view, err := primary.Settle(ctx, nil)
	if err != nil {
		return 0, err
	}
	return view.Count(ctx, command.SpaceOf(database))
}

// askPrimaries returns the sum of the counts of some partitions, and the partitions that must
// be scanned instead. It retries during a failover, and after a timeout, because a primary
// keeps the lookups that it has done. It also outlasts a large request that has locked keys.
func (k *Keyspace) askPrimaries(ctx context.Context, v View, parts []int) (total int64, uncounted []int, err error) {
	wait := feature.NewLargeWait(txn.LargeTimeout)
	retries := k.core.Engine.Retries(ctx)
	for retries.Next() {
		isBehindLarge := false
		shares, unanswered := peer.ByPrimary(k.core.Cluster.Map(), parts, func(part int) int { return part })
		results := peer.AskPrimaries(ctx, shares, func(ctx context.Context, share peer.Share[int]) (map[int]int64, error) {
			return k.countsOf(ctx, share.Primary, v)
		})
		for i, result := range results {
			for _, part := range shares[i].Items {
				keys, answered := result.Answer[part]
				switch {
				case keys == behindLarge:
					isBehindLarge = true
					unanswered = append(unanswered, part)
				case keys == uncountable:
					uncounted = append(uncounted, part)
				case answered:
					total += keys
				default:
					unanswered = append(unanswered, part)
				}
			}
		}
		if len(unanswered) == 0 {
			return total, uncounted, nil
		}
		parts = unanswered
		if isBehindLarge && !wait.Ended() {
			retries = k.core.Engine.Retries(ctx)
		}
		retries.Again(fmt.Errorf("no primary has counted partition-%d in time: retry", parts[0]))
	}
	return 0, nil, api.Errorf(api.CodeUnavailable, "%v", retries.Err())
}

// countsOf returns the result of [Keyspace.CountKeys] on a node, which may be this one.
func (k *Keyspace) countsOf(ctx context.Context, n *clusterkit.Node, v View) (map[int]int64, error) {
	ctx, cancel := v.limit(ctx)
	defer cancel()
	if n.ID == k.core.ID {
		return k.CountKeys(ctx, v.Database), nil
	}
	defer trace.From(ctx).SinceOn(trace.Forward, n.ID, time.Now())
	return countsEndpoint.Call(ctx, k.core.Engine.Peers(), n.IP, v.Database)
}

// CountKeys returns the number of keys of a database in each partition that this node serves as the
// primary. A count includes every write that was acknowledged before the call. It may also be
// [uncountable] or [behindLarge]. Partitions that were not counted in time are absent.
func (k *Keyspace) CountKeys(ctx context.Context, database int) map[int]int64 {
	counts := map[int]int64{}
	var mu sync.Mutex
	var counting sync.WaitGroup // so that the partitions wait for commits and for the storage together
	for r := range k.core.Replicas.All() {
		if r.Serving() == 0 {
			continue
		}
		counting.Go(func() {
			defer k.core.Router.Recover(func(error) {}) // the partition gets no count
			keys, err := cleanCount(ctx, r, database)
			if err != nil {
				keys, err = settledCount(ctx, r, database)
			}
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				counts[int(r.ID())] = keys
			case txn.IsBehindLarge(err):
				counts[int(r.ID())] = behindLarge
			case !errors.Is(err, engine.ErrNotServing) && ctx.Err() == nil:
				counts[int(r.ID())] = uncountable
			}
		})
	}
	counting.Wait()
	return counts
}
