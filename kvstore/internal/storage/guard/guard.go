// Package guard keeps Badger's compactions from losing data, and rewrites the damaged blocks of its
// tables (mend.go).
//
// If Badger 4.9.6 cannot create one table of a compaction, it drops the error, installs the
// other tables and deletes the inputs. It has no hook for compactions, but it calls its
// logger from their goroutines. A [Guard] is that logger, and does this:
//
//  1. Before a compaction writes a table, the guard creates a flag file and keeps Badger
//     from deleting the present tables. Other compactions wait.
//  2. After the compaction, it compares the number of entries in the new tables with the
//     number that Badger has logged.
//  3. If they differ, it writes the missing keys again, from the inputs. It also restores
//     the tombstones that a merge within level zero has dropped too early.
//  4. It removes the flag file, and releases the inputs.
//
// Readers call [Guard.Check] after they have read, so they never use the state between the
// loss and its repair. If the process ends in that state, the flag file tells the next one
// that keys may be missing or outdated.
//
// A self-test finds the messages by which the guard follows a compaction. If this version of
// Badger lacks them, the guard does nothing, and [Guard.Problem] says so.
//
// Badger's recovery from a crash is not safe either. [Guard.Prepare] runs before it.
package guard

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dgraph-io/badger/v4"
)

// ErrOutdated is returned by [Guard.Check] for a transaction that may lack keys. A new
// transaction has them.
var ErrOutdated = errors.New("the transaction began before a repair")

const (
	// restoreTimeout limits the wait for lost keys. Their writes never end if Badger needs
	// another compaction to make room for them.
	restoreTimeout = time.Minute
	// markRetry is the delay before the flag file is written again.
	markRetry = 100 * time.Millisecond
	// stallTimeout is how long a compaction may build no table after a warning of Badger.
	stallTimeout = time.Minute
)

// Era counts how often lost keys were restored.
type Era uint64

// Owner connects a [Guard] to the user of the database.
type Owner struct {
	DB *badger.DB
	// Borrow returns an open read transaction, or nil if the owner is closing. The guard
	// cannot begin one: that waits for commits, which may wait for the compaction. Without
	// Borrow or a transaction, the guard detects lost keys, but cannot restore them.
	Borrow func() (txn *badger.Txn, release func())
	// Pace, unless nil, is called before a compaction writes a table. It may wait, to slow that down.
	Pace func(entries uint64)
	// Finished, unless nil, is called at the end of a compaction.
	Finished func()
	// Fail is called if lost keys cannot be restored. It returns the error for readers.
	Fail func(error) error
}

// Guard checks the compactions of one database. It implements [badger.Logger].
type Guard struct {
	dir  string
	log  *slog.Logger
	flag flagFile
	// formats and problem are the result of the self-test.
	formats      formats
	problem      error
	stallTimeout time.Duration

	mu sync.Mutex
	// idle is signalled when another compaction may begin.
	idle   sync.Cond
	paused bool
	owner  *Owner
	// running changes only while mu is held.
	running atomic.Pointer[compaction]
	// wasShallow is set if a compaction since the last merge within level zero was shallow. Only
	// the check of the running compaction uses it.
	wasShallow bool

	// written is the result of [Guard.Written].
	written atomic.Uint64
	// flattening is set during [Guard.CompactOnce].
	flattening atomic.Pointer[flattenCall]

	era     atomic.Uint64
	failure atomic.Pointer[error]
	// writes is locked exclusively while keys are restored.
	writes sync.RWMutex
}

// New returns the guard for the database in dir, which must not be open yet.
func New(dir string, log *slog.Logger) *Guard {
	g := &Guard{dir: dir, log: log, stallTimeout: stallTimeout}
	g.formats, g.problem = learnedFormats()
	g.idle.L = &g.mu
	g.flag.open(dir)
	return g
}

// Problem returns why the guard cannot check compactions with this version of Badger, or nil.
func (g *Guard) Problem() error { return g.problem }

// Pause waits for the running compaction, and holds later ones back until [Guard.Resume].
// It reports whether a compaction was not checked, also one of an earlier process. The
// caller must then verify its data, and call [Guard.Verified].
func (g *Guard) Pause() (unchecked bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.paused = true
	for g.running.Load() != nil {
		g.idle.Wait()
	}
	return g.Unchecked()
}

// Unchecked reports whether an earlier process may have ended during a compaction.
func (g *Guard) Unchecked() bool { return g.flag.has(uncheckedCompaction) }

// ExpectCrash makes [Guard.Unchecked] true for the next process, until [Guard.ExpectNoCrash]. A
// compaction can crash on a damaged block before the guard hears of it.
func (g *Guard) ExpectCrash() error { return g.flag.set(unmendedTables) }

// ExpectNoCrash undoes [Guard.ExpectCrash].
func (g *Guard) ExpectNoCrash() { g.flag.clear(unmendedTables) }

// Verified records that the caller knows what unchecked compactions have lost.
func (g *Guard) Verified() { g.flag.clear(uncheckedCompaction) }

// Resume lets compactions run. Without an owner, as while Badger opens, they are
// not checked.
func (g *Guard) Resume(owner *Owner) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.paused = false
	g.owner = owner
	g.idle.Broadcast()
}

// Written returns the number of entries that compactions have written so far.
func (g *Guard) Written() uint64 { return g.written.Load() }

// Era returns the current era. Call it before a transaction begins.
func (g *Guard) Era() Era { return Era(g.era.Load()) }

// Check returns nil if a transaction that began in the era has missed no key so far. Its
// open iterators miss none later, either. Check waits while keys are being restored.
func (g *Guard) Check(era Era) error {
	if c := g.running.Load(); c != nil && c.installed() {
		<-c.ended
	}
	if err := g.failure.Load(); err != nil {
		return *err
	}
	if era != g.Era() {
		return ErrOutdated
	}
	return nil
}

// Write calls commit while no keys are being restored. Every commit must go through it, or
// a restored key could replace a newer one. commit must not call [Guard.Check].
func (g *Guard) Write(commit func() error) error {
	g.writes.RLock()
	defer g.writes.RUnlock()
	if err := g.failure.Load(); err != nil {
		return *err
	}
	return commit()
}

// building is called before a compactor writes a table with some entries. A compactor builds
// several tables concurrently.
func (g *Guard) building(compactor int, entries uint64) {
	c := g.turn(compactor)
	c.begin.Do(func() {
		g.mark(runningCompaction)
		c.pin()
	})
	c.entries.Add(entries)
	g.written.Add(entries)
	if c.owner != nil && c.owner.Pace != nil {
		c.owner.Pace(entries)
	}
}

// turn waits until the compactor is the only one that works, and returns its compaction.
func (g *Guard) turn(compactor int) *compaction {
	g.mu.Lock()
	defer g.mu.Unlock()
	for {
		switch c := g.running.Load(); {
		case c != nil && c.compactor == compactor:
			return c
		case c == nil && !g.paused:
			g.running.Store(&compaction{compactor: compactor, owner: g.owner, ended: make(chan struct{})})
		default:
			g.idle.Wait()
		}
	}
}

// mark writes the flag file, and retries until it succeeds. While the process cannot write
// this file, it could not write tables either.
func (g *Guard) mark(why reason) {
	err := g.flag.set(why)
	if err != nil {
		g.log.Error("compactions wait until files can be written", "error", err)
	}
	for err != nil {
		<-time.After(markRetry)
		err = g.flag.set(why)
	}
}

// finished is called after a compaction has installed its tables, or has failed.
func (g *Guard) finished(compactor int) {
	c := g.running.Load()
	if c == nil || c.compactor != compactor {
		return // it built no table
	}
	g.finish(c)
}

// finish checks the running compaction, and lets the next one begin.
func (g *Guard) finish(c *compaction) {
	if c.finishing.Swap(true) {
		return
	}
	end := sync.OnceFunc(func() { close(c.ended) })
	g.wasShallow = g.wasShallow || c.shallow()
	if c.pinned() {
		defer c.unpin()
		g.repair(c, end)
	} else if g.Unchecked() || !c.provenComplete() { // after a stall, the database may be closed
		g.mark(uncheckedCompaction)
	}
	end()
	if c.owner != nil && c.owner.Finished != nil {
		c.owner.Finished()
	}
	if g.failure.Load() == nil {
		g.flag.clear(runningCompaction)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running.Store(nil)
	g.idle.Broadcast()
}

// repair restores what the compaction has lost. If that fails, end wakes the readers.
func (g *Guard) repair(c *compaction, end func()) {
	inputs, outputs, complete := c.result()
	if !complete {
		g.log.Error("a compaction could not write all its tables; restoring their keys. Check the disk and the limit of open files", "dir", g.dir)
	} else if !g.mayLackTombstones(c, inputs, outputs) {
		return
	}
	fail := func(err error) {
		err = c.owner.Fail(err)
		g.failure.Store(&err)
		end()
	}
	began := time.Now()
	timeout := time.AfterFunc(restoreTimeout, func() { fail(fmt.Errorf("not done after %v", restoreTimeout)) })
	defer timeout.Stop()
	g.mark(runningCompaction) // waits if the cause persists
	g.writes.Lock()
	defer g.writes.Unlock()
	keys, err := restore(c.owner.DB, inputs, outputs, complete)
	if err != nil {
		fail(err)
		return
	}
	if complete && keys == 0 {
		return
	}
	g.era.Add(1)
	g.log.Warn("restored the keys of the compaction; nothing is lost", "keys", keys, "took", time.Since(began))
}
