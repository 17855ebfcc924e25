package copies

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/replication"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// busyDelay is the longest delay before a busy source is asked again.
	busyDelay = 500 * time.Millisecond
	// sourceTimeout is how long a source may be silent before the copy looks
	// for another one. The data received so far are kept until then.
	sourceTimeout = 15 * time.Second
	// maxSpoilt is how many damaged chunks in a row end the attempt.
	maxSpoilt = 5
	// flushEvery is how often a copy is flushed. A crash loses at most this
	// much of its work.
	flushEvery = time.Second
)

// copyBackoff is the delay before a failed copy is retried.
var copyBackoff = sleep.Backoff{Min: 100 * time.Millisecond, Max: 10 * time.Second}

var (
	// errSuperseded is returned if this node no longer needs the snapshot.
	errSuperseded = errors.New("this node no longer needs the snapshot")
	// errRefused is returned if the data do not match the digest that the
	// source announced.
	errRefused = errors.New("the snapshot does not match its source")
)

// failureReasons are the metric labels of failed copies.
var failureReasons = map[error]string{
	errUnreachable: "unreachable", errSpoilt: "spoilt", errSnapshotGone: "gone", errDamagedSource: "source_damaged",
	errRefused: "digest", errSuperseded: "superseded",
}

func failureReason(err error) string {
	for kind, reason := range failureReasons {
		if errors.Is(err, kind) {
			return reason
		}
	}
	return "other"
}

// copySnapshot tries once to copy a snapshot for the replica and reports the
// result to it. After a failure it waits before it returns.
func (c *copying) copySnapshot(ctx context.Context, w wantedSnapshot) {
	m := c.manager
	c.note(func(f *migration.Facts) { f.Needed, f.Comparing, f.Source = true, false, w.from.Node })
	m.tally.DropEstimate(int(c.partition)) // it was for the log
	err := c.fetchWhenFree(ctx, w)
	if err == nil {
		c.mu.Lock()
		c.failures, c.facts.Needed, c.facts.Stalled = 0, false, ""
		c.mu.Unlock()
		return
	}
	var delay time.Duration
	if ctx.Err() == nil && !errors.Is(err, errBusy) {
		m.metrics.failed(err)
		committed := w.replica.Committed()
		c.mu.Lock()
		c.watchdog.Observe(time.Since(c.began), c.progress.Bytes, committed)
		c.watchdog.Failed(time.Since(c.began), err)
		delay = copyBackoff.Doubled(c.failures)
		c.failures++
		c.facts.Stalled = fmt.Sprintf("%v; the next attempt starts within %v", err, delay)
		c.mu.Unlock()
		m.log.Warn("cannot copy a snapshot", "partition", c.partition, "from", w.from.Node, "err", err)
	}
	_ = sleep.For(ctx, delay)
	c.note(func(f *migration.Facts) { f.Needed, f.Busy, f.Stalled = false, false, "" })
	w.replica.SnapshotFailed()
}

// fetch copies the snapshot and installs it as the replica's data.
func (c *copying) fetch(ctx context.Context, w wantedSnapshot) error {
	m := c.manager
	// A copy that cannot begin takes no slot, and no snapshot that would fill the source's disk.
	if err := c.withSpace(ctx, "", func() error { return nil }); err != nil {
		return err
	}
	if err := c.acquireSlot(ctx); err != nil {
		return err
	}
	defer c.releaseSlot()
	// If the partition has returned to this node, the deletion of its earlier data would also
	// delete a partial copy.
	if err := w.replica.Settle(ctx); err != nil {
		return err
	}
	from, l, err := c.begin(ctx, w.from)
	if err != nil {
		return err
	}
	c.hold(from, l.Origin().Pin)
	c.loaded(l)
	err = c.pull(ctx, from, l)
	if err == nil {
		err = l.Flush()
	}
	if from.freed {
		// The next snapshot can begin while this one is installed.
		c.releaseSlot()
		m.announceFreed(from.peer.Node)
	}
	if err == nil {
		err = c.install(ctx, w.replica, l)
	}
	switch {
	case err == nil:
		c.mu.Lock()
		c.taken = true
		c.mu.Unlock()
		_ = from.keep(ctx, l.Origin().Pin, true) // if this fails, the next periodic keep repeats it
		return nil
	case errors.Is(err, ErrFailed):
		m.node.Fail(err)
		l.Abort()
		return err
	case m.ctx.Err() != nil, ctx.Err() == nil && (errors.Is(err, errUnreachable) || errors.Is(err, errSpoilt)):
		return errors.Join(err, l.Suspend())
	default:
		l.Abort()
		c.releaseSnapshot()
		return err
	}
}

// begin resumes a partial copy if its source still holds the snapshot.
// Otherwise it opens a new snapshot on the member from.
func (c *copying) begin(ctx context.Context, from partition.Member) (*source, Loader, error) {
	s := c.source(replication.Peer{Node: from.Node, Store: from.Store})
	before, l, err := c.resume(ctx, s)
	if err != nil || l != nil {
		return before, l, err
	}
	o, err := s.hold(ctx, c.standing().Urgent)
	if err != nil {
		return nil, nil, err
	}
	o.Incarnation = c.member.Incarnation
	if l, err = c.manager.storage.Load(c.partition, o); err != nil {
		s.release(ctx, o.Pin)
		return nil, nil, err
	}
	c.mu.Lock()
	c.resumed = 0
	c.mu.Unlock()
	return s, l, nil
}

func (c *copying) source(p replication.Peer) *source {
	return &source{manager: c.manager, peer: p, partition: c.partition, heard: c.heard}
}

// resume returns no loader if there is no partial copy to resume. If the source
// does not answer, the partial copy is kept only if present is the same source.
// The error is then returned, so that the caller retries.
func (c *copying) resume(ctx context.Context, present *source) (*source, Loader, error) {
	l, err := c.manager.storage.Resume(c.partition)
	if errors.Is(err, ErrNotFound) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	o := l.Origin()
	s := c.source(replication.Peer{Node: o.Node, Store: o.Store})
	err = errSnapshotGone
	if o.Incarnation == c.member.Incarnation {
		err = s.keep(ctx, o.Pin, false)
	}
	switch {
	case err == nil:
		c.mu.Lock()
		c.resumed = l.Loaded().Bytes
		c.facts.Source = o.Node
		c.mu.Unlock()
		c.manager.metrics.resumed.Add(float64(l.Loaded().Bytes))
		return s, l, nil
	case ctx.Err() != nil, errors.Is(err, errUnreachable) && s.peer == present.peer:
		return nil, nil, errors.Join(err, l.Suspend())
	default:
		l.Abort()
		return nil, nil, nil
	}
}

// received is a chunk that was received and is not yet written. It points into
// buf.
type received struct {
	chunk Chunk
	buf   []byte
	// written is closed when a large chunk is written. It is nil for other chunks.
	written chan struct{}
}

// chunksAhead is how many chunks are fetched while one is written.
const chunksAhead = 3

// largeChunkBytes is the size above which nothing is fetched while a chunk is written, and its
// buffer is not reused. So a copy holds one large value in memory at a time.
const largeChunkBytes = 4 << 20

// pull copies all remaining chunks.
func (c *copying) pull(ctx context.Context, from *source, l Loader) error {
	ctx, cancel := context.WithCancel(ctx)
	chunks := make(chan received, chunksAhead-1)
	free := make(chan []byte, chunksAhead+1)
	for range chunksAhead + 1 {
		buf, _ := chunkBuffers.Get().(*[]byte)
		free <- *buf
	}
	var failed error
	after := bytes.Clone(l.Loaded().Cursor)
	go func() {
		defer close(chunks)
		failed = c.read(ctx, from, l.Origin().Pin, after, chunks, free)
	}()
	err := c.write(ctx, l, chunks, free)
	cancel()
	for range chunks { // wait until the reader has ended
	}
	close(free)
	for buf := range free {
		reuse(&buf)
	}
	if err != nil {
		return err
	}
	return failed
}

// read receives one chunk after another. It asks again for chunks that were lost or
// damaged.
func (c *copying) read(ctx context.Context, from *source, pin string, after []byte, chunks chan<- received, free <-chan []byte) error {
	remote := &chunkReader{from: from, pin: pin, after: after}
	defer remote.hangUp()
	var buf []byte
	holds := false // whether buf is ours; it may be nil at first
	heard, spoilt := time.Now(), 0
	for {
		if c.standing().Paused {
			remote.hangUp()
			if err := c.yield(ctx); err != nil {
				return err
			}
			heard = time.Now()
		}
		if !holds {
			select {
			case buf = <-free:
				holds, heard = true, time.Now()
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		asked := time.Now()
		c.owed(true)
		chunk, filled, err := remote.next(ctx, buf)
		c.owed(false)
		buf = filled
		switch {
		case err == nil && chunk == nil:
			return nil
		case err == nil:
			c.stall("")
			spoilt = 0
			if err := pass(ctx, chunks, received{chunk: chunk, buf: buf}); err != nil {
				return err
			}
			holds = false
			continue
		case errors.Is(err, errSpoilt):
			if spoilt++; spoilt >= maxSpoilt {
				return err
			}
		case !errors.Is(err, errUnreachable) && !errors.Is(err, errBusy), asked.Sub(heard) > sourceTimeout, !from.present():
			return err
		}
		c.manager.metrics.repeated.Inc()
		c.stall(err.Error())
		if err := sleep.For(ctx, copyBackoff.Min); err != nil {
			return err
		}
	}
}

// pass hands a chunk to the goroutine that writes. It waits until a large one is written.
func pass(ctx context.Context, chunks chan<- received, got received) error {
	if len(got.buf) > largeChunkBytes {
		got.written = make(chan struct{})
	}
	select {
	case chunks <- got:
	case <-ctx.Done():
		return ctx.Err()
	}
	if got.written == nil {
		return nil
	}
	select {
	case <-got.written:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// yield gives up the slot during a pause and waits for a new one.
func (c *copying) yield(ctx context.Context) error {
	c.releaseSlot()
	return c.acquireSlot(ctx)
}

// write adds the chunks to the loaded data.
func (c *copying) write(ctx context.Context, l Loader, chunks <-chan received, free chan<- []byte) error {
	flush := time.NewTicker(flushEvery)
	defer flush.Stop()
	for {
		select {
		case got, ok := <-chunks:
			if !ok {
				return nil
			}
			if err := c.withSpace(ctx, l.Origin().Node, func() error { return l.Add(got.chunk) }); err != nil {
				return err
			}
			c.loaded(l)
			if got.written != nil {
				close(got.written)
				got.buf = nil
			}
			free <- got.buf
		case <-flush.C:
			if err := l.Flush(); err != nil {
				return err
			}
		}
	}
}

// install makes the loaded data the data of the partition, at a moment when no
// entry from before the snapshot can be applied over it.
func (c *copying) install(ctx context.Context, r Replica, l Loader) error {
	var taken atomic.Bool
	done := make(chan error, 1)
	r.AfterApplied(func() {
		if !taken.Swap(true) {
			done <- c.commit(r, l)
		}
	})
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		if taken.Swap(true) {
			return <-done
		}
		return ctx.Err()
	}
}

// commit replaces the data of the partition, unless the replica no longer needs the snapshot.
func (c *copying) commit(r Replica, l Loader) error {
	at := l.Origin().Base
	if at.LSN <= r.Committed() || c.manager.node.Replica(c.partition) != r {
		return errSuperseded
	}
	if err := l.Commit(); err != nil {
		if errors.Is(err, ErrCorrupt) {
			return fmt.Errorf("%w: %w", errRefused, err)
		}
		return err
	}
	r.SnapshotLoaded(at)
	c.manager.metrics.loaded.Inc()
	c.manager.log.Info("snapshot loaded", "partition", c.partition, "lsn", at.LSN)
	return nil
}
