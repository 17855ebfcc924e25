package replica_test

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
)

const (
	largeItems = 600
	largeBytes = 4 << 10
)

func large(i int) []byte { return bytes.Repeat([]byte{byte(i)}, largeBytes) }

// slowly sets the copy rate of all nodes.
func slowly(t *testing.T, p *Node, rate int64) {
	t.Helper()
	if err := p.Migrations.Throttle(t.Context(), api.Throttle{BytesPerSecond: &rate}); err != nil {
		t.Fatal(err)
	}
}

// only returns the single migration on a node, or a zero value if there is
// none.
func only(p *Node) (m api.Migration) {
	for _, m = range p.Migrations.Migrations().Migrations {
	}
	return m
}

func (c *Control) pause(paused bool) {
	c.Update(func(m *clusterkit.Map) { m.Paused = paused })
}

// A copy continues where it was after a pause, a kill of its target and a
// broken connection.
func TestCopiesGoOnWhereTheyWere(t *testing.T) {
	short.Skip(t)
	c, nodes := withoutLogOf(t, largeItems, large)
	// Both have the data, and either can be the source.
	givenBy := map[string]*atomic.Int64{"a": {}, "b": {}}
	for _, id := range []string{"a", "b"} {
		nodes[id].WrapSnapshots = func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				next.ServeHTTP(&countingWriter{w, givenBy[id]}, r)
			})
		}
		nodes[id].Start()
	}
	slowly(t, nodes["a"], 1<<20)
	target := nodes["c"]
	target.Start()
	Eventually(t, "half of it is there", func() bool { return only(target).Bytes > largeItems*largeBytes/2 })
	c.pause(true)
	Eventually(t, "the copy is paused", func() bool { return strings.Contains(only(target).Waiting, "paused") })
	var durable uint64
	Eventually(t, "what was copied is durable", func() bool {
		durable = unfinished(t, target)
		return durable > largeItems*largeBytes/2
	})
	paused := only(target)
	given := givenBy[paused.Source]
	if given == nil || given.Load() < largeItems*largeBytes/2 {
		t.Fatalf("the copy is shown with a source that has not sent it: %+v", paused)
	}
	if paused.Phase != "waiting" || paused.Total < largeItems*largeBytes || paused.Bytes >= paused.Total {
		t.Errorf("the copy is shown as %+v", paused)
	}

	crashed := filepath.Join(t.TempDir(), "crashed")
	if err := os.CopyFS(crashed, os.DirFS(target.Dir)); err != nil {
		t.Fatal(err)
	}
	target.Kill()
	target.Dir = crashed
	before := given.Load()
	target.Start()
	Eventually(t, "it waits for the end of the pause", func() bool { return strings.Contains(only(target).Waiting, "paused") })
	slowly(t, nodes["a"], 0)
	c.pause(false)
	c.WaitInSync(t, 3)
	if rest := given.Load() - before; rest > int64(largeItems*(largeBytes+100)-durable) {
		t.Errorf("%d bytes were given after the kill, with %d of %d there already", rest, durable, largeItems*largeBytes)
	}
	if got := uint64(target.Metric("kvstore_migration_resumed_bytes_total", "")); got < durable {
		t.Errorf("it went on behind %d bytes, %d were durable", got, durable)
	}
	c.Elect(t, "c")
	for i := range largeItems {
		target.Want(fmt.Sprint("old ", i), string(large(i)))
	}
	Eventually(t, "the source holds nothing any more", func() bool { return len(nodes["a"].Migrations.Migrations().Giving) == 0 })
}

// unfinished returns how many bytes of an unfinished copy would be on the disk
// of a node after a crash now.
func unfinished(t *testing.T, p *Node) uint64 {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(p.Dir, "data"))); err != nil {
		t.Fatal(err)
	}
	store, err := storage.Open(storage.Options{Dir: dir, StoreID: "disk-" + p.ID})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = store.Close() }()
	l, err := store.Resume(0)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Abort()
	return l.Loaded().Bytes
}

// countingWriter counts the bytes that are written to it.
type countingWriter struct {
	http.ResponseWriter
	sent *atomic.Int64
}

func (w *countingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *countingWriter) Write(p []byte) (int, error) {
	w.sent.Add(int64(len(p)))
	return w.ResponseWriter.Write(p)
}

// When the source restarts, its snapshot is gone and the copy starts from the
// beginning. When the source does not return, the copy uses another source.
func TestCopiesSurviveTheirSource(t *testing.T) {
	short.Skip(t)
	for _, dies := range []bool{false, true} {
		t.Run(fmt.Sprintf("dies=%v", dies), func(t *testing.T) {
			c, nodes := withoutLogOf(t, largeItems, large)
			for _, id := range []string{"a", "b"} {
				nodes[id].Start()
			}
			slowly(t, nodes["b"], 1<<20)
			nodes["c"].Start()
			Eventually(t, "a part is there", func() bool { return only(nodes["c"]).Bytes > 0 })
			nodes["a"].Kill()
			c.Depose("a")
			if !dies {
				nodes["a"].Start()
			}
			slowly(t, nodes["b"], 0)
			c.WaitFor(t, "c is in sync", func(m *clusterkit.Map) bool { return m.Partitions[0].IsInSync(MemberOn("c", 1)) })
			c.Elect(t, "c")
			for i := range largeItems {
				nodes["b"].Want(fmt.Sprint("old ", i), string(large(i)))
			}
		})
	}
}

// Writes that arrive during a copy are in the copy.
func TestCopiesUnderWrites(t *testing.T) {
	short.Skip(t)
	c, nodes := withoutLogOf(t, largeItems, large)
	for _, id := range []string{"a", "b"} {
		nodes[id].Start()
	}
	slowly(t, nodes["a"], 2<<20)
	nodes["c"].Start()
	stop := make(chan struct{})
	var writers sync.WaitGroup
	var last [3]int
	for w := range last {
		writers.Go(func() {
			for i := 1; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				if _, err := nodes["b"].Request(t.Context(), http.MethodPut, fmt.Sprint("old ", w*100), fmt.Sprint("new ", i)); err != nil {
					t.Errorf("a write during the copy: %v", err)
					return
				}
				last[w] = i
			}
		})
	}
	c.WaitInSync(t, 3)
	close(stop)
	writers.Wait()
	c.Elect(t, "c")
	for i := range largeItems {
		want := string(large(i))
		if i%100 == 0 && i/100 < len(last) {
			want = fmt.Sprint("new ", last[i/100])
		}
		nodes["c"].Want(fmt.Sprint("old ", i), want)
	}
}

// A cancelled copy leaves nothing behind, neither on its target nor on its
// source.
func TestCopiesThatAreNotWantedEnd(t *testing.T) {
	c, nodes := withoutLogOf(t, largeItems, large)
	for _, id := range []string{"a", "b"} {
		nodes[id].Start()
	}
	slowly(t, nodes["a"], 1<<20)
	nodes["c"].Start()
	Eventually(t, "a part is there", func() bool { return only(nodes["c"]).Bytes > 0 })
	c.UpdatePartitions(func(p *clusterkit.Partition) bool {
		p.Members = []clusterkit.Member{MemberOn("a", 1), MemberOn("b", 1)}
		return true
	})
	Eventually(t, "nothing is left of it", func() bool {
		return len(nodes["c"].Migrations.Migrations().Migrations) == 0 && len(nodes["a"].Migrations.Migrations().Giving) == 0 &&
			nodes["c"].Migrations.Migrations().Garbage.Copies == 0
	})
}

// Damage on the disk of the source is detected. The copy is refused, and the
// partition is copied from another node.
func TestDamagedSourcesAreRefused(t *testing.T) {
	short.Skip(t)
	c, nodes := withoutLog(t)
	nodes["a"].Damage(FilledValue)
	for _, id := range []string{"a", "b", "c"} {
		nodes[id].Start()
	}
	c.WaitRebuilt(t, "a")
	c.WaitInSync(t, 3)
	c.Elect(t, "c")
	WantFilled(t, nodes["c"])
}

func TestThrottlesAreForAllNodes(t *testing.T) {
	c := NewControl(1, "a", "b")
	nodes := Start(t, c, "a", "b")
	rate, copies, impossible := int64(1<<20), 5, int64(1)
	if err := nodes["a"].Migrations.Throttle(t.Context(), api.Throttle{BytesPerSecond: &impossible}); !errors.Is(err, api.ErrBadRequest) {
		t.Errorf("%v, want a bad request", err)
	}
	for _, change := range []api.Throttle{{BytesPerSecond: &rate}, {Copies: &copies}} {
		if err := nodes["a"].Migrations.Throttle(t.Context(), change); err != nil {
			t.Fatal(err)
		}
	}
	state := func() api.ThrottleState { return nodes["b"].Migrations.Migrations().Throttle }
	Eventually(t, "the other node heeds it", func() bool {
		s := state()
		return s.BytesPerSecond == rate && s.Copies == copies && s.Override != nil
	})
	if err := nodes["b"].Migrations.ResetThrottle(t.Context()); err != nil {
		t.Fatal(err)
	}
	Eventually(t, "its own settings hold", func() bool {
		s := state()
		return s.BytesPerSecond != rate && s.Copies != copies && s.Override == nil
	})
	// Invalid settings from another program are ignored.
	if err := nodes["a"].Cluster.SetMetadata(t.Context(), "kvstore/migration", `{"copies":-1}`); err != nil {
		t.Fatal(err)
	}
	if s := state(); s.Copies < 1 {
		t.Errorf("%+v", s)
	}
}

// Catching up by log is limited to the copy rate. But it is always fast enough
// to complete despite new writes.
func TestCatchingUpByLogIsThrottled(t *testing.T) {
	short.Skip(t)
	c := NewControl(1, "a", "b", "c")
	nodes := Start(t, c, "a", "b", "c")
	nodes["c"].Kill()
	c.WaitInSync(t, 2)
	value := strings.Repeat("v", 32<<10)
	for i := range 128 {
		nodes["a"].Set(fmt.Sprint("key ", i), value)
	}
	slowly(t, nodes["a"], 64<<10)
	given := nodes["a"].Metric("kvstore_migration_bytes_total", "out")
	nodes["c"].Start()
	// At this rate, a message takes a quarter of a minute, and there are four.
	Eventually(t, "it is behind", func() bool { m := only(nodes["c"]); return m.Phase == "catching up by log" && m.Behind > 0 })
	nodes["a"].Set("key 0", "new") // this write does not wait for the new copy
	if m, _ := c.Current(); len(m.Partitions[0].InSync) != 2 {
		t.Errorf("4 MiB were there at once at 64 KiB per second: %+v", m.Partitions[0].InSync)
	}
	slowly(t, nodes["a"], 0)
	c.WaitInSync(t, 3)
	if given = nodes["a"].Metric("kvstore_migration_bytes_total", "out") - given; given < 4<<20 {
		t.Errorf("%v bytes were given", given)
	}
	c.Elect(t, "c")
	nodes["c"].Want("key 0", "new")
	nodes["c"].Want("key 127", value)
}

// A learner that was offline before it was in sync receives the writes it
// missed at the copy rate, too.
func TestCatchingUpAgainIsThrottled(t *testing.T) {
	short.Skip(t)
	c := NewControl(1, "a", "b", "c")
	nodes := Start(t, c, "a", "b", "c")
	learner := nodes["c"]
	learner.Kill()
	c.WaitInSync(t, 2)
	nodes["a"].Set("key", "value")
	var compares atomic.Bool
	learner.WrapCopies = func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if compares.Load() {
				next.ServeHTTP(w, r)
				return
			}
			http.Error(w, "not now", http.StatusServiceUnavailable)
		})
	}
	learner.Start()
	undecided := func() bool { return nodes["a"].Metric("kvstore_copy_comparisons_total", "undecided") > 0 }
	Eventually(t, "it has everything and is not in-sync", undecided)
	learner.Kill()
	const values = 4
	for i := range values {
		nodes["a"].Set(fmt.Sprint("key ", i), strings.Repeat("v", api.MaxValueBytes))
	}
	given := nodes["a"].Metric("kvstore_migration_bytes_total", "out")
	compares.Store(true)
	learner.Start()
	c.WaitInSync(t, 3)
	if given = nodes["a"].Metric("kvstore_migration_bytes_total", "out") - given; given < values*api.MaxValueBytes {
		t.Errorf("%.0f bytes were given at the rate, want all %d values", given, values)
	}
}

// withFourthNode starts a, b and c with one partition, and returns a function
// that starts d and assigns a copy to it.
func withFourthNode(t *testing.T) (c *Control, nodes map[string]*Node, join func()) {
	c = NewControl(1, "a", "b", "c", "d")
	three := []clusterkit.Member{MemberOn("a", 1), MemberOn("b", 1), MemberOn("c", 1)}
	c.Update(func(m *clusterkit.Map) { m.Partitions[0].Members, m.Partitions[0].InSync = three, three })
	nodes = Start(t, c, "a", "b", "c")
	return c, nodes, func() {
		nodes["d"] = NewNode(t, c, "d")
		nodes["d"].Start()
		c.UpdatePartitions(func(p *clusterkit.Partition) bool {
			p.Members = append(slices.Clone(three), MemberOn("d", 1))
			return true
		})
	}
}

// The limit also holds for a small partition of a few large values that are all
// still in the log.
func TestNewNodeGetsLargeValuesAtTheRate(t *testing.T) {
	short.Skip(t)
	const values, rate = 16, 4 << 20
	c, nodes, join := withFourthNode(t)
	for i := range values {
		nodes["a"].Set(fmt.Sprint("key ", i), strings.Repeat("v", api.MaxValueBytes))
	}
	slowly(t, nodes["a"], rate)
	began := time.Now()
	join()
	c.WaitInSync(t, 4)
	took := time.Since(began)
	given := nodes["a"].Metric("kvstore_migration_bytes_total", "out")
	if given < values*api.MaxValueBytes {
		t.Fatalf("%.0f bytes were given at the rate, want all %d values", given, values)
	}
	// The last message may leave as soon as the rate has covered those before
	// it.
	if allowed := took.Seconds()*rate + 2*api.MaxValueBytes; given > allowed {
		t.Errorf("%.0f bytes were given in %v, the limit allows %.0f", given, took, allowed)
	}
}

// A new copy gets in sync while many clients write without a pause.
func TestNewNodeJoinsUnderManyWriters(t *testing.T) {
	short.Skip(t)
	c, nodes, join := withFourthNode(t)
	a, stop := nodes["a"], make(chan struct{})
	var writers sync.WaitGroup
	var written atomic.Int64
	for w := range 200 {
		writers.Go(func() {
			key := fmt.Append(nil, "key ", w)
			for {
				select {
				case <-stop:
					return
				default:
				}
				if _, err := a.Router.Set(t.Context(), keyed{Key: key}, key); err != nil {
					t.Errorf("a write while a node joins: %v", err)
					return
				}
				written.Add(1)
			}
		})
	}
	Eventually(t, "there is much to catch up with", func() bool { return written.Load() > 5_000 })
	join()
	c.WaitInSync(t, 4)
	close(stop)
	writers.Wait()
}
