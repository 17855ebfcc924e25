package watch

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// This file lets a watch that is behind the hub read the gap from the logs, with calls of its own.

// catchUp asks each primary once for the changes of some partitions, and reports them.
func (w *watch) catchUp(ctx context.Context, behind []int) (advanced bool, err error) {
	claim := w.core.Router.Quota().NewClaim()
	for primary, indexes := range w.byPrimary(behind) {
		q := w.questionAbout(indexes)
		q.StopAtLarge = true
		moved, stopped, err := w.readLog(ctx, primary, q, &claim)
		if err != nil {
			return false, err
		}
		advanced = advanced || moved
		if len(stopped) == 0 {
			continue
		}
		moved, err = w.readLarge(ctx, primary, stopped)
		if err != nil {
			return false, err
		}
		advanced = advanced || moved
	}
	return advanced, nil
}

// readLarge reports the next changes of some partitions, which are in a large entry or exceed the quota. This watch
// shares that memory with no other, so it waits for the pool, and keeps it until its client has the event.
func (w *watch) readLarge(ctx context.Context, primary string, indexes []int) (advanced bool, err error) {
	ticket := rest.TicketOf(ctx)
	if !ticket.BeginLargeEvent(renewCursor) {
		return false, nil // the watch must renew its cursor, and then asks again
	}
	defer ticket.EndLargeEvent()
	advanced, _, err = w.readLog(ctx, primary, w.questionAbout(indexes), nil)
	return advanced, err
}

// questionAbout returns the question for what a primary has now for some indexes of w.positions.
func (w *watch) questionAbout(indexes []int) changesQuestion {
	q := changesQuestion{Prefix: w.prefix, Now: true}
	for _, i := range indexes {
		q.After = append(q.After, w.positions[i])
	}
	return q
}

// readLog asks a primary, and reports the changes in its answers. stopped has the indexes of the partitions
// that continue with a large entry, or whose changes do not fit into the claim.
// A failed call is no error: the watch stays behind, and asks again.
func (w *watch) readLog(ctx context.Context, primary string, q changesQuestion, claim *admission.Claim) (advanced bool, stopped []int, err error) {
	answers, _ := w.fetchAlone(ctx, primary, q) // there are none after a failure
	size := 0
	for _, a := range answers {
		size += changeBytes(a.Changes)
	}
	fits := claim.TrySet(size)
	defer claim.Release()
	for _, a := range answers {
		i, ok := w.indexOf(a.Partition)
		if !ok || w.positions[i].At != a.From {
			continue
		}
		if a.Gone {
			return false, nil, api.ErrHistoryGone
		}
		if !fits {
			stopped = append(stopped, i)
			continue
		}
		if err := w.advance(i, a.To, a.Changes); err != nil {
			return false, nil, err
		}
		if a.Stopped {
			stopped = append(stopped, i)
		}
		advanced = advanced || a.To != a.From
	}
	return advanced, stopped, nil
}

// indexOf returns the index of a partition in w.positions.
func (w *watch) indexOf(id int) (int, bool) {
	return slices.BinarySearchFunc(w.positions, id, func(p progress, id int) int { return p.Partition - id })
}

// byPrimary groups indexes of w.positions by the primary of their partitions.
func (w *watch) byPrimary(indexes []int) map[string][]int {
	m := w.core.Cluster.Map()
	ofPrimary := map[string][]int{}
	for _, i := range indexes {
		primary := m.Partitions[w.positions[i].Partition].Primary
		ofPrimary[primary] = append(ofPrimary[primary], i)
	}
	return ofPrimary
}
