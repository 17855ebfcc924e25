//go:build amd64 || arm64

package e2e

import (
	"context"
	"flag"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

var diskDelay = flag.Duration("disk-delay", 100*time.Millisecond, "the delay of a slow disk, with -figures")

// writeCounter counts the writes of clients that write as fast as they can.
type writeCounter struct {
	ctx          context.Context
	done, failed atomic.Int64
}

// startWriters starts clients that write until the test ends.
func (d *delayable) startWriters(clients int) *writeCounter {
	ctx, cancel := context.WithCancel(d.ctx)
	w, store := &writeCounter{ctx: ctx}, harness.ClientOf(d.t, d.Cluster, 0)
	var wg sync.WaitGroup
	d.t.Cleanup(func() {
		cancel()
		wg.Wait()
	})
	for c := range clients {
		wg.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if _, err := store.Set(ctx, fmt.Sprintf("key-%d-%d", c, i%1000), make([]byte, 100)); err == nil {
					w.done.Add(1)
				} else {
					w.failed.Add(1)
				}
			}
		})
	}
	return w
}

// seconds returns the number of writes in each of the next seconds.
func (w *writeCounter) seconds(n int) (writes []int64) {
	for range n {
		before := w.done.Load()
		_ = sleep.For(w.ctx, time.Second)
		writes = append(writes, w.done.Load()-before)
	}
	return writes
}

func meanOf(values []int64) (mean float64) {
	for _, v := range values {
		mean += float64(v) / float64(len(values))
	}
	return mean
}

// TestSlowDiskFigures compares the speed of writes before one disk is delayed with the speed
// ten seconds later.
func TestSlowDiskFigures(t *testing.T) {
	if !*figures {
		t.Skip("this test only measures: use -figures")
	}
	for _, role := range []string{"follower", "leader"} {
		for _, clients := range []int{1, 64} {
			t.Run(fmt.Sprintf("%s/%d", role, clients), func(t *testing.T) {
				d := newDelayable(t, harness.Within(t, 2*time.Minute), 3).start()
				leader, err := d.Index(d.status().Leader)
				must(t, "leader", err)
				slow := d.Nodes()[leader].ID
				if role == "follower" {
					slow = d.Nodes()[(leader+1)%3].ID
				}
				w := d.startWriters(clients)
				before := w.seconds(4)[1:]
				d.disks[slow].Set(*diskDelay)
				during := w.seconds(13)
				share := meanOf(during[10:]) / meanOf(before)
				t.Logf("writes in each second: before %v, then %v; %.0f %% after ten seconds; %d failed", before, during, 100*share, w.failed.Load())
				if share < 0.8 {
					t.Error("the cluster has less than 80 % of its speed")
				}
			})
		}
	}
}
