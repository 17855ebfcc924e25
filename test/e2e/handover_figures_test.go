package e2e

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

var handOvers = flag.Int("handovers", 3, "number of planned hand-overs in TestHandOvers")

const (
	// writeEvery is the interval between writes. A write starts even if earlier
	// ones are still in flight.
	writeEvery = 2 * time.Millisecond
	// aside is the pause before and after each hand-over.
	aside = 300 * time.Millisecond
)

// steady writes one key at a fixed rate. It records when each write was due and
// when it was acknowledged.
type steady struct {
	every time.Duration
	// atMost is the maximum number of writes in flight; 0: no limit. Writes above it
	// are left out.
	atMost int

	mu   sync.Mutex
	now  int // writes in flight
	acks []time.Time
	late []span
	errs []error
}

// span is a start time and a duration.
type span struct {
	from time.Time
	took time.Duration
}

// run writes until ctx ends.
func (s *steady) run(ctx context.Context, cl *client.Client, key string) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ticker := time.NewTicker(s.every)
	defer ticker.Stop()
	due := time.Now()
	written := 0
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		// After a late tick, more than one write is due.
		for ; !time.Now().Before(due); due = due.Add(s.every) {
			began, i := due, written
			if !s.begin() {
				continue
			}
			written++
			wg.Go(func() {
				_, err := cl.Set(context.WithoutCancel(ctx), key, fmt.Append(nil, i))
				now := time.Now()
				s.mu.Lock()
				defer s.mu.Unlock()
				s.now--
				if err != nil {
					s.errs = append(s.errs, err)
					return
				}
				s.acks = append(s.acks, now)
				s.late = append(s.late, span{began, now.Sub(began)})
			})
		}
	}
}

// begin counts a write, unless too many are in flight.
func (s *steady) begin() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.atMost > 0 && s.now >= s.atMost {
		return false
	}
	s.now++
	return true
}

// gap returns the longest time without an acknowledgement between from and to.
func (s *steady) gap(from, to time.Time) (longest time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	slices.SortFunc(s.acks, time.Time.Compare)
	last := from
	for _, ack := range s.acks {
		if ack.Before(from) {
			continue
		}
		if ack.After(to) {
			break
		}
		longest, last = max(longest, ack.Sub(last)), ack
	}
	return max(longest, to.Sub(last))
}

// slowest returns the duration of the slowest write that was due between from
// and to.
func (s *steady) slowest(from, to time.Time) (took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.late {
		if !w.from.Before(from) && w.from.Before(to) {
			took = max(took, w.took)
		}
	}
	return took
}

// quantiles formats the median, the 99th percentile and the maximum.
func quantiles(all []time.Duration) string {
	slices.Sort(all)
	at := func(q float64) time.Duration {
		return all[int(q*float64(len(all)-1)+0.5)].Round(100 * time.Microsecond)
	}
	return fmt.Sprintf("p50 %v, p99 %v, max %v", at(0.5), at(0.99), at(1))
}

// TestHandOvers repeatedly moves the primary of a partition while one of its
// keys is written at a fixed rate. No write may fail. The test prints for how
// long no write was acknowledged, with and without a hand-over. Both kinds of
// windows have the same length, because a longer one would include more slow
// moments of the disk.
//
//suite:migration-bench
func TestHandOvers(t *testing.T) {
	if !*figures {
		t.Skip("this test only measures: use make migration-bench")
	}
	ctx := harness.Within(t, time.Minute+time.Duration(*handOvers)*5*time.Second)
	c := harness.StartCluster(t, ctx, 3)
	harness.WaitBalanced(t, ctx, c)
	s, err := c.Status(ctx)
	must(t, "status", err)
	const key = "key"
	index := clusterkit.Slot(key) * s.PartitionCount / clusterkit.MaxPartitions
	partition := s.Partitions[index].ID

	writes := steady{every: writeEvery}
	cl, err := client.New(client.Config{Endpoints: c.Endpoints(), Timeout: requestTimeout})
	must(t, "client", err)
	defer cl.Close()
	var wg sync.WaitGroup
	writing, stop := context.WithCancel(ctx)
	wg.Go(func() { writes.run(writing, cl, key) })
	defer wg.Wait()
	defer stop()

	type window struct{ from, to time.Time }
	var with, without []window
	from := pause(t, ctx, aside)
	for range *handOvers {
		pause(t, ctx, aside)
		now, err := c.Status(ctx)
		must(t, "status", err)
		p := now.Partitions[index]
		to := p.InSync[slices.IndexFunc(p.InSync, func(m client.Member) bool { return m.Node != p.Primary })]
		harness.Ctl(t, ctx, c, "partition", "move", partition, "--primary", to.Node)
		awaitPrimary(t, ctx, c, index, to.Node)
		middle := pause(t, ctx, aside)
		end := pause(t, ctx, middle.Sub(from))
		with, without = append(with, window{from, middle}), append(without, window{middle, end})
		from = end
	}
	stop()
	wg.Wait()

	for name, windows := range map[string][]window{"with a hand-over": with, "without a hand-over": without} {
		var gaps, slowest []time.Duration
		for _, w := range windows {
			gaps, slowest = append(gaps, writes.gap(w.from, w.to)), append(slowest, writes.slowest(w.from, w.to))
		}
		t.Logf("%s (%d): no write of the key was acknowledged for %s; the slowest write took %s", name, len(windows), quantiles(gaps), quantiles(slowest))
	}
	if len(writes.errs) > 0 {
		t.Errorf("%d writes failed, the first: %v", len(writes.errs), writes.errs[0])
	}
	t.Logf("%d writes", len(writes.acks))
}

// pause waits for d while the writes continue, and returns the time at the end.
func pause(t *testing.T, ctx context.Context, d time.Duration) time.Time {
	t.Helper()
	select {
	case <-ctx.Done():
		t.Fatal(context.Cause(ctx))
		return time.Time{}
	case now := <-time.After(d):
		return now
	}
}

func awaitPrimary(t *testing.T, ctx context.Context, c *localcluster.Cluster, index int, node string) {
	t.Helper()
	await.True(t, node+" is the primary", func() bool {
		s, err := c.Status(ctx)
		must(t, "status", err)
		return s.Partitions[index].Primary == node
	})
}
