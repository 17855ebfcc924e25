package virtual

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// degradedDelay is less than any degradation of this file adds to a request that waits for its node.
const degradedDelay = 150 * time.Millisecond

// keepDegraded lets one node half work. Within servedWithin, clients of the other nodes must no longer
// notice that. The node then recovers, and must get its roles back.
func keepDegraded(e *episode) {
	victims := e.chooseVictims()
	if len(victims) == 0 {
		return
	}
	id := victims[0]
	e.taken = append(e.taken, id)
	others := without(e.running(), id)
	usual, _ := e.timeProbes(others[0]) // a failure only makes the limit stricter

	ctx, cancel := context.WithCancel(e.t.Context())
	var cycles sync.WaitGroup
	defer cycles.Wait()
	defer cancel()
	switch e.rng.IntN(5) {
	case 0:
		e.now(e.name(id)+" runs 50 of every 300 ms", func() {
			cycles.Go(func() { e.keepPausing(ctx, id, 250*time.Millisecond, 50*time.Millisecond) })
		})
	case 1:
		e.now(e.name(id)+" hangs for 3 of every 6 s", func() {
			cycles.Go(func() { e.keepPausing(ctx, id, 3*time.Second, 3*time.Second) })
		})
	case 2:
		e.strike("slow-disk:delay=200ms", id)
	case 3:
		e.logs.damaged.Store(true)
		e.now("the disk of "+e.name(id)+" has 340 MiB free", func() { e.cluster.Disk(id).SetFree(340 << 20) })
		e.later("the disk of "+id+" has space again", func() { e.cluster.Disk(id).SetFree(0) })
	default:
		e.keepCrashing(id, others)
		return
	}
	<-time.After(servedWithin)
	for end := time.Now().Add(steadyFor); time.Now().Before(end); <-time.After(5 * probePause) {
		e.demandIndependence(id, others, usual)
	}
}

// keepPausing pauses a node again and again, until the context ends.
func (e *episode) keepPausing(ctx context.Context, id string, paused, running time.Duration) {
	for ctx.Err() == nil {
		e.cluster.Pause(id)
		_ = sleep.For(ctx, paused)
		e.cluster.Resume(id)
		_ = sleep.For(ctx, running)
	}
}

// keepCrashing kills a node soon after each start. After the second crash, it must get no role back.
func (e *episode) keepCrashing(id string, others []string) {
	for crashes := 1; crashes <= 4; crashes++ {
		start := e.strike("kill", id)
		e.awaitSession(others[0], id, false)
		e.perform(start)
		e.awaitSession(others[0], id, true)
		<-time.After(2 * time.Second)
		if m := e.cluster.Node(others[0]).Map(); crashes > 1 && leadsAny(m, id) {
			e.fail(Flapping, id, "it is a primary again after %d crashes", crashes)
		}
	}
}

func (e *episode) awaitSession(observer, id string, open bool) {
	err := await.Poll(servedWithin, func() error {
		if e.cluster.Node(observer).Map().Node(id).Alive != open {
			return errors.New("the map does not show that")
		}
		return nil
	})
	if err != nil {
		e.fail(Unserved, id, "its session should be open=%t: %v", open, err)
	}
}

// demandIndependence fails if the degraded node has a role, or a request through another node waits for it.
func (e *episode) demandIndependence(id string, others []string, usual time.Duration) {
	through := others[e.turn()%len(others)]
	node := e.cluster.Node(through)
	if !slices.Contains(node.SlowNodes(), id) {
		e.fail(Flapping, id, "%s does not count it as degraded", through)
	}
	if leadsAny(node.Map(), id) {
		e.fail(Flapping, id, "it is a primary although it is degraded")
	}
	took, err := e.timeProbes(through)
	if limit := 2*usual + degradedDelay; err != nil || took > limit {
		e.fail(Unserved, "the cluster", "requests through %s take %s instead of %s: %v", through, took, usual, err)
	}
}

// timeProbes returns how long it takes to write and read all partitions through a node.
func (e *episode) timeProbes(through string) (time.Duration, error) {
	began := time.Now()
	if err := e.checkNode(e.t.Context(), through); err != nil {
		return 0, fmt.Errorf("after %s: %w", time.Since(began), err)
	}
	return time.Since(began), nil
}

func leadsAny(m *clusterkit.Map, id string) bool {
	return slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool { return p.Primary == id })
}
