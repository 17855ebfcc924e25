package blocking

import (
	"context"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

// A cycle is one wait of a client: a call to each primary of its keys. It ends with the first turn, or
// when one of the keys gets another primary.

const (
	// retryPause follows a call or a request that has failed. While calls to a primary fail, it doubles up
	// to maxRetryPause, so that thousands of waiters do not slow the failover down.
	retryPause    = 50 * time.Millisecond
	maxRetryPause = time.Second
)

// await makes cycles until a primary has an answer. It returns false if the context ends first.
func (w *waiter) await(ctx context.Context) (waitAnswer, bool) {
	for ctx.Err() == nil {
		w.place.Cycle++
		a, answered := w.cycle(ctx)
		if answered {
			w.arrival = arrivalRejoined
			return a, true
		}
		w.arrival = arrivalMoved
		if ctx.Err() == nil {
			_ = sleep.For(ctx, w.service.core.Waiters.Jitter()) // the loop ends with the context
		}
	}
	return waitAnswer{}, false
}

func (w *waiter) cycle(ctx context.Context) (a waitAnswer, answered bool) {
	s := w.service
	ctx, end := context.WithCancel(ctx)
	defer end()
	changed := s.core.Engine.Changed()
	m := s.core.Cluster.Map()
	answers := make(chan waitAnswer)
	for primary, q := range w.questions(m) {
		s.waitCalls.Go(func() { w.keepPlace(ctx, primary, q, answers) })
	}
	for {
		select {
		case a := <-answers:
			return a, true
		case <-ctx.Done():
			return a, false
		case <-changed:
		}
		changed = s.core.Engine.Changed()
		if w.hasMoved(m, s.core.Cluster.Map()) {
			return a, false
		}
	}
}

// questions returns the question for each primary of the keys.
func (w *waiter) questions(m *clusterkit.Map) map[*clusterkit.Node]waitQuestion {
	all := map[*clusterkit.Node]waitQuestion{}
	asked := map[string]bool{}
	for i, key := range w.command.keys {
		primary := m.Node(m.Partitions[w.partitions[i]].Primary)
		if primary == nil || asked[string(key)] {
			continue
		}
		asked[string(key)] = true
		q, found := all[primary]
		if !found {
			q = waitQuestion{
				Place:    w.place,
				Arrival:  w.arrival,
				Database: w.client.Database,
				Type:     w.command.kind,
				Lasts:    maxWaitCall,
				Untried:  w.untried,
			}
		}
		q.Keys = append(q.Keys, key)
		if w.versions != nil {
			q.Versions = append(q.Versions, w.versions[i])
		}
		all[primary] = q
	}
	return all
}

// hasMoved reports whether a key has another primary, or its primary another address.
func (w *waiter) hasMoved(before, now *clusterkit.Map) bool {
	return slices.ContainsFunc(w.partitions, func(partition int) bool {
		old, current := &before.Partitions[partition], &now.Partitions[partition]
		return old.Epoch != current.Epoch || addressOf(before.Node(old.Primary)) != addressOf(now.Node(current.Primary))
	})
}

func addressOf(node *clusterkit.Node) string {
	if node == nil {
		return ""
	}
	return node.IP
}

// keepPlace waits at one primary until that has an answer, or the cycle ends.
func (w *waiter) keepPlace(cycle context.Context, primary *clusterkit.Node, q waitQuestion, answers chan<- waitAnswer) {
	keys := q.Keys
	onEmpty := func() { w.empty.add(keys...) }
	pause := retryPause
	for cycle.Err() == nil {
		q.Untried = q.Untried && len(w.empty.missing(keys)) > 0
		began := time.Now()
		a, err := w.service.sendWait(cycle, primary, q, onEmpty)
		if !a.isEmpty() {
			w.passOn(cycle, primary, q.Place, a, answers)
			return
		}
		if cycle.Err() != nil {
			return
		}

		q.Arrival = arrivalRejoined
		lasted := time.Since(began)
		if lasted > maxRetryPause {
			pause = retryPause
		}
		jitter := w.service.core.Waiters.Jitter()
		switch {
		case err != nil:
			_ = sleep.For(cycle, pause+jitter) // the loop ends with the cycle
			pause = min(2*pause, maxRetryPause)
		case lasted < maxWaitCall: // a turn has lapsed, and the primary has removed all places of this node
			_ = sleep.For(cycle, jitter)
		}
	}
}

// passOn gives an answer to the cycle. It gives up a turn that the cycle does not accept.
func (w *waiter) passOn(cycle context.Context, primary *clusterkit.Node, place placeID, a waitAnswer, answers chan<- waitAnswer) {
	select {
	case answers <- a:
	case <-cycle.Done():
		w.service.sendLeave(primary, place)
	}
}
