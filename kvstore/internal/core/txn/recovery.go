package txn

import (
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// TickEvery is how often a primary calls [Table.Tick]. Ticks only decide when something happens,
// and never whether a transaction commits.
const TickEvery = 100 * time.Millisecond

const (
	// inquireTicks is the age from which a primary asks the home about an intent.
	inquireTicks = 2
	// forgetTicks is how long spent decisions wait for a new one to overwrite them.
	forgetTicks  = 5
	reserveTicks = 11
	pauseTicks   = 20
)

// Tick ends old reservations and pauses. It reports whether [Table.Recover] has work to do.
func (t *Table) Tick() (due bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ticks++; len(t.pauses)+len(t.reserved) > 0 {
		maps.DeleteFunc(t.pauses, func(_ string, p *pause) bool { return p.until <= t.ticks })
		t.unreserve(func(r reservation) bool { return r.until <= t.ticks })
	}
	return slices.ContainsFunc(t.intents, t.isOld) || slices.ContainsFunc(t.decisions, t.isAbandoned) || t.shouldForget()
}

func (t *Table) isOld(i *intent) bool { return i != nil && i.tick+inquireTicks <= t.ticks }

func (t *Table) isAbandoned(d *decision) bool { return d != nil && !d.spent() && !t.isRunning(d.id) }

func (t *Table) shouldForget() bool {
	return t.decidedTick+forgetTicks <= t.ticks && slices.ContainsFunc(t.decisions, (*decision).spent)
}

// Recover completes what coordinators have left undone. As a home, the primary sends the effects of
// its decisions. As a participant, it releases the intents for which no decision can come. committed
// is the LSN through which the log is committed.
func (t *Table) Recover(cluster Cluster, committed uint64) {
	var steps []*Step
	t.mu.Lock()
	for _, d := range t.decisions {
		if t.isAbandoned(d) && d.at.LSN <= committed {
			for _, s := range d.shares {
				steps = append(steps, s.finish(d.id))
			}
		}
	}
	for _, i := range t.intents {
		if t.isOld(i) {
			s := newStep(Inquire, i.ID.Home, i.ID, nil, 0, nil)
			s.at, steps = i.at, append(steps, s)
		}
	}
	if t.shouldForget() {
		steps = append(steps, newStep(Forget, t.partition, ID{Epoch: t.epoch}, nil, 0, new(command.Plan)))
	}
	t.mu.Unlock()
	t.finish(cluster, steps)

	var releases []*Step
	for _, s := range steps {
		if s.Kind == Inquire && s.Err == nil && s.yes {
			releases = append(releases, share{partition: t.partition, intent: s.at}.finish(s.id))
		}
	}
	cluster.Do(releases...)
}

// finish returns the step that applies the share. It needs no disk space, because it cannot be refused.
func (s share) finish(id ID) *Step {
	step := newStep(Finish, s.partition, id, nil, 0, nil)
	step.at, step.effects = s.intent, s.effects
	return step
}

// finish executes steps, and removes the shares that they have applied from the decisions.
func (t *Table) finish(cluster Cluster, steps []*Step) {
	cluster.Do(steps...)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, step := range steps {
		if step.Kind != Finish || step.Err != nil {
			continue
		}
		if i := slices.IndexFunc(t.decisions, func(d *decision) bool { return d != nil && d.id == step.id }); i >= 0 {
			d := t.decisions[i]
			d.shares = slices.DeleteFunc(d.shares, func(s share) bool { return s.partition == step.Partition })
		}
	}
	t.changed()
}

// Stuck returns the number of intents that are older than a second.
func (t *Table) Stuck() (intents int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, i := range t.intents {
		if i != nil && i.tick+uint64(time.Second/TickEvery) < t.ticks {
			intents++
		}
	}
	return intents
}
