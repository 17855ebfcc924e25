package replicated

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/clock"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
)

const (
	// keptMarks is how many marks a copy keeps the digest of.
	keptMarks = 16
	// adoptionGrace is how long a comparison waits for a snapshot that may change the digest.
	adoptionGrace = 2 * time.Second
)

// machine is this node's copy of one partition. It implements [engine.State]. The goroutine of
// the partition's queue alone changes it, and runs all methods that do not say otherwise.
//
// The primary executes a command first, and logs it with its outcome (lead.go). The other
// copies execute committed entries, and check their answers (state.go).
//
// Invariant: state has the effects of the entries through done, and of those in ahead.
type machine[S StateMachine] struct {
	replica *engine.Replica
	all     *machines[S]
	queue   *queue
	// clock continues the time of the last command.
	clock clock.Steady
	// changed is announced when the fields under mu may have changed.
	changed engine.Changes

	// mu guards the next fields against readers outside of the queue.
	mu    sync.RWMutex
	state *state[S]
	// done describes the last committed entry that was processed.
	done  engine.Checkpoint
	marks []engine.Checkpoint
	// ahead has the commands that this node has executed as the primary, and that are not
	// committed yet.
	ahead []executed
	// settled is the last epoch for which the copy needs no state of another copy.
	settled uint64

	// begun is set when the state was read from the disk.
	begun bool
	// skipsRefusals is that field for each state that is built again.
	skipsRefusals uint64
	// warned has the present warnings about this copy.
	warned [problemKinds]string
	leading
	saving
	adopting
}

// executed is an entry that the primary has appended, with the digest after it.
type executed struct {
	partition.Entry
	sum engine.Sum
}

// change calls f with the lock, and then lets everything continue that waited for a change.
func (m *machine[S]) change(f func()) {
	m.mu.Lock()
	f()
	m.resolvePending()
	m.review()
	m.mu.Unlock()
	m.changed.Announce()
	m.serve()
}

// begin reads the state from the disk before the first command.
func (m *machine[S]) begin() {
	if m.begun {
		return
	}
	m.change(func() {
		m.load()
		m.findPending()
		m.doubt = fromDisk
	})
}

// load starts the copy from the snapshot on the disk.
func (m *machine[S]) load() {
	stored, _ := m.all.Checkpoint(m.replica.ID())
	m.done, m.marks, m.ahead, m.begun = stored, nil, nil, true
	m.state = m.rebuilt()
	m.observe(m.state.clock)
	m.saving = saving{saved: int(m.state.size)}
	m.all.activate(m)
}

// Replaced implements [engine.State].
func (m *machine[S]) Replaced(partition.Position) {
	m.change(func() {
		m.discardPending()
		m.load()
		m.doubt = none
	})
}

// AfterApplied implements [engine.State].
func (m *machine[S]) AfterApplied(f func()) { m.queue.add(f) }

// Logged implements [engine.State]. Only the primary answers views, so it has nothing to do.
func (m *machine[S]) Logged([]partition.Entry) {}

// Deposed implements [engine.State]. The next commits show what becomes of ahead.
func (m *machine[S]) Deposed() {}

// Commit implements [engine.State].
func (m *machine[S]) Commit(entries []partition.Entry) {
	size := 0
	for _, e := range entries {
		size += len(e.Data)
	}
	m.all.backlog.Add(int64(size))
	m.queue.add(func() {
		defer m.all.backlog.Add(-int64(size))
		m.begin()
		m.change(func() {
			for _, e := range entries {
				m.step(e)
			}
		})
		m.replica.Executed(m.done.LSN)
		m.committed(size)
	})
}

// step processes one committed entry.
func (m *machine[S]) step(e partition.Entry) {
	if len(m.ahead) > 0 && m.ahead[0].Epoch != e.Epoch { // another primary has replaced them
		m.ahead = nil
		m.rebuild()
	}
	switch {
	case len(m.ahead) == 0:
		m.follow(e)
		if m.done = m.state.checkpoint(); m.state.tainted {
			m.skipsRefusals = m.state.skipsRefusals
			m.rebuild()
		}
	case m.ahead[0].LSN == e.LSN:
		m.done = engine.Checkpoint{Position: e.Position(), Sum: m.ahead[0].sum}
		m.ahead[0] = executed{}
		m.ahead = m.ahead[1:]
	default: // a mark between commands
		m.done.Position = e.Position()
	}
	if len(e.Data) > 0 && e.Data[0] == entryVersion {
		m.lastUndecided = e.LSN
	}
	if len(e.Data) == 0 {
		m.marks = append(m.marks, m.done)
		m.marks = m.marks[max(0, len(m.marks)-keptMarks):]
	}
}

// follow executes an entry that this process has not executed as the primary.
func (m *machine[S]) follow(e partition.Entry) {
	running := m.state.stopped == nil
	if p := m.state.follow(e); p != nil && running {
		m.logPanic(p)
	}
	if len(e.Data) > 0 {
		m.observe(m.state.clock)
	}
	if m.state.lastCommand == e.LSN {
		m.doubt = inferred
		m.postponeRepair()
	}
}

func (m *machine[S]) logPanic(p *panicked) {
	m.all.log.Error(p.Error(), "partition", m.replica.ID(), "stack", string(p.stack))
}

// observe records the time of a command.
func (m *machine[S]) observe(clock uint64) {
	if clock > 0 {
		m.all.clock.Observe(clock)
		m.clock.Observe(clock)
	}
}

// rebuild replaces a state that has effects which the log will not have. The caller holds the lock.
func (m *machine[S]) rebuild() {
	m.state = m.rebuilt()
	m.pending.live = false
}

// rebuilt builds the state again from the snapshot, the log and ahead. If that is impossible,
// the result has stopped.
func (m *machine[S]) rebuilt() *state[S] {
	var unreadable error
	s, err := m.replay(m.ahead, func() (*state[S], error) {
		s, err := m.all.read(m.all.file(m.replica.ID()))
		if loss, _ := errors.AsType[*lossError](err); err == nil || loss != nil && loss.dropped {
			return s, err
		}
		// The log may still begin at the first entry. A version that has changed the format of
		// its snapshots recovers that way.
		m.all.log.Warn("cannot restore a snapshot; trying the log alone", "partition", m.replica.ID(), "err", err)
		unreadable = err
		return m.all.empty(), nil
	})
	if err != nil {
		s = m.all.empty()
		s.at, s.sum, s.unchecked = m.done.Position, m.done.Sum, true
		s.halt(fmt.Errorf("cannot build the state from the disk: start a version that reads this snapshot: %w", cmp.Or(unreadable, err)))
		for _, e := range m.ahead {
			_ = s.follow(e.Entry)
		}
	}
	return s
}

// replay returns the state from start, after the committed entries that it lacks and after ahead.
func (m *machine[S]) replay(ahead []executed, start func() (*state[S], error)) (*state[S], error) {
	for {
		s, err := start()
		if err != nil {
			return nil, err
		}
		s.skipsRefusals = m.skipsRefusals
		for entries, err := range m.replica.Logged(s.at.LSN, m.done.LSN) {
			if err != nil {
				return nil, err
			}
			for _, e := range entries {
				_ = s.follow(e)
			}
		}
		for _, e := range ahead {
			_ = s.follow(e.Entry)
		}
		if !s.tainted {
			return s, nil
		}
		m.skipsRefusals = s.skipsRefusals
	}
}

// DigestAt implements [engine.State]. It runs outside of the queue.
func (m *machine[S]) DigestAt(ctx context.Context, lsn uint64) (engine.Checkpoint, error) {
	if err := m.await(ctx, func() bool { return m.done.LSN >= lsn }); err != nil {
		return engine.Checkpoint{}, err
	}
	grace, cancel := context.WithTimeout(ctx, adoptionGrace)
	defer cancel()
	_ = m.await(grace, func() bool { return !m.state.unchecked || m.settled > 0 && !m.pending.foreign() }) // or compare without it
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.state.stopped != nil && m.state.unchecked {
		return engine.Checkpoint{}, m.state.stopped.cause
	}
	if m.done.LSN == lsn {
		return m.done, nil
	}
	for _, mark := range m.marks {
		if mark.LSN == lsn {
			return mark, nil
		}
	}
	return engine.Checkpoint{}, engine.ErrForgotten
}

var errStops = errors.New("this node stops")

// await waits until the state is loaded and a condition holds. It runs outside of the queue.
func (m *machine[S]) await(ctx context.Context, condition func() bool) error {
	for {
		changed := m.changed.Next()
		m.mu.RLock()
		holds := m.state != nil && condition()
		m.mu.RUnlock()
		if holds {
			return nil
		}
		select {
		case <-changed:
		case <-m.all.ctx.Done():
			return errStops
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// tick does the work that depends on time.
func (m *machine[S]) tick() {
	if len(m.readers) > 0 || m.settled != m.done.Epoch || m.state.stopped != nil {
		m.change(m.rewindForReaders)
	}
	m.saveOld()
}
