package status

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// A node looks up one recent write per lookupEvery on average, and maxLookups at once.
	lookupEvery = 20 * time.Microsecond
	maxLookups  = 250_000
	// measureTimeout limits the lookups of one request. Other nodes wait a second for the answer.
	measureTimeout = 400 * time.Millisecond
)

// Figure is the usage of a partition after one entry of its log.
type Figure struct {
	api.Usage
	LSN uint64
}

// MeteredPartition is this node's copy of a partition.
type MeteredPartition interface {
	// Stored returns the usage without the recent writes, which are only in memory. It is cheap.
	Stored() (f Figure, known bool)
	// Recent returns the last entry with recent writes, and about how many keys these have.
	Recent() (lsn uint64, keys int)
	// Measure returns the usage with the recent writes. It looks up each of their keys.
	Measure(ctx context.Context) (Figure, error)
}

// Meter finds the usage of partitions. It limits the work that frequent requests cause: under
// heavy writes, some figures are a few seconds old. Its methods may be called concurrently.
type Meter struct {
	// mutex guards the other fields. It is a channel with one slot, so that a caller can stop waiting.
	mutex    chan struct{}
	measured map[int]measurement
	// paidUntil is the time at which the past lookups are within the limit.
	paidUntil time.Time
}

type measurement struct {
	Figure
	at time.Time
}

// NewMeter returns a meter that has measured nothing.
func NewMeter() *Meter {
	return &Meter{mutex: make(chan struct{}, 1), measured: map[int]measurement{}}
}

// Usage returns the usage of those partitions for which it is known.
func (m *Meter) Usage(ctx context.Context, partitions map[int]MeteredPartition) map[int]api.Usage {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	wanted := make(map[int]uint64, len(partitions))
	for i, p := range partitions {
		wanted[i], _ = p.Recent()
	}
	measured := m.measure(ctx, partitions)
	usage := make(map[int]api.Usage, len(partitions))
	for i, p := range partitions {
		newest, known := p.Stored()
		if measured[i].LSN > newest.LSN {
			newest = measured[i].Figure
		}
		newest.Behind = newest.LSN < wanted[i]
		if known {
			usage[i] = newest.Usage
		}
	}
	return usage
}

// measure renews the outdated measurements while the limits allow it, the oldest first. It
// returns all measurements.
func (m *Meter) measure(ctx context.Context, partitions map[int]MeteredPartition) map[int]measurement {
	select {
	case m.mutex <- struct{}{}:
		defer func() { <-m.mutex }()
	case <-ctx.Done():
		return nil
	}
	maps.DeleteFunc(m.measured, func(i int, _ measurement) bool { return partitions[i] == nil })
	byAge := func(a, b int) int { return cmp.Or(m.measured[a].at.Compare(m.measured[b].at), a-b) }
	for _, i := range slices.SortedFunc(maps.Keys(partitions), byAge) {
		lsn, keys := partitions[i].Recent()
		if lsn < m.measured[i].LSN {
			delete(m.measured, i) // the writes were stored, or the copy was replaced
		}
		if lsn == m.measured[i].LSN || ctx.Err() != nil {
			continue
		}
		allowed := m.pay(keys)
		if !allowed {
			continue
		}
		if f, err := partitions[i].Measure(ctx); err == nil {
			m.measured[i] = measurement{Figure: f, at: time.Now()}
		}
	}
	return maps.Clone(m.measured)
}

// pay reports whether the limit allows more lookups, and counts them if so.
func (m *Meter) pay(lookups int) bool {
	now := time.Now()
	if m.paidUntil.After(now) {
		return false
	}
	if earliest := now.Add(-maxLookups * lookupEvery); m.paidUntil.Before(earliest) {
		m.paidUntil = earliest
	}
	m.paidUntil = m.paidUntil.Add(time.Duration(lookups) * lookupEvery)
	return true
}
