// Package logqueue keeps a log that stalls or breaks from holding up or ending a node.
//
// A call of a logger copies its line into a [Queue] and returns. One goroutine passes the lines
// to the real handlers, in order. It runs only while lines wait.
package logqueue

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"
)

// The limits of the lines that wait. Beyond them the queue drops the oldest lines, because the
// newest ones say why a node has stopped.
const (
	maxLines = 10_000
	maxBytes = 4 << 20
)

// Queue holds the lines that are not written yet. Its methods may be called concurrently.
type Queue struct {
	mu    sync.Mutex
	lines []line
	// bytes is the sum of the sizes of lines.
	bytes int
	// users counts the calls of New and Open that have no Close yet.
	users int
	// idle is closed when the writing goroutine ends. It is nil while there is none.
	idle chan struct{}
	// writing is true during a call of a handler.
	writing bool
	// awaitedSince is when a flush first found the current call running, or zero.
	awaitedSince time.Time
	dropped      uint64
	unreported   gap
}

// line is a record that shares no mutable data with the caller.
type line struct {
	to     *handler
	ctx    context.Context
	record slog.Record
	size   int
}

// gap describes dropped lines.
type gap struct {
	lines int
	// last is the newest of them. Its handler receives the report.
	last line
}

// New returns an empty queue. The caller must call [Queue.Close].
func New() *Queue { return &Queue{users: 1} }

// Open returns the queue that log writes to, or a new one if log is an ordinary logger. The
// caller must call [Queue.Close].
func Open(log *slog.Logger) *Queue {
	q := Of(log)
	if q == nil {
		return New()
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.users++
	return q
}

// Of returns the queue that log writes to, or nil if log is an ordinary logger.
func Of(log *slog.Logger) *Queue {
	if h, ok := log.Handler().(*handler); ok {
		return h.queue
	}
	return nil
}

// Dropped returns the number of lines that found no room, or that their handler failed to write.
func (q *Queue) Dropped() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

// add queues a line. After the last Close no flush will follow, so add flushes by itself.
func (q *Queue) add(l line) {
	q.mu.Lock()
	if l.size > maxBytes {
		q.drop(l)
	} else {
		q.lines = append(q.lines, l)
		q.bytes += l.size
		q.keepNewest(maxLines)
	}
	if q.idle == nil {
		q.idle = make(chan struct{})
		go q.run()
	}
	closed := q.users == 0
	q.mu.Unlock()
	if closed {
		q.Flush()
	}
}

// keepNewest drops the oldest lines until at most limit lines and maxBytes are left. The caller
// holds mu.
func (q *Queue) keepNewest(limit int) {
	for len(q.lines) > limit || q.bytes > maxBytes {
		q.drop(q.pop())
	}
}

// pop removes the oldest line. The caller holds mu.
func (q *Queue) pop() line {
	oldest := q.lines[0]
	q.lines[0] = line{}
	q.lines = q.lines[1:]
	q.bytes -= oldest.size
	return oldest
}

// drop counts a line as lost. The caller holds mu.
func (q *Queue) drop(l line) {
	q.dropped++
	q.unreported.lines++
	q.unreported.last = line{to: l.to, record: slog.NewRecord(l.record.Time, l.record.Level, "", 0)}
}

// run is the writing goroutine.
func (q *Queue) run() {
	for {
		holdSIGPIPE()
		q.writeAll()
		releaseSIGPIPE()
		if q.endIfEmpty() {
			return
		}
	}
}

// endIfEmpty records the end of the writing goroutine, unless more lines have arrived.
func (q *Queue) endIfEmpty() (ended bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) > 0 {
		return false
	}
	q.lines = nil
	close(q.idle)
	q.idle = nil
	return true
}

// writeAll writes lines until none waits.
func (q *Queue) writeAll() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) > 0 {
		next := q.pop() // before the report, which lets callers drop more lines
		q.reportGap()
		if q.write(next) != nil {
			q.drop(next)
		}
	}
	q.reportGap()
}

// reportGap logs how many lines were dropped since the last report, if any. If that fails, the
// next report includes them. The caller holds mu.
func (q *Queue) reportGap() {
	g := q.unreported
	if g.lines == 0 {
		return
	}
	q.unreported.lines = 0
	// The handler has accepted the level of the dropped line, and may refuse lower ones.
	level := max(slog.LevelWarn, g.last.record.Level)
	record := slog.NewRecord(g.last.record.Time, level, "log lines were dropped, because the log was not read in time or could not be written", 0)
	record.AddAttrs(slog.Int("dropped", g.lines))
	if q.write(line{to: g.last.to, ctx: context.Background(), record: record}) != nil {
		q.unreported.lines += g.lines
	}
}

// write passes a line to its handler. The caller holds mu, which write releases meanwhile.
func (q *Queue) write(l line) (err error) {
	q.writing = true
	q.mu.Unlock()
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the handler has panicked: %v", p)
		}
		q.mu.Lock()
		q.writing = false
		q.awaitedSince = time.Time{}
	}()
	return l.to.write(l.ctx, l.record)
}
