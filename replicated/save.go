package replicated

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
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
	// logSegmentBytes is the size of a file of the log. 0 selects the default of the engine.
	logSegmentBytes int64
)

const (
	// smallBytes is the size of a snapshot that is cheap to try or to send as a precaution.
	smallBytes = 4 << 20
	// trialRest is the time between two trials, as a multiple of the time that one takes.
	trialRest = 500
)

// saving is what a machine knows about its snapshots.
type saving struct {
	// unsaved is the size of the commands since the last snapshot, which took saved bytes.
	unsaved, saved int
	pending        pending
	// lastUndecided is the LSN of the last command that was logged without its outcome.
	lastUndecided uint64
	// commits counts the groups of committed commands, and tried those before the last trial.
	commits, tried int
	// nextTrial is the earliest time of a trial by the clock. failed is set if the last snapshot
	// was useless. The next one then waits for that time too.
	nextTrial time.Time
	failed    bool
}

// pending describes a snapshot in a second file, which may have entries that are not committed.
// It becomes the snapshot of the copy when its last entry is. It comes from the primary's own
// state, from the end of the log at the last stop, or from another copy.
type pending struct {
	header // zero if there is none
	// live is set if the state in memory has continued from this snapshot.
	live bool
	// fetched is set if another copy has written it, whose state has this shape.
	fetched bool
	shape   uint64
	// covers is the LSN through which the snapshot may replace commands that Apply does not know.
	covers uint64
}

func (p pending) foreign() bool { return p.at.LSN > 0 && !p.live }

func (m *machine[S]) pendingFile() string { return m.all.file(m.replica.ID()) + pendingSuffix }

// committed saves the state when enough commands have gathered. It tries a snapshot after the
// first commands and then at growing intervals, so that a loss shows in a short test.
func (m *machine[S]) committed(size int) {
	if m.unsaved += size + 1; size == 0 {
		return
	}
	m.commits++
	switch {
	case m.unsaved >= max(minSaveBytes, m.saved):
		m.saveSoon()
	case m.commits >= 2*m.tried:
		m.trial()
	}
}

// saveOld writes a snapshot if the node's log has to keep commands of this partition that are
// older than maxLogBytes, or commands from before an upgrade, whose answers no replay could check.
// Otherwise it tries one, if commands were executed since the last trial.
func (m *machine[S]) saveOld() {
	switch stored, _ := m.all.Checkpoint(m.replica.ID()); {
	case uint64(m.replica.UnstoredLog()) > maxLogBytes, m.lastUndecided > stored.LSN && m.all.logsOutcomes():
		m.saveSoon()
	case m.commits > m.tried && !time.Now().Before(m.nextTrial):
		m.trial()
	}
}

// saveSoon saves the state, unless a snapshot is under way or has just failed.
func (m *machine[S]) saveSoon() {
	if m.pending.at.LSN == 0 && m.state.stopped == nil && !m.justFailed() {
		m.change(func() {
			if m.save() == nil { // save reports its errors
				m.checkDeterminism()
			}
		})
	}
}

// size returns the size of the last snapshot that was saved or tried.
func (m *machine[S]) size() int { return max(m.saved, m.state.appBytes) }

func (m *machine[S]) justFailed() bool { return m.failed && time.Now().Before(m.nextTrial) }

// trial checks a snapshot in memory. A large state is checked only when it is saved.
func (m *machine[S]) trial() {
	if m.state.stopped != nil || m.size() > smallBytes {
		return
	}
	m.change(func() { // with the lock, because views may fill caches
		var b bytes.Buffer
		began := time.Now()
		m.judge(began, m.all.try(m.state.app, &b))
		if m.state.appBytes = b.Len(); !m.failed {
			m.checkDeterminism()
		}
	})
}

// judge records the result of a snapshot.
func (m *machine[S]) judge(began time.Time, err error) {
	m.tried, m.failed = m.commits, err != nil
	m.nextTrial = time.Now().Add(max(tickEvery/2, trialRest*time.Since(began)))
	loss, lossy := errors.AsType[*lossError](err)
	switch {
	case err == nil:
		m.report(snapshotProblem, "")
	case lossy:
		m.report(snapshotProblem, "no snapshot is used and the log keeps growing, because "+loss.reason)
	case errors.Is(err, syscall.ENOSPC):
		m.nextTrial = time.Now().Add(tickEvery)
		m.all.log.Error("a snapshot waits for disk space", "partition", m.replica.ID(), "err", err)
	default:
		m.fail(err)
	}
}

// fail stops this node, because its disk has failed.
func (m *machine[S]) fail(err error) {
	m.replica.Fail(fmt.Errorf("partition-%d: cannot write a snapshot: %w", m.replica.ID(), err))
}

var errNoState = errors.New("this copy has stopped, or is being replaced")

// save writes the state as the pending snapshot, if that restores all of it. The caller holds
// the lock.
func (m *machine[S]) save() error {
	if m.state.stopped != nil || !m.all.isActive(m) {
		return errNoState
	}
	began := time.Now()
	h, err := m.state.write(m.pendingFile())
	if m.judge(began, err); err == nil {
		m.pending = pending{header: h, live: true}
	}
	return err
}

// findPending takes up the snapshot that the last process has left.
func (m *machine[S]) findPending() {
	if h, err := verifyFile(m.pendingFile()); err == nil {
		m.pending = pending{header: h, covers: h.at.LSN}
	}
}

func (m *machine[S]) discardPending() {
	m.pending = pending{}
	_ = remove(m.pendingFile()) // a file that stays is checked against the log again
}

// resolvePending installs the pending snapshot when its last entry is committed, and discards it
// when that can no longer happen. The caller holds the lock.
func (m *machine[S]) resolvePending() {
	p, id := m.pending, m.replica.ID()
	if p.at.LSN == 0 || m.done.LSN < p.at.LSN && m.done.Epoch <= p.at.Epoch || !m.all.isActive(m) {
		return
	}
	stored, _ := m.all.Checkpoint(id)
	outdated := m.state.stopped != nil && m.state.stopped.unknown.LSN > p.covers && !p.live
	if p.at.LSN > m.done.LSN || p.at.LSN < stored.LSN || !m.replica.Holds(p.at) || outdated || !p.live && !m.continueFromPending() {
		m.discardPending()
		return
	}
	m.pending = pending{}
	if err := rename(m.pendingFile(), m.all.file(id)); err != nil {
		m.fail(err)
		return
	}
	m.unsaved, m.saved = 0, int(p.size)
	m.all.stored(id, p.header)
	m.replica.Stored(p.at.LSN)
}

// continueFromPending replaces the state with the pending snapshot and the commands after it.
func (m *machine[S]) continueFromPending() bool {
	s, err := m.replay(nil, func() (*state[S], error) {
		s, err := m.all.read(m.pendingFile())
		if err == nil && m.pending.fetched {
			err = m.mayAdopt(s)
		}
		return s, err
	})
	_, m.unreadable = errors.AsType[*lossError](err)
	if err != nil {
		m.all.log.Warn("cannot continue from a snapshot", "partition", m.replica.ID(), "err", err)
		return false
	}
	if m.state.stopped != nil && m.reported && s.stopped == nil {
		m.all.log.Info("a copy that had stopped was repaired from a snapshot", "partition", m.replica.ID(), "lsn", s.at.LSN)
	}
	if s.sum != m.done.Sum {
		m.marks = nil
	}
	m.rewind(s)
	m.done, m.doubt = s.checkpoint(), none
	if m.observe(s.clock); s.lastCommand > 0 {
		m.doubt = inferred
	} else if !m.pending.fetched {
		m.doubt = fromDisk
	}
	return true
}

// open returns a file with the present state, for another copy. The caller holds the lock.
func (m *machine[S]) open() (*os.File, error) {
	if !m.all.isActive(m) {
		name := m.all.file(m.replica.ID()) + retiredSuffix
		if _, err := m.state.write(name); err != nil {
			return nil, err
		}
		defer func() { _ = remove(name) }() // the open file can still be read
		return os.Open(name)
	}
	if stored, ok := m.all.Checkpoint(m.replica.ID()); ok && stored.Position == m.state.at {
		if f, _, err := m.all.open(m.replica.ID()); err == nil {
			return f, nil
		}
	}
	if m.pending.at != m.state.at || !m.pending.live {
		if err := m.save(); err != nil {
			return nil, err
		}
	}
	return os.Open(m.pendingFile())
}

// refresh saves the state unless the disk has it, and waits for a short time until that snapshot
// is committed. It runs outside of the queue.
func (m *machine[S]) refresh() {
	ctx, cancel := context.WithTimeout(m.all.ctx, refreshTimeout)
	defer cancel()
	j := newJob(func() {
		if stored, _ := m.all.Checkpoint(m.replica.ID()); stored.Sum != m.state.sum {
			m.saveSoon()
		}
	})
	if m.queue.add(j.run); j.wait(ctx, m.all.ctx) == nil {
		_ = m.await(ctx, func() bool { return !m.pending.live }) // or the last snapshot serves
	}
}

// saveAtStop saves the effects of the whole log, so that the next version of the program
// executes none of it. The end of the log may not be committed yet, so it gets its own snapshot.
func (m *machine[S]) saveAtStop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pending.foreign() && m.pending.at.LSN >= m.lastLSN() {
		return
	}
	stored, _ := m.all.Checkpoint(m.replica.ID())
	if len(m.ahead) == 0 && stored.Sum != m.state.sum && m.save() == nil {
		m.resolvePending()
		stored.Sum = m.state.sum
	}
	if len(m.ahead) > 0 && !m.replica.Holds(m.state.at) { // another primary has replaced them
		m.ahead = nil
		m.rebuild()
	}
	for _, e := range m.replica.Uncommitted() {
		if e.LSN > m.state.at.LSN {
			_ = m.state.follow(e)
		}
	}
	if stored.Sum != m.state.sum && !m.state.tainted {
		_ = m.save() // save reports its errors
	}
	m.state.halt(errStops) // it is no longer the committed state
}

// lastLSN returns where the log ends.
func (m *machine[S]) lastLSN() uint64 { return m.done.LSN + uint64(len(m.replica.Uncommitted())) }
