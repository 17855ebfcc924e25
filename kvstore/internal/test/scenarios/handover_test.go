package scenarios

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// slowRoundTrip makes a large request of a few megabytes take as long as a much larger one does on a real machine.
const slowRoundTrip = 100 * time.Millisecond

// countedWrite returns commands that increment a counter, and set eight keys to values of some size.
func countedWrite(counter string, valueBytes int) [][]any {
	value := strings.Repeat("v", valueBytes)
	mset := []any{"MSET"}
	for _, key := range namesWithNumbers(counter+":", 8) {
		mset = append(mset, key, value)
	}
	return [][]any{{"INCR", counter}, mset}
}

// keepWriting sends one [countedWrite] after the other through a node, until the context ends. Each must succeed,
// and take effect once.
func (w *world) keepWriting(until context.Context, through, counter string, valueBytes int) {
	r := w.patientRedis(through)
	commands := countedWrite(counter, valueBytes)
	for want := int64(1); until.Err() == nil; want++ {
		multi := r.TxPipeline()
		count := multi.Do(w.t.Context(), commands[0]...)
		multi.Do(w.t.Context(), commands[1]...)
		if _, err := multi.Exec(w.t.Context()); err != nil || count.Val() != want {
			w.t.Errorf("write %d of %s through %s returns %v, %v", want, counter, through, count.Val(), err)
			return
		}
	}
}

func (w *world) movePrimary(partition int, to string) {
	w.t.Helper()
	_, err := w.operator().Relocate(w.t.Context(), partition, clusterkit.Relocation{Primary: to})
	must(w.t, "move the primary", err)
	w.Eventually("the handover", func() bool { return w.Map().Partitions[partition].Primary == to })
}

func TestAPlannedHandoverFailsNoWrite(t *testing.T) {
	need.FullSpeed(t)
	const participant, home = 0, 1
	for name, handOver := range map[string]func(w *world, from, to string){
		"of a participant": func(w *world, from, _ string) { w.movePrimary(participant, from) },
		"of the home, back and forth": func(w *world, from, to string) {
			w.movePrimary(home, to)
			w.movePrimary(home, from)
			w.movePrimary(home, to)
		},
		"before a stop": func(w *world, from, _ string) { w.Stop(from) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, partitions(2), func(t *testing.T, w *world) {
				from := w.Map().Partitions[home].Primary
				others := w.others(from)
				w.setAllRoundTrips(slowRoundTrip)
				writing, stop := context.WithCancel(t.Context())
				var writers sync.WaitGroup
				defer writers.Wait()
				defer stop()
				for i, counter := range namesWithNumbers("large", 8) {
					writers.Go(func() { w.keepWriting(writing, others[i%2], counter, 300_000) })
				}
				writers.Go(func() { w.keepWriting(writing, others[0], "small", 10) })
				<-time.After(3 * time.Second)
				handOver(w, from, others[0])
			})
		})
	}
}

// Each attempt of the write takes longer than the time between two moves.
func TestHandoversInARowDoNotStarveALargeWrite(t *testing.T) {
	need.FullSpeed(t)
	run(t, partitions(1), func(t *testing.T, w *world) {
		w.setAllRoundTrips(slowRoundTrip)
		mset := []any{"MSET"}
		for _, key := range namesWithNumbers("key:", 16) {
			mset = append(mset, key, strings.Repeat("v", 1<<20))
		}
		r := w.patientRedis("node-1")
		written := make(chan error, 1)
		go func() { written <- r.Do(t.Context(), mset...).Err() }()
		moves := 0
		for ; len(written) == 0; moves++ {
			w.movePrimary(0, w.others(w.Map().Partitions[0].Primary)[0])
		}
		must(t, "MSET", <-written)
		if moves > 5 {
			t.Errorf("the write has ended only after %d handovers", moves)
		}
	})
}

func TestAStoppingNodeCompletesItsLargeRequests(t *testing.T) {
	need.FullSpeed(t)
	run(t, partitions(2), func(t *testing.T, w *world) {
		stopping := w.Map().Partitions[1].Primary
		w.setAllRoundTrips(slowRoundTrip)
		writing, stop := context.WithCancel(t.Context())
		var writers sync.WaitGroup
		defer writers.Wait()
		for _, counter := range namesWithNumbers("large", 6) {
			writers.Go(func() { w.keepWriting(writing, stopping, counter, 400_000) })
		}
		<-time.After(500 * time.Millisecond)
		stop()
		w.Stop(stopping)
	})
}

// The large request has its response at the commit, and then unlocks one partition after the other.
func TestASmallTransactionOutlastsTheUnlockingOfALargeOne(t *testing.T) {
	need.FullSpeed(t)
	run(t, partitions(16), func(t *testing.T, w *world) {
		const setAll = "for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1]) end return 1"
		keys := namesWithNumbers("key:", 100)
		r := w.patientRedis("node-1")
		must(t, "the first script", r.Eval(t.Context(), setAll, keys, "first").Err()) // it opens the connections
		w.setAllRoundTrips(slowRoundTrip)
		must(t, "the large script", r.Eval(t.Context(), setAll, keys, strings.Repeat("v", 200_000)).Err())
		must(t, "the small script", r.Eval(t.Context(), setAll, keys, "small").Err())
	})
}
