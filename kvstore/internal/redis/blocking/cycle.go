package blocking

import (
	"context"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// This file has the waiting on the client's node. A waiter waits at all primaries of its keys at once,
// and starts again when one of them changes: see [waiter.cycle].

const (
	// retryPause is the pause before a failed call or request is repeated. While the calls that wait
	// at a primary keep failing, the pause doubles up to maxRetryPause, so that thousands of waiters
	// do not slow the failover down.
	retryPause    = 50 * time.Millisecond
	maxRetryPause = time.Second
)

// await waits until a primary says that the waiter may pop, or should look at its keys again. When a
// key gets another primary, it starts a new [waiter.cycle] after a short random pause. It returns
// false if the context ends first.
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

// cycle waits at the current primaries of all keys at once, with one goroutine for each primary. It
// returns the first answer that is not empty, and withdraws the other calls. It returns false if a key
// gets another primary, or the context ends.
//
// For example, "BLPOP a b 0" waits at node 1 for a, and at node 2 for b. If node 2 fails, this cycle
// ends. The next one waits at node 1 and at the new primary of b.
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

// questions divides the waiter's keys by their primaries in a map, and returns the call for each
// primary. It leaves out a key that is repeated, or that has no primary now.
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

// keepPlace keeps the waiter in the lines of one primary, until that primary has an answer for it or
// the context is cancelled. It repeats the call after an error or an empty answer. The answer goes to
// the channel.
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
			_ = sleep.For(cycle, pause+jitter) // the loop ends with the context
			pause = min(2*pause, maxRetryPause)
		case lasted < maxWaitCall:
			// An early empty answer means that the primary has removed all waiters of this node, because
			// one has not popped in time. The pause keeps them from all joining again at once.
			_ = sleep.For(cycle, jitter)
		}
	}
}

// passOn passes a primary's answer to [waiter.cycle]. That may have ended already, for example because
// another primary has answered first. passOn then tells this primary that the waiter will not pop, so
// that the next waiter need not wait for [turnTime].
func (w *waiter) passOn(cycle context.Context, primary *clusterkit.Node, place placeID, a waitAnswer, answers chan<- waitAnswer) {
	select {
	case answers <- a:
	case <-cycle.Done():
		w.service.sendLeave(primary, place)
	}
}
