package busy

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// tally has the estimated requests of some time. The zero value is empty.
type tally struct {
	partitions map[int]count
	keys       map[keyID]count
}

// keyID identifies a key. name is at most [kvwire.MaxBusyKeyBytes] of it.
type keyID struct {
	database, partition int
	name                string
	truncated           bool
}

func (k keyID) compare(other keyID) int {
	return cmp.Or(cmp.Compare(k.database, other.database), strings.Compare(k.name, other.name), cmp.Compare(k.partition, other.partition))
}

// count has the estimated reads and writes, and the number of samples behind them.
type count struct{ reads, writes, samples int }

func (c count) total() int { return c.reads + c.writes }

func (c count) plus(other count) count {
	return count{reads: c.reads + other.reads, writes: c.writes + other.writes, samples: c.samples + other.samples}
}

func (c count) per(seconds float64) api.Rates {
	return api.Rates{Reads: float64(c.reads) / seconds, Writes: float64(c.writes) / seconds}
}

// minSamples is how often a key must be sampled to count as busy. Among many keys with equal load,
// some are drawn a few times by chance, and their estimates are far too high.
const minSamples = 5

// reliable reports whether the count is exact, or rests on enough samples.
func (c count) reliable() bool { return c.samples == c.total() || c.samples >= minSamples }

func newTally() tally { return tally{partitions: map[int]count{}, keys: map[keyID]count{}} }

func (t tally) add(other tally) {
	for partition, c := range other.partitions {
		t.partitions[partition] = t.partitions[partition].plus(c)
	}
	for key, c := range other.keys {
		t.keys[key] = t.keys[key].plus(c)
	}
}

// busiest returns the n keys with the most requests.
func busiest(keys map[keyID]count, n int) map[keyID]count {
	if len(keys) <= n {
		return keys
	}
	totals := make([]int, 0, len(keys))
	for c := range maps.Values(keys) {
		totals = append(totals, c.total())
	}
	slices.Sort(totals)
	lowest := totals[len(totals)-n]

	kept := make(map[keyID]count, n)
	for key, c := range keys {
		if c.total() > lowest {
			kept[key] = c
		}
	}
	for key, c := range keys {
		if c.total() == lowest && len(kept) < n {
			kept[key] = c
		}
	}
	return kept
}
