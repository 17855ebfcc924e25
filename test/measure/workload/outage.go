package workload

import (
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const (
	// shards is the number of groups into which keys are divided by their slots.
	// In a cluster with at most that many partitions, each partition consists of
	// complete groups.
	shards = 16
	// slots is the number of slots.
	slots = clusterkit.MaxPartitions
	// notable is the default minimum duration of an outage in the results.
	notable = 100 * time.Millisecond
	// maxOutages is the maximum number of outages in the results.
	maxOutages = 1000
)

// Outage is a time in which clients tried to write to one shard and no write
// succeeded. A shard is a sixteenth of the slots, which is the default size of
// a partition.
type Outage struct {
	// Shard is the number of the shard, from 0.
	Shard int `json:"shard"`
	// From and To are times since the start of the load.
	From time.Duration `json:"from_ns"`
	To   time.Duration `json:"to_ns"`
}

// Duration returns the duration of the outage.
func (o Outage) Duration() time.Duration { return o.To - o.From }

// shardOf returns the shard that a key belongs to.
func shardOf(key string) int { return clusterkit.Slot(key) * shards / slots }

// availability measures how long writes do not succeed. It is safe for
// concurrent use.
type availability struct {
	start time.Time
	// shortest is the duration from which an outage is recorded.
	shortest time.Duration
	shards   [shards]struct {
		sync.Mutex
		// good is the time of the last successful write. After a time without writes,
		// it is the start of the next write.
		good time.Duration
		// waiting is the number of writes in flight. failing is true if a write has
		// failed since the last success.
		waiting int
		failing bool
		outages []Outage
	}
}

// newAvailability returns a recorder for the outages that are notable or exceed limit. 0 is no limit.
func newAvailability(start time.Time, limit time.Duration) *availability {
	a := &availability{start: start, shortest: notable}
	if limit > 0 {
		a.shortest = min(notable, limit)
	}
	return a
}

// begin records the start of a write.
func (a *availability) begin(shard int) {
	now := time.Since(a.start)
	s := &a.shards[shard]
	s.Lock()
	defer s.Unlock()
	if s.waiting == 0 && !s.failing {
		s.good = now
	}
	s.waiting++
}

// end records the end of a write.
func (a *availability) end(shard int, ok bool) {
	now := time.Since(a.start)
	s := &a.shards[shard]
	s.Lock()
	defer s.Unlock()
	s.waiting--
	s.failing = !ok
	if !ok {
		return
	}
	if now-s.good >= a.shortest {
		s.outages = append(s.outages, Outage{shard, s.good, now})
	}
	if len(s.outages) >= 2*maxOutages {
		s.outages = longestOutages(s.outages)
	}
	s.good = now
}

// outages returns the outages, the longest first. It includes those that have
// not ended yet.
func (a *availability) outages() []Outage {
	now := time.Since(a.start)
	var all []Outage
	for i := range a.shards {
		s := &a.shards[i]
		s.Lock()
		all = append(all, s.outages...)
		if (s.failing || s.waiting > 0) && now-s.good >= a.shortest {
			all = append(all, Outage{i, s.good, now})
		}
		s.Unlock()
	}
	return longestOutages(all)
}

// longestOutages sorts the outages, the longest first, and keeps at most maxOutages.
func longestOutages(all []Outage) []Outage {
	slices.SortFunc(all, func(a, b Outage) int { return int(b.Duration() - a.Duration()) })
	return all[:min(len(all), maxOutages)]
}

// FormatStall formats the duration of an outage. 0 stands for one that was too short to record.
func FormatStall(d time.Duration) string {
	if d == 0 {
		return "under " + notable.String()
	}
	return timing.Round(d).String()
}
