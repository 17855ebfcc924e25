package clusters_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// TestALeaderThatStopsWaitsForNothing stops leaders immediately after a change
// of the map. At that moment, Raft still has entries for the state machine.
func TestALeaderThatStopsWaitsForNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for i := range 8 {
			c := clustertest.New(t, clustertest.Config{Nodes: 1, Cluster: clusterkit.Config{PartitionCount: 4}})
			ck := c.Node("node-1")
			for n := range 20 {
				if err := ck.SetMetadata(t.Context(), fmt.Sprint(n), "value"); err != nil {
					t.Errorf("node %d: %v", i, err)
				}
			}
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			err := ck.Shutdown(ctx)
			cancel()
			if err != nil {
				t.Errorf("node %d: %v", i, err)
			}
		}
	})
}
