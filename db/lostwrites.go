package db

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
)

// losers has the items that a repair replaces with an older one, another value or a tombstone, by
// the replica that has them.
type losers map[topology.Member][]follower.Surplus

// add compares the items of one key with the winner.
func (l losers) add(held map[topology.Member]appdata.Summary, winner appdata.Summary) {
	votes := countVotes(held)
	for member, item := range held {
		if follower.IsSurplus(item, winner) {
			l[member] = append(l[member], follower.Surplus{Summary: item, Other: winner.Version, Outvoted: votes[winner] > votes[item]})
		}
	}
}

func countVotes(held map[topology.Member]appdata.Summary) map[appdata.Summary]int {
	votes := map[appdata.Summary]int{}
	for _, item := range held {
		votes[item]++
	}
	return votes
}

// saveLosers returns nil once each replica has saved its losers. No replica may store the repair
// before that, because its new version would make them look outdated.
func (t *term) saveLosers(all losers) error {
	for member, items := range all {
		err := t.save(items, func(req follower.Request) error {
			responses, err := t.broadcast(req) // only a round evicts a replica that fails
			if _, hasSaved := responses[member]; err != nil || !hasSaved {
				return cmp.Or(err, fmt.Errorf("%s has not saved the items that a repair replaces", member.Node))
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// save sends the request that saves items, unless all of them are known to be deleted.
func (t *term) save(items []follower.Surplus, send func(follower.Request) error) error {
	replacing, err := t.host.WithoutDeleted(t.ctx, t.partition.Index, t.self(), items)
	if err != nil || len(replacing.Items) == 0 {
		return err
	}
	return send(follower.Request{Op: follower.OpSummarize, Replacing: &replacing})
}

// errAhead means that a quorum with a restored disk has forgotten epochs, and uses them again.
var errAhead = errors.New("this replica has higher versions than its primary, so it saves its items and starts over")

// prepareCopy saves the items that the copier would wrongly overwrite.
func (l *learner) prepareCopy(ctx context.Context, p *topology.Partition) error {
	reached := l.host.Reached(p)
	if l.skipsComparison || !reached.IsAssigned() {
		return nil
	}
	if err := l.insist(ctx, l.fetchHistory); err != nil {
		return err
	}
	if err := l.host.SaveRewritten(ctx, p, l.history); err != nil {
		return err
	}
	if reached.After(l.synced.Latest) {
		return errAhead
	}
	return nil
}

// startOver has a learner emptied, because no repair can overwrite its versions. The eviction ends
// its eligibility first.
func (l *learner) startOver(ctx context.Context) error {
	if err := l.host.SaveAndCondemn(ctx, l.host.Partition(l.partition)); err != nil {
		return err
	}
	return l.host.Evict(ctx, l.host.Partition(l.partition), l.member)
}
