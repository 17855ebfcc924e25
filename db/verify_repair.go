package db

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
)

// keysPerRepair limits the keys of one repair, because writes wait for it.
const keysPerRepair = 50

// repair compares keys again while no write is in flight, and copies the best item of each to the
// replicas that lack it. The primary may be the one that is wrong.
func (v *verification) repair(ctx context.Context, keys []string) error {
	if v.host.BetweenBatches == nil {
		return v.repairNow(ctx, keys, func(string) {})
	}
	var repairErr error
	err := v.host.BetweenBatches(ctx, v.partition.Index, func(markDirty func(key string)) {
		repairErr = v.repairNow(ctx, keys, markDirty)
	})
	return cmp.Or(err, repairErr)
}

func (v *verification) repairNow(ctx context.Context, keys []string, markDirty func(key string)) error {
	end, err := v.host.Sequencer.BeginRepair(ctx, v.partition.Index)
	if err != nil {
		return err
	}
	defer end()
	if err := v.checkMap(); err != nil {
		return err
	}
	for route, wanted := range plan(v.summarize(ctx, keys)) {
		if len(wanted.outvoted) > 0 {
			v.call(ctx, route.to, follower.Request{Op: follower.OpSummarize, Replacing: &follower.Replacing{Items: wanted.outvoted}})
		}
		for _, key := range wanted.keys {
			markDirty(key)
		}
		v.copyItems(ctx, route, wanted.keys)
	}
	return nil
}

// holding is what one replica has for a key.
type holding struct {
	replica *VerifiedReplica
	appdata.Summary
}

// summarize returns the holdings of each key.
func (v *verification) summarize(ctx context.Context, keys []string) [][]holding {
	holdings := make([][]holding, len(keys))
	for _, r := range v.working() {
		summaries := v.call(ctx, r, follower.Request{Op: follower.OpSummarize, Keys: keys}).Summaries
		for i, summary := range summaries {
			if err := v.checkVersion(summary); err != nil {
				r.damage = err
				continue
			}
			holdings[i] = append(holdings[i], holding{r, summary})
		}
	}
	return holdings
}

type transfer struct{ from, to *VerifiedReplica }

// need is what a replica gets from a transfer.
type need struct {
	keys []string
	// outvoted has the values that it saves first. A corrupt value has the majority once it was copied.
	outvoted []follower.Surplus
}

// plan counts the differences, and returns the keys that each replica needs from another one.
func plan(byKey [][]holding) map[transfer]need {
	transfers := map[transfer]need{}
	for _, holdings := range byKey {
		winner, decided := best(holdings)
		for _, h := range holdings {
			if h.Summary == winner.Summary || h.Deleted && winner.Deleted {
				continue
			}
			h.replica.differing++
			h.replica.example = cmp.Or(h.replica.example, h.Key)
			if !decided {
				h.replica.obstacle = fmt.Sprintf("the key %.100q has several values with one version, and none has a majority: write it again", h.Key)
				continue
			}
			t := transfer{from: winner.replica, to: h.replica}
			wanted := transfers[t]
			wanted.keys = append(wanted.keys, h.Key)
			if h.Version == winner.Version {
				wanted.outvoted = append(wanted.outvoted, follower.Surplus{Summary: h.Summary, Other: winner.Version, Outvoted: true})
			}
			transfers[t] = wanted
		}
	}
	return transfers
}

// best returns the holding with the highest version. If values with that version differ, the most
// frequent one wins. decided is false after a tie.
func best(holdings []holding) (winner holding, decided bool) {
	votes := map[appdata.Summary]int{}
	for _, h := range holdings {
		votes[h.Summary]++
	}
	for _, h := range holdings {
		order := cmp.Or(h.Version.Compare(winner.Version), cmp.Compare(votes[h.Summary], votes[winner.Summary]))
		switch {
		case order > 0:
			winner, decided = h, true
		case order == 0 && h.Summary != winner.Summary:
			decided = false
		}
	}
	return winner, decided
}

// copyItems copies the items of sorted keys with their versions, and reads them back.
func (v *verification) copyItems(ctx context.Context, t transfer, keys []string) {
	for len(keys) > 0 && t.to.failure() == nil {
		items := v.call(ctx, t.from, follower.Request{Op: follower.OpFetch, Keys: keys}).Items
		isDropped := func(item appdata.Item) bool { return !item.Exists() }
		if len(items) == 0 || slices.ContainsFunc(items, isDropped) {
			t.to.obstacle = t.from.Node + " has not returned the items: verify again"
			return
		}
		_, err := v.send(ctx, t.to.member, follower.Request{Op: follower.OpStore, Items: items})
		if appdata.IsError(err) {
			t.to.damage = err
			return
		}
		t.to.err = err
		for i, held := range v.call(ctx, t.to, follower.Request{Op: follower.OpSummarize, Keys: keys[:len(items)]}).Summaries {
			if held == items[i].Summary() || held.Deleted && items[i].Deleted {
				t.to.repaired++
			} else {
				t.to.obstacle = fmt.Sprintf("Storage.Store has ignored the key %.100q: let it replace an item with an equal version", held.Key)
			}
		}
		keys = keys[len(items):]
	}
}

// call sends a request to a replica. It records an error there, and then returns an empty response.
func (v *verification) call(ctx context.Context, r *VerifiedReplica, req follower.Request) (response follower.Response) {
	if r.err == nil {
		response, r.err = v.send(ctx, r.member, req)
	}
	return response
}

func (v *verification) send(ctx context.Context, member topology.Member, req follower.Request) (follower.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, follower.StallTime)
	defer cancel()
	req.Partition = v.partition.Index
	req.Member = member
	req.Sequence = v.host.Sequencer.Next(v.partition.Epoch)
	req.Verification = true
	return v.host.Call(ctx, req)
}
