package busy

import (
	"fmt"
	"hash/crc32"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

func TestMain(m *testing.M) { storetest.Main(m) }

func hashPartition(key []byte) (int, error) { return int(crc32.ChecksumIEEE(key) % 64), nil }

func requestOf(tb testing.TB, commands ...string) *command.Request {
	tb.Helper()
	request := new(command.Request)
	if err := request.Parse(storetest.Parse(commands...), nil); err != nil {
		tb.Fatal(err)
	}
	return request
}

func planOf(tb testing.TB, commands ...string) *command.Plan {
	tb.Helper()
	return new(requestOf(tb, commands...).Plan())
}

// reads returns plans that read n different keys, perPlan in each.
func reads(tb testing.TB, n, perPlan int) (plans []*command.Plan) {
	var commands []string
	for i := range n {
		commands = append(commands, fmt.Sprint("GET key:", i))
		if len(commands) == perPlan {
			plans = append(plans, planOf(tb, commands...))
			commands = nil
		}
	}
	return plans
}

func TestOneBusyKeyAmongManyIsFoundBySampling(t *testing.T) {
	const cold, hot = 20_000, 10_000
	for _, perPlan := range []int{1, 100} {
		s := newSampler(hashPartition)
		var w window
		plans := reads(t, cold, perPlan)
		write := planOf(t, "INCR hot")
		for range windowSeconds + 1 { // the first second begins with the stride 1
			for _, plan := range plans {
				s.observe(plan)
			}
			for range hot {
				s.observe(write)
			}
			w.add(s.take(), nil, time.Second)
		}

		r := w.report()
		var all api.Rates
		for _, rates := range r.Partitions {
			all = all.Plus(rates)
		}
		if math.Abs(all.Reads/cold-1) > 0.2 || math.Abs(all.Writes/hot-1) > 0.2 {
			t.Errorf("%d commands in a request: the rates are %+v, want %d and %d", perPlan, all, cold, hot)
		}
		found := false
		for _, key := range r.Keys {
			found = found || string(key.Name) == "hot" && key.Writes == all.Writes
		}
		if !found || len(r.Keys) > 10 {
			t.Errorf("%d commands in a request: %d keys stand out, the busy one among them: %v", perPlan, len(r.Keys), found)
		}
		if stride := s.stride.Load(); stride < 70 || stride > 170 {
			t.Errorf("%d commands in a request: the stride is %d, want about 120", perPlan, stride)
		}
		if s.take(); s.stride.Load() != 1 {
			t.Error("after a quiet second, the node does not count every command")
		}
	}
}

func TestSuddenLoadOnManyKeysNeedsLittleMemory(t *testing.T) {
	s := newSampler(hashPartition)
	for _, plan := range reads(t, 50_000, 100) {
		s.observe(plan)
	}
	second := s.take()
	var all count
	for _, c := range second.partitions {
		all = all.plus(c)
	}
	if len(second.keys) > maxSampledKeys || all.samples > 8*burstSamples || math.Abs(float64(all.reads)/50_000-1) > 0.1 {
		t.Errorf("%d keys were kept, and the counts are %+v", len(second.keys), all)
	}
	var w window
	w.add(second, nil, time.Second)
	if kept := len(w.seconds[0].keys); kept != keptKeys {
		t.Errorf("the window has %d keys of a second, want %d", kept, keptKeys)
	}
}

func TestSampleKnowsTheDatabaseOfItsCommand(t *testing.T) {
	group := command.NewGroup(
		requestOf(t, "db.select 3", "GET in3", "COPY in3 in5 DB 5", "MOVE in3 7", "db.select 1", "GET in1"),
		requestOf(t, "GET in0"),
	)
	plan := new(group.Plan(group.Keys, nil))
	for stride := 1; stride <= 4; stride++ {
		s := newSampler(hashPartition)
		s.setStride(stride)
		for range 200 {
			s.observe(plan)
		}
		keys := s.take().keys
		for key := range keys {
			if key.name != fmt.Sprint("in", key.database) {
				t.Errorf("stride %d: %s counts in database %d", stride, key.name, key.database)
			}
		}
		if len(keys) != 4 {
			t.Errorf("stride %d: the keys are %v", stride, keys)
		}
	}
}

func TestLongKeyIsTruncated(t *testing.T) {
	s := newSampler(hashPartition)
	s.observe(planOf(t, "GET "+strings.Repeat("k", api.MaxKeyBytes)))
	var w window
	w.add(s.take(), nil, time.Second)
	if keys := w.report().Keys; len(keys) != 1 || len(keys[0].Name) != kvwire.MaxBusyKeyBytes || !keys[0].Truncated {
		t.Errorf("the keys are %+v", keys)
	}
}

// BenchmarkSampling measures all that a node does for one command at a steady load, including its
// share of the work at the end of each second. All keys differ, which is the worst case.
func BenchmarkSampling(b *testing.B) {
	for _, perSecond := range []int{samplesPerSecond, 20_000, 200_000} {
		for _, perPlan := range []int{1, 100} {
			b.Run(fmt.Sprintf("rate=%d/commands=%d", perSecond, perPlan), func(b *testing.B) {
				plans := reads(b, perSecond, perPlan)
				s := newSampler(hashPartition)
				var w window
				for b.Loop() {
					for _, plan := range plans {
						s.observe(plan)
					}
					w.add(s.take(), nil, time.Second)
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*perSecond), "ns/command")
			})
		}
	}
}
