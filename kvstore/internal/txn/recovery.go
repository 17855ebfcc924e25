package txn

import (
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// TickEvery is how often a primary calls [Table.Tick]. The table has no clock, and measures time by
// counting these calls, its ticks. They only decide when recovery acts and when waits end. No
// guarantee of a transaction depends on them.
const TickEvery = 100 * time.Millisecond

const (
	// inquireTicks is how long a primary keeps an intent, in ticks of [TickEvery], before it suspects
	// that the coordinator has failed. It then sends an [Inquire] to the [Home].
	inquireTicks = 2
	// forgetTicks is how long a [Home] must have made no decision before it deletes the finished ones.
	// A busy home saves that log entry, because each new decision overwrites a finished one.
	forgetTicks = 5
	// reserveTicks is how long a [reservation] lasts at most: a little more than a second.
	reserveTicks = 11
	// pauseTicks is how long a [pause] lasts at most: two seconds.
	pauseTicks = 20
)

// Tick advances the table's time by [TickEvery], and ends the reservations and pauses that have
// expired. It reports whether [Table.Recover] has work to do.
func (t *Table) Tick() (due bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ticks++
	if len(t.pauses)+len(t.reserved) > 0 {
		maps.DeleteFunc(t.pauses, func(_ string, p *pause) bool { return p.until <= t.ticks })
		t.unreserve(func(r reservation) bool { return r.until <= t.ticks })
	}
	if t.ticks <= t.heldUntil {
		t.changed() // a hold or the wait of a [Hold] may have ended
	}
	return slices.ContainsFunc(t.intents, t.isOld) ||
		slices.ContainsFunc(t.decisions, t.isAbandoned) ||
		t.shouldForget()
}

func (t *Table) isOld(i *intent) bool { return i != nil && i.knownSince+inquireTicks <= t.ticks }

// isAbandoned reports whether a decision has writes that a partition has not confirmed, and its
// coordinator has stopped. Only [Table.Recover] will send them then.
func (t *Table) isAbandoned(d *decision) bool { return d.unfinished() && !t.isRunning(d.id) }

func (t *Table) shouldForget() bool {
	return t.lastDecisionTick+forgetTicks <= t.ticks && slices.ContainsFunc(t.decisions, (*decision).finished)
}

// Recover completes what coordinators have left undone, for example because their node has crashed:
//   - As a home, the primary sends the writes of its decisions whose coordinator has stopped.
//   - As a participant, it asks the home about each old intent. It deletes the intent if the home
//     confirms that no writes will come for it.
//   - It deletes the decisions that are no longer needed.
//
// committed is the LSN through which the log is committed. A later decision is not sent yet,
// because a failover could still undo it. A step that fails is made again by a later call.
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

// recoverySteps returns the steps that [Table.Recover] begins with. These are a [Finish] for each
// [writeSet] of a committed decision whose coordinator has stopped, an [Inquire] for each intent
// that is older than [inquireTicks], and a [Forget] if one is due.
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

// finish returns the [Finish] that applies the write set and deletes its intent. The step asks for
// no disk space, so a partition that is short of space still accepts it. It must, because the
// transaction may be committed already.
func (s writeSet) finish(id ID) *Step {
	step := newStep(Finish, s.partition, id, nil, 0, nil)
	step.position = s.intent
	step.effects = s.effects
	step.Large = s.pieceBytes > 0
	step.pieceBytes = s.pieceBytes
	return step
}

// finish executes steps, and repeats a [Finish] while staged writes remain. For each [Finish] that succeeds, it removes the [writeSet] from its
// decision, because the partition has now committed these writes.
func (t *Table) finish(cluster Cluster, steps []*Step) {
	doPaced(cluster, steps, nextFinish)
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

// Stuck returns the number of intents that this primary has had for more than a second. A
// transaction normally takes far less, so they suggest that a home is unavailable. The intent of a
// large request counts only after [LargeTimeout].
func (t *Table) Stuck() (intents int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, i := range t.intents {
		if i == nil {
			continue
		}
		usual := time.Second
		if i.Large {
			usual = LargeTimeout
		}
		if i.knownSince+uint64(usual/TickEvery) < t.ticks {
			intents++
		}
	}
	return intents
}
