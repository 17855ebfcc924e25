package binaryconn

import (
	"net"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// This file keeps a client that sends or reads slowly from delaying the other clients of its node.

const (
	// maxQueuedFrames is the size of the unsent short responses from which the node reads no further requests.
	maxQueuedFrames = 1 << 20
	// standbyAfter is how long a write may keep the requests of its connection from running.
	standbyAfter = 20 * time.Millisecond
)

var errNoBuffers = api.Errorf(api.CodeUnavailable, "this node has no memory for the request now, and has not executed it: retry")

// evictor is the [admission.Client] of a connection.
type evictor struct{ conn net.Conn }

// Wake does nothing, because a binary connection never waits for memory.
func (evictor) Wake() {}

// Evict closes the connection below TLS, which would wait to announce the end.
func (e evictor) Evict() {
	conn := e.conn
	if secure, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = secure.NetConn()
	}
	conn.Close()
}

// nextFrame is [reader.next] for a node. It counts the parts of a client's request, and discards the request if
// the node has no memory for them. To wait instead would also stop the pings and the other requests.
func (s *Served) nextFrame(in *reader) (k kind, id uint64, body []byte, err error) {
	parts := len(in.multipart.parts)
	if parts == 0 || s.fromNode {
		return in.next()
	}
	s.input.BeginTransfer()
	k, id, body, err = in.next()
	s.input.EndTransfer(max(0, len(in.multipart.parts)-parts) * frameBytes)
	if len(in.multipart.parts)*frameBytes > admission.IdleBuffers && !s.input.MakeRoom(frameBytes) {
		in.multipart.parts = nil
		in.multipart.discards = true
	}
	s.input.SetBuffered(len(in.multipart.parts) * frameBytes)
	return k, id, body, err
}

// backlog counts the unsent responses of a [writer], whose lock guards it.
type backlog struct {
	reservation admission.Reservation
	evictable   bool
	// taken is signalled when a write takes the queued frames.
	taken sync.Cond
}

// congested reports whether the backlog holds more memory than is left for the other connections.
func (w *writer) congested() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := &w.backlog.reservation
	return !r.MakeRoom(r.Buffered()) && r.Buffered() > 0
}

// awaitShortBacklog blocks while the client leaves many short responses unread.
func (w *writer) awaitShortBacklog() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.writing && len(w.frames) > maxQueuedFrames {
		w.backlog.taken.Wait()
	}
}

// releaseBacklog stops counting the responses of a connection that has ended.
func (w *writer) releaseBacklog() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.backlog.reservation.Release()
	w.backlog = nil
}

// The caller of the following three methods holds the lock. They do nothing at the client's end.

func (w *writer) countBacklog() {
	if w.backlog == nil {
		return
	}
	r := &w.backlog.reservation
	unsent := len(w.frames) + int(w.multipart.unsent.Load())
	if unsent <= admission.IdleBuffers {
		r.SetBuffered(0) // so short responses touch no memory that all connections share
		return
	}
	r.SetBuffered(unsent)
	r.MakeRoom(0)
}

func (w *writer) beginWrite() {
	if w.backlog == nil {
		return
	}
	w.backlog.taken.Broadcast()
	if w.backlog.evictable {
		w.backlog.reservation.BeginTransfer()
	}
}

func (w *writer) endWrite(bytes int) {
	if w.backlog != nil {
		w.backlog.reservation.EndTransfer(bytes)
		w.countBacklog()
	}
}

// standby runs the rounds of a connection while the goroutine that usually does so is blocked in a write. The
// requests in flight may hold latches and memory, which other clients need.
type standby struct {
	timer *time.Timer
	// dismiss ends the rounds that the timer has started.
	dismiss chan struct{}
}

// newStandby returns the standby for some tasks. alert sends to woken when they need a round.
func newStandby(tasks *task.Scheduler, woken <-chan struct{}, alert func()) *standby {
	s := &standby{dismiss: make(chan struct{})}
	s.timer = time.AfterFunc(time.Hour, func() {
		defer alert() // for the responses of these rounds
		var round task.Round
		for {
			select {
			case <-woken:
				tasks.Run(&round)
			case <-s.dismiss:
				return
			}
		}
	})
	s.timer.Stop()
	return s
}

// during calls write, and takes over if that blocks.
func (s *standby) during(write func() bool) bool {
	s.timer.Reset(standbyAfter)
	more := write()
	if hasFired := !s.timer.Stop(); hasFired {
		s.dismiss <- struct{}{}
	}
	return more
}
