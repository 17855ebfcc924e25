package txn

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Between calls f at a time when every transaction has either finished in all partitions, or has
// written nothing. name must be unique. Two calls return the same mark only if no transaction has
// written outside its home between them. After an error, what f has read may contain parts of
// transactions.
func Between(cluster Cluster, partitions int, name string, f func() error) (mark string, err error) {
	all := pauser{cluster: cluster, name: name, positions: make([]partition.Position, partitions)}
	err = all.pauseAndDrain()
	if err == nil {
		err = f()
	}
	resumed, resumeErr := all.send(Resume)
	if err := cmp.Or(err, resumeErr); err != nil {
		return "", err
	}
	var decided []byte
	for _, s := range resumed {
		if !s.confirmed {
			return "", api.Errorf(api.CodeUnavailable, "partition-%d: its transactions did not stay paused: retry", s.Partition)
		}
		decided = appendPosition(decided, s.position)
	}
	sum := sha256.Sum256(decided)
	return hex.EncodeToString(sum[:16]), nil
}

// pauser sends the steps of one pause to all partitions.
type pauser struct {
	cluster Cluster
	name    string
	// serials has the position in each partition's last answer, which the next step carries back.
	positions []partition.Position
}

func (p *pauser) pauseAndDrain() error {
	if _, err := p.send(Pause); err != nil {
		return err
	}
	_, err := p.send(Drain)
	return err
}

// send executes a step in each partition, and returns the first error.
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

// pause is a time in which a home begins no transaction.
type pause struct {
	// serial has the epoch and the number of the pause. A late copy of a step can begin another
	// pause with the same name.
	serial partition.Position
	// until is the tick at which the pause ends by itself.
	until uint64
	// drained is set when all earlier transactions have finished.
	drained bool
}

// pause begins a pause, unless a repeated step has done so.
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

// drain reports whether a [Drain] may end: because the home is quiet, or because the pause is over.
func (t *Table) drain(name string) bool {
	p := t.pauses[name]
	if p == nil {
		return true
	}
	p.drained = len(t.running) == 0 && !slices.ContainsFunc(t.decisions, (*decision).unfinished)
	return p.drained
}

// drainedPause returns the serial of a pause, or zero unless it lasts and is drained.
func (t *Table) drainedPause(name string) partition.Position {
	if p := t.pauses[name]; p != nil && p.drained {
		return p.serial
	}
	return partition.Position{}
}

// resume ends a pause, and reports whether it is still the one that was drained.
func (t *Table) resume(name string, drained partition.Position) (lasted bool) {
	p := t.pauses[name]
	delete(t.pauses, name)
	t.changed()
	return p != nil && p.serial == drained
}

// waitsForPause reports whether a step waits for the pauses to end, or for its own to drain.
func (t *Table) waitsForPause(kind Kind, name string) bool {
	switch kind {
	case Await:
		return len(t.pauses) > 0
	case Drain:
		return !t.drain(name)
	default:
		return false
	}
}
