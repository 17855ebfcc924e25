package main

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// TestCommandsMoveRealCopies takes a fourth node from its first copy to its end.
func TestCommandsMoveRealCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{
			Cluster: clusterkit.Config{PartitionCount: 4},
			Options: func(_ *clusterkit.Options, o *kvstore.Options) { o.LogRetainBytes = 1 },
		})
		o := operatorOf(t, c)
		change := func(args ...string) (copies int) {
			o.run(args...)
			o.run("cluster", "wait", "--for", "balanced")
			o.run("cluster", "wait", "--for", "healthy")
			for _, p := range c.Map().Partitions {
				if slices.Contains(clustertest.Nodes(p.Members), "node-4") {
					copies++
				}
			}
			return copies
		}
		// After a restart, the nodes drop their old log. So the new node needs snapshots.
		for _, key := range []string{"a", "b", "c", "d"} {
			o.run("set", key, "value")
		}
		o.run("partition", "verify", "--all")
		for _, id := range c.IDs() {
			c.Kill(id)
			c.Restart(id)
		}
		c.WaitHealthy()

		c.Add("node-4")
		c.Disk("node-4").SetFree(450 << 20)
		c.Eventually("migration ls to say why a copy waits", func() bool { return strings.Contains(o.run("migration", "ls"), "space") })
		c.Disk("node-4").SetFree(0)

		heavy := change("node", "weight", "node-4", "3")
		drained := change("node", "drain", "node-4")
		returned := change("node", "undrain", "node-4")
		level := change("node", "weight", "node-4", "1")
		if got, want := []int{heavy, drained, returned, level}, []int{4, 0, 4, 3}; !slices.Equal(got, want) {
			t.Errorf("node-4 had %v copies, want %v", got, want)
		}
		change("node", "decommission", "node-4")
		c.Eventually("node-4 to leave", func() bool { return errors.Is(c.Node("node-4").Err(), clusterkit.ErrLeft) })
	})
}

func TestStatusFailsWhileADiskIsSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 1}})
		o, kv := operatorOf(t, c), c.Client()
		c.Disk("node-1").SetDelay(100 * time.Millisecond)
		c.Eventually("the status to name the slow disk", func() bool {
			_, _ = kv.Set(t.Context(), "key", nil) // it may fail while the node steps aside
			got := o.try(t.Context(), "", "status")
			return got.code != session.ExitOK && strings.Contains(got.stderr, "unhealthy: the disk of node-1 is slow")
		})
	})
}

func TestAWaitForMovesNamesADegradedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 3}})
		o, kv := operatorOf(t, c), c.Client()
		c.Disk("node-1").SetDelay(100 * time.Millisecond)
		c.Eventually("the wait to name the node", func() bool {
			_, _ = kv.Set(t.Context(), "key", nil) // it may fail while the node steps aside
			got := o.try(t.Context(), "", "cluster", "wait", "--for", "balanced", "--timeout", "2s")
			return got.code == session.ExitUnhealthy && strings.Contains(got.stderr, "to move, and node-1 is degraded (slow_disk)")
		})
	})
}
