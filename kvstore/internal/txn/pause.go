package txn

import (
	"cmp"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Between calls f between transactions: at a time when each has either been applied in all its
// partitions, or has written nothing. A backup uses it to read log positions of all partitions that
// fit together. It pauses all partitions, waits for their running transactions, calls f, and
// resumes them. A pause ends by itself after two seconds, so f must be quick. Between does not wait for
// large requests, and fails if it meets one: call [HoldLarge] first.
//
// name identifies the pause, and must be unique. After an error, what f has read may contain a
// transaction only in part.
func Between(cluster Cluster, partitions int, name string, f func() error) error {
	all := pauser{cluster: cluster, name: name, positions: make([]partition.Position, partitions)}
	err := all.pauseAndDrain()
	if err == nil {
		err = f()
	}
	resumed, resumeErr := all.send(Resume)
	if err := cmp.Or(err, resumeErr); err != nil {
		return err
	}
	for _, s := range resumed {
		if !s.confirmed {
			return errNotPaused(s.Partition)
		}
	}
	return nil
}

func errNotPaused(partitionID uint32) error {
	return api.Errorf(api.CodeUnavailable, "partition-%d: its transactions did not stay paused: retry", partitionID)
}

// pauser sends the steps of one pause to all partitions.
type pauser struct {
	cluster Cluster
	name    string
	// positions has the [Step.position] with which each partition has answered the previous step. The next
	// step sends it back. So a [Resume] carries the [pause.serial] that the [Drain] has returned, and the
	// partition can check that the same pause is still in force.
	positions []partition.Position
}

func (p *pauser) pauseAndDrain() error {
	if _, err := p.send(Pause); err != nil {
		return err
	}
	if _, err := p.send(Drain); err != nil {
		return err
	}
	if failed := slices.Index(p.positions, partition.Position{}); failed >= 0 {
		return errNotPaused(uint32(failed))
	}
	return nil
}

// send executes a step of one kind in all partitions at once. It returns the steps with their
// answers, and the first error.
func (p *pauser) send(kind Kind) (steps []*Step, err error) {
	for i, position := range p.positions {
		s := newStep(kind, uint32(i), ID{}, nil, 0, nil)
		s.owner = p.name
		s.position = position
		steps = append(steps, s)
	}
	p.cluster.Do(steps...)
	for i, s := range steps {
		p.positions[i] = s.position
		err = cmp.Or(err, s.Err)
	}
	return steps, err
}

// pause is a time in which a partition begins no transaction as its [Home]. [Between] asks for it.
type pause struct {
	// serial is the serial number of the pause: the epoch, and in place of an LSN the count of pauses
	// in that epoch. The name is not enough to recognize a pause. After it has expired, a delayed
	// copy of its [Pause] step can begin another one with the same name, and transactions may have
	// run in between.
	serial partition.Position
	// until is the value of [Table.ticks] at which the pause ends by itself, in case no [Resume]
	// comes.
	until uint64
	// drained is set when all transactions that began before the pause have been applied in all their
	// partitions, or have given up.
	drained bool
}

// pause begins a [pause] under the given name. If one with this name is in force already, the [Pause]
// step is a repetition, and nothing changes.
func (t *Table) pause(name string) {
	if t.pauses[name] != nil {
		return
	}
	t.pauseCount++
	t.pauses[name] = &pause{
		serial: partition.Position{Epoch: t.epoch, LSN: t.pauseCount},
		until:  t.ticks + pauseTicks,
	}
}

// drain reports whether a [Drain] for the named [pause] may stop waiting. It may when no coordinator of
// this home is running, and all partitions have applied its decisions. drain then sets [pause.drained].
// It also may if the pause no longer exists, for example because it has expired. And it does not wait for
// a large request, because all transactions would wait with it. In both cases, [Between] fails.
func (t *Table) drain(name string) bool {
	p := t.pauses[name]
	if p == nil {
		return true
	}
	p.drained = len(t.running) == 0 && !slices.ContainsFunc(t.decisions, (*decision).unfinished)
	return p.drained || t.hasLarge()
}

// drainedPause returns the answer to a [Drain]. If the named [pause] is still in force, and all
// transactions from before it have finished, that is the number which identifies the pause, its
// [pause.serial]. Otherwise it is zero, which no pause has.
func (t *Table) drainedPause(name string) partition.Position {
	if p := t.pauses[name]; p != nil && p.drained {
		return p.serial
	}
	return partition.Position{}
}

// resume ends the named [pause], and any [Hold]. It reports whether the partition has stayed paused from
// the [Drain] until now, so that no transaction can have begun here in between.
//
// drained is the answer to that Drain: the number that identifies the pause it saw, its [pause.serial].
// If that pause has expired since, or was lost in a failover, there is now none with this name, or one
// with another number.
func (t *Table) resume(name string, drained partition.Position) (lasted bool) {
	p := t.pauses[name]
	delete(t.pauses, name)
	t.heldUntil = 0
	t.changed()
	return p != nil && p.serial == drained
}

// waitsForPause reports whether a step must wait because of a [pause] or a hold. An [Await] waits until
// its transaction may begin. A [Drain] waits for the transactions that began before the pause with its
// name, and a [Hold] for large requests.
func (t *Table) waitsForPause(w *Waiter, kind Kind, name string) bool {
	switch kind {
	case Await:
		return len(t.pauses) > 0 || w.Step.Large && t.holdsLarge()
	case Drain:
		return !t.drain(name)
	case Hold:
		return !t.hold(w)
	default:
		return false
	}
}
