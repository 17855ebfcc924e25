package engine

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/clock"
	"github.com/skshohagmiah/clusterkit/engine/replication"
	"github.com/skshohagmiah/clusterkit/internal/machine"
)

func TestNoReplicaServesBeforeTheClockIsSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &Node{clock: clock.New(machine.Machine{}), dir: t.TempDir(), log: slog.New(slog.DiscardHandler), self: replication.Peer{Node: "a"}}
		r := &Replica{node: n}
		r.serving.Store(7)
		n.clock.Observe(500)
		if r.Serving() != 0 {
			t.Errorf("before the clock is set, a replica serves epoch %d", r.Serving())
		}

		changed := n.Changed()
		keeper := newTimekeeper(n)
		keeper.Follow(&clusterkit.Map{Nodes: []clusterkit.Node{{ID: "a", Alive: true}}})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { keeper.Run(ctx) })
		defer running.Wait()
		defer cancel()
		select {
		case <-changed:
		case <-time.After(time.Minute):
			t.Fatal("the clock is not set")
		}
		if r.Serving() != 7 {
			t.Errorf("after the clock is set, a replica serves epoch %d", r.Serving())
		}
	})
}
