package storage

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// workSlice is how long background work runs before it rests.
	workSlice = time.Millisecond
	// maxRest keeps a stall of the disk from causing a longer rest.
	maxRest = 500 * time.Millisecond
	// stepsPerYield is how many calls of [pacer.step] share one reading of the clock.
	stepsPerYield = 256
)

// restFactor is how long background work rests, as a multiple of the time that it has worked.
type restFactor float64

const (
	noRest restFactor = 0
	// shortRest is for work that an operator is waiting for.
	shortRest restFactor = 0.25
	// routineRest is for work that must keep up with the writes of clients.
	routineRest restFactor = 2
	// longRest is for passes over keys, which use a whole core while they run.
	longRest restFactor = 8
)

// pacer divides background work into short slices with rests between them. When requests keep the
// processors or the disk busy, a slice takes longer, and so does the next rest. The work never stops.
type pacer struct {
	rest restFactor
	// began is the start of the current slice.
	began time.Time
	steps int
}

func newPacer(rest restFactor) *pacer { return &pacer{rest: rest, began: time.Now()} }

// yield rests if the slice is over. It returns the error of the context.
func (p *pacer) yield(ctx context.Context) error {
	worked := time.Since(p.began)
	if worked < workSlice || p.rest == noRest {
		return ctx.Err()
	}
	defer p.restart()
	rest := time.Duration(float64(worked) * float64(p.rest))
	return sleep.For(ctx, min(rest, maxRest))
}

// step is like yield, for loops whose rounds take less time than reading the clock. It no longer
// rests when the context has ended.
func (p *pacer) step(ctx context.Context) {
	p.steps++
	if p.steps%stepsPerYield == 0 {
		_ = p.yield(ctx)
	}
}

// restart begins a new slice. The caller uses it after a wait, which is no work.
func (p *pacer) restart() { p.began = time.Now() }

const (
	// compactionEntriesPerSecond takes about a fifth of one processor.
	compactionEntriesPerSecond = 500_000
	compactionBurst            = 20_000
	// urgentLevelZeroTables is the backlog from which compactions run at full speed, well before
	// Badger would stall writes.
	urgentLevelZeroTables = numLevelZeroTables + 2
)

// compactionPacer returns a function that spreads the tables of a compaction over time, until the
// context ends. Badger would otherwise build them on all processors at once.
func (s *Store) compactionPacer(ctx context.Context) func(entries uint64) {
	limit := rate.NewLimiter(compactionEntriesPerSecond, compactionBurst)
	return func(entries uint64) {
		for left := int(entries); left > 0; left -= compactionBurst {
			if s.db.Levels()[0].NumTables >= urgentLevelZeroTables {
				return
			}
			if limit.WaitN(ctx, min(left, compactionBurst)) != nil {
				return
			}
		}
	}
}
