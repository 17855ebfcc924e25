package replicated

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
)

// Tests change these before they start a node.
var (
	// maxLogBytes is how much of the node's log is kept for a partition that has only
	// a few commands in it.
	maxLogBytes uint64 = 64 << 20
	// A snapshot is written when the commands since the last one take as much as that
	// snapshot did, and at least minSaveBytes.
	minSaveBytes = 4 << 20
	// retainLogBytes is how much of the log is kept for replicas that are behind.
	retainLogBytes int64 = 256 << 20
)

// keptMarks is how many marks a copy keeps the digest of.
const keptMarks = 16

// result is the outcome of a command for the caller of Update.
type result struct {
	answer answer
	// err is ErrOutcomeUnknown, or nil if there is an answer.
	err error
}

// machine is this node's copy of one partition: the user's state machine, and what the
// package adds to it. It implements [engine.State]. The goroutine of the partition's
// queue executes the commands; it alone changes the state.
type machine[S StateMachine] struct {
	replica *engine.Replica
	all     *machines[S]
	queue   *queue
	// clock continues the time of the last command.
	clock engine.SteadyClock

	// waiting has the callers of Update, by the LSN of their commands. The lock of the
	// replica guards it.
	waiting map[uint64]chan result

	// executed is announced after each group of commands.
	executed engine.Changes

	mu    sync.RWMutex
	state S
	known answers
	// done describes the state: the last entry, the number of commands and their
	// digest, and the time of the last one.
	done  header
	marks []engine.Checkpoint

	// Only the goroutine of the queue uses the rest. begun is set when the state was
	// read from the disk. failed is set when this node must stop: the state then lacks a
	// command, and must not be saved.
	begun, failed bool
	// unsaved is the size of the commands since the last snapshot, which took saved
	// bytes.
	unsaved, saved int
}

// fail stops this node.
func (m *machine[S]) fail(err error) {
	m.failed = true
	m.replica.Fail(fmt.Errorf("partition-%d: %w", m.replica.ID(), err))
}

// begin reads the state from the disk before the first command.
func (m *machine[S]) begin() {
	if !m.begun && !m.failed {
		m.restore()
	}
}

func (m *machine[S]) restore() {
	state, known, h, err := restore(m.all.file(m.replica.ID()), m.all.create)
	if err != nil {
		m.fail(err)
		return
	}
	m.mu.Lock()
	m.state, m.known, m.done, m.marks = state, known, h, nil
	m.mu.Unlock()
	m.begun = true
	m.all.activate(m)
	m.unsaved, m.saved = 0, int(h.size)
	m.executed.Announce()
}

// Commit implements [engine.State].
func (m *machine[S]) Commit(entries []partition.Entry) {
	callers := make([]chan result, len(entries))
	size := 0
	for i, e := range entries {
		callers[i] = m.waiting[e.LSN]
		delete(m.waiting, e.LSN)
		size += len(e.Data)
	}
	m.all.backlog.Add(int64(size))
	m.queue.add(func() {
		defer m.all.backlog.Add(-int64(size))
		m.execute(entries, callers, size)
	})
}

// Deposed implements [engine.State].
func (m *machine[S]) Deposed() {
	for _, caller := range m.waiting {
		caller <- result{err: errInterrupted}
	}
	clear(m.waiting)
}

// AfterApplied implements [engine.State].
func (m *machine[S]) AfterApplied(f func()) { m.queue.add(f) }

// Replaced implements [engine.State].
func (m *machine[S]) Replaced() { m.restore() }

// execute executes committed commands and answers their callers.
func (m *machine[S]) execute(entries []partition.Entry, callers []chan result, size int) {
	m.begin()
	for i, e := range entries {
		var r result
		if !m.failed {
			r.answer = m.step(e)
		}
		if m.failed {
			r.err = errInterrupted
		}
		if callers[i] != nil {
			r.answer = r.answer.clone()
			callers[i] <- r
		}
	}
	if m.failed {
		return
	}
	last := entries[len(entries)-1].LSN
	m.executed.Announce()
	m.replica.Executed(last)
	if m.unsaved += size + 1; m.unsaved >= max(minSaveBytes, m.saved) {
		m.save()
	}
}

// step executes one entry.
func (m *machine[S]) step(e partition.Entry) (a answer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(e.Data) > 0 {
		c, err := decodeEntry(e.Data)
		if err == nil {
			a, err = m.apply(c)
		}
		if err != nil {
			m.fail(fmt.Errorf("entry %d: %w", e.LSN, err))
			return a
		}
	}
	m.done.at = e.Position()
	if len(e.Data) == 0 {
		m.marks = append(m.marks, m.checkpoint())
		m.marks = m.marks[max(0, len(m.marks)-keptMarks):]
	}
	return a
}

// now returns the time for a new command. If earlier commands are ahead of the cluster's
// clock, it continues their time, which would otherwise stand still.
func (m *machine[S]) now() uint64 { return max(m.all.clock.Now(), m.clock.Now()) }

// apply executes a command, unless it repeats an earlier one.
func (m *machine[S]) apply(c entry) (a answer, err error) {
	m.all.clock.Observe(c.clock)
	m.done.clock = max(m.done.clock, c.clock)
	m.clock.Observe(m.done.clock)
	m.known.expire(m.done.clock)
	request := request{c.key, c.id}
	if known, ok := m.known.get(request); ok && c.id != "" {
		return known, nil
	}
	data, err := call(m.state, Command{Key: c.key, Data: bytes.Clone(c.data), Time: time.UnixMilli(int64(m.done.clock)).UTC()})
	switch {
	case errors.Is(err, ErrUnknownCommand):
		return a, err
	case err != nil:
		a = answer{Refused: true, Refusal: err.Error()}
	default:
		a = answer{Data: data}
	}
	if c.id != "" {
		m.known.add(request, a.clone(), m.done.clock)
	}
	m.done.sum.Count++
	m.done.sum.Digest = digest(m.done.sum.Digest, a)
	return a, nil
}

// call calls Apply. A panic counts as a refusal: otherwise one command would stop all
// nodes, and again at each restart.
func call(state StateMachine, c Command) (data []byte, err error) {
	defer func() {
		if p := recover(); p != nil {
			data, err = nil, fmt.Errorf("StateMachine.Apply panicked: %v", p)
		}
	}()
	return state.Apply(c)
}

// digest adds an answer to the digest of all answers. The text of a refusal does not
// count, because that of a panic can differ between nodes.
func digest(before uint64, a answer) uint64 {
	b := binary.LittleEndian.AppendUint64(make([]byte, 0, 9+len(a.Data)), before)
	if a.Refused {
		b = append(b, 1)
	}
	return xxhash.Sum64(append(b, a.Data...))
}

// checkpoint describes the present state. The caller holds m.mu.
func (m *machine[S]) checkpoint() engine.Checkpoint {
	return engine.Checkpoint{Position: m.done.at, Sum: m.done.sum}
}

// DigestAt implements [engine.State].
func (m *machine[S]) DigestAt(ctx context.Context, lsn uint64) (engine.Checkpoint, error) {
	if err := m.reach(ctx, lsn); err != nil {
		return engine.Checkpoint{}, err
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.done.at.LSN == lsn {
		return m.checkpoint(), nil
	}
	for _, mark := range m.marks {
		if mark.LSN == lsn {
			return mark, nil
		}
	}
	return engine.Checkpoint{}, engine.ErrForgotten
}

// reach waits until the entry at lsn is executed.
func (m *machine[S]) reach(ctx context.Context, lsn uint64) error {
	for {
		changed := m.executed.Next()
		m.mu.RLock()
		reached := m.done.at.LSN >= lsn
		m.mu.RUnlock()
		if reached {
			return nil
		}
		select {
		case <-changed:
		case <-m.all.ctx.Done():
			return errors.New("this node stops")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// save writes a snapshot. It runs in the queue.
func (m *machine[S]) save() {
	id := m.replica.ID()
	if m.unsaved == 0 || m.failed || !m.all.isActive(m) {
		return
	}
	h, err := writeSnapshot(m.all.file(id), m.done, func(w io.Writer) error { return writeBody(w, m.state, &m.known) })
	switch {
	case errors.Is(err, syscall.ENOSPC):
		m.all.log.Error("a snapshot waits for disk space", "partition", id, "err", err)
		m.unsaved = 1 // do not try again after each command
		return
	case err != nil:
		m.fail(fmt.Errorf("cannot write a snapshot: %w", err))
		return
	}
	m.unsaved, m.saved = 0, int(h.size)
	m.all.stored(id, h)
	m.replica.Stored(h.at.LSN)
}

// saveOld writes a snapshot if the node's log has to keep commands of this partition
// that are older than maxLogBytes. It runs in the queue.
func (m *machine[S]) saveOld() {
	if uint64(m.replica.UnstoredLog()) > maxLogBytes {
		m.save()
	}
}
