package appdata

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// lossRetention is how long a node warns of a loss.
const lossRetention = time.Hour

// Losses has the partitions that a node has seen restart empty. Its methods may be called concurrently.
type Losses struct {
	log *slog.Logger

	mu    sync.Mutex
	total uint64
	// recent has the time of the last loss, by partition ID.
	recent map[string]time.Time
}

// NewLosses returns a record without losses.
func NewLosses(log *slog.Logger) *Losses { return &Losses{log: log, recent: map[string]time.Time{}} }

// Observe records the losses between two maps. prev may be nil.
func (l *Losses) Observe(prev, next *topology.Map) {
	if prev == nil {
		return
	}
	var lost []string
	for i := range prev.Partitions {
		if was := &prev.Partitions[i]; was.Began != 0 && was.Began != next.Partitions[i].Began {
			lost = append(lost, was.ID)
		}
	}
	if len(lost) == 0 {
		return
	}
	l.log.Error(describeLoss(lost))

	l.mu.Lock()
	defer l.mu.Unlock()
	l.total += uint64(len(lost))
	for _, id := range lost {
		l.recent[id] = time.Now()
	}
}

// Total counts all losses so far.
func (l *Losses) Total() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.total
}

// Warnings returns one line about the recent losses, if there are any.
func (l *Losses) Warnings() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.recent, func(_ string, at time.Time) bool { return time.Since(at) > lossRetention })
	if len(l.recent) == 0 {
		return nil
	}
	return []string{describeLoss(slices.Sorted(maps.Keys(l.recent)))}
}

func describeLoss(partitionIDs []string) string {
	return "data loss: " + state.ListSome(partitionIDs) + " restarted empty, because every process that held a replica exited: " +
		"reload the data, and restart only one node at a time"
}
