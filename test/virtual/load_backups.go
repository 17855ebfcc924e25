package virtual

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// backup follows the accounts of the history from one cut to the next, with the routes of kvctl
// backup. No cut may divide a transfer.
type backup struct {
	story *story
	http  *httpClient
	// balances are the accounts at the cut.
	balances map[string][]byte
	cut      api.Cut
	// gone is set when a log no longer reaches back to the cut.
	gone bool
}

// startBackups must come before the first transfer.
func startBackups(c *campaign) {
	b := &backup{story: c.story, http: c.newHTTP(c.t, c.login), balances: map[string][]byte{}}
	if err := b.http.call(c.t.Context(), c.members[0], http.MethodGet, kvwire.PathCut, nil, &b.cut); err != nil {
		c.t.Fatalf("the first cut: %v", err)
	}
	c.repeat(func(ctx context.Context, rng *rand.Rand) {
		if rng.IntN(4) == 0 && !b.gone {
			_ = b.advance(ctx, oneOf(rng, c.allIDs()...)) // it may fail during a fault
		}
	})
	c.finally(func(ctx context.Context) {
		if err := b.advance(ctx, c.members[0]); err != nil && !b.gone {
			c.story.found(Unserved, "a backup", "%v", err)
		}
	})
}

// advance takes the next cut through a node, and checks it.
func (b *backup) advance(ctx context.Context, id string) error {
	var next api.Cut
	if err := b.http.call(ctx, id, http.MethodGet, kvwire.PathCut, nil, &next); err != nil {
		return err
	}
	var ranges []api.LogRange
	for partition, through := range next.Positions {
		if after := b.cut.Positions[partition]; after != through {
			ranges = append(ranges, api.LogRange{Partition: partition, After: after, Through: through})
		}
	}
	balances := maps.Clone(b.balances)
	for len(ranges) > 0 {
		var answer api.ChangesAnswer
		if err := b.http.call(ctx, id, http.MethodPost, kvwire.PathChanges, api.ChangesRequest{Logs: ranges, Pieces: true}, &answer); err != nil {
			return err
		}
		for _, log := range answer.Logs {
			if log.Gone {
				b.gone = true
				return errors.New("a log no longer has the changes")
			}
			applyToAccounts(log.Changes, balances)
			ranges = remaining(ranges, log)
		}
	}
	b.balances = balances
	b.cut = next
	banks := check.Banks{}
	for key, balance := range balances {
		banks.Add(key, balance)
	}
	b.story.add(banks.Findings("a cut for a backup")...)
	return nil
}

func applyToAccounts(changes []api.Change, balances map[string][]byte) {
	for _, change := range changes {
		if key := string(change.Key); check.IsAccount(key) {
			balances[key] = change.Value
		}
	}
}

// remaining returns the ranges without the part that an answer has.
func remaining(ranges []api.LogRange, log api.LogChanges) (left []api.LogRange) {
	for _, r := range ranges {
		if r.Partition == log.Partition {
			r.After = log.Reached
		}
		if r.Partition != log.Partition || log.More {
			left = append(left, r)
		}
	}
	return left
}
