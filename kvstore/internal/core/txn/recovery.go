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
	forgetTicks = 5
	// reserveTicks and pauseTicks are how long a reservation and a pause last at most.
	reserveTicks = 11
	pauseTicks   = 20
)

// Tick ends old reservations and pauses. It reports whether [Table.Recover] has work to do.
func (t *Table) Tick() (due bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ticks++
	if len(t.pauses)+len(t.reserved) > 0 {
		maps.DeleteFunc(t.pauses, func(_ string, p *pause) bool { return p.until <= t.ticks })
		t.unreserve(func(r reservation) bool { return r.until <= t.ticks })
	}
	return slices.ContainsFunc(t.intents, t.isOld) ||
		slices.ContainsFunc(t.decisions, t.isAbandoned) ||
		t.shouldForget()
}

func (t *Table) isOld(i *intent) bool { return i != nil && i.knownSince+inquireTicks <= t.ticks }

// isAbandoned reports whether a decision has shares that no coordinator will send.
func (t *Table) isAbandoned(d *decision) bool { return d.unfinished() && !t.isRunning(d.id) }

func (t *Table) shouldForget() bool {
	return t.lastDecisionTick+forgetTicks <= t.ticks && slices.ContainsFunc(t.decisions, (*decision).finished)
}

// Recover completes what coordinators have left undone. As a home, the primary sends the effects of
// its decisions. As a participant, it releases the intents for which no decision can come. committed
// is the LSN through which the log is committed.
func (t *Table) Recover(cluster Cluster, committed uint64) {
	steps := t.recoverySteps(committed)
	t.finish(cluster, steps)

	var releases []*Step
	for _, s := range steps {
		if s.Kind == Inquire && s.Err == nil && s.confirmed {
			nothing := writeSet{partition: t.partition, intent: s.position}
			releases = append(releases, nothing.finish(s.id))
		}
	}
	cluster.Do(releases...)
}

// recoverySteps returns a Finish for each abandoned share, an Inquire for each old intent, and a
// Forget if one is due.
func (t *Table) recoverySteps(committed uint64) []*Step {
	t.mu.Lock()
	defer t.mu.Unlock()
	var steps []*Step
	for _, d := range t.decisions {
		if t.isAbandoned(d) && d.position.LSN <= committed {
			for _, s := range d.writeSets {
				steps = append(steps, s.finish(d.id))
			}
		}
	}
	for _, i := range t.intents {
		if t.isOld(i) {
			inquire := newStep(Inquire, i.ID.Home, i.ID, nil, 0, nil)
			inquire.position = i.position
			steps = append(steps, inquire)
		}
	}
	if t.shouldForget() {
		forget := newStep(Forget, t.partition, ID{Epoch: t.epoch}, nil, 0, new(command.Needs))
		steps = append(steps, forget)
	}
	return steps
}

// finish returns the step that applies the share. It needs no disk space, because it cannot be refused.
func (s writeSet) finish(id ID) *Step {
	step := newStep(Finish, s.partition, id, nil, 0, nil)
	step.position = s.intent
	step.effects = s.effects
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
		if d := t.decisionOf(step.id); d != nil {
			d.writeSets = slices.DeleteFunc(d.writeSets, func(s writeSet) bool { return s.isFor(step.Partition, step.position) })
		}
	}
	t.changed()
}

// decisionOf returns the decision of a transaction, or nil.
func (t *Table) decisionOf(id ID) *decision {
	for _, d := range t.decisions {
		if d != nil && d.id == id {
			return d
		}
	}
	return nil
}

// Stuck returns the number of intents that are older than a second.
func (t *Table) Stuck() (intents int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, i := range t.intents {
		if i != nil && i.knownSince+uint64(time.Second/TickEvery) < t.ticks {
			intents++
		}
	}
	return intents
}
