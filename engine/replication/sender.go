package replication

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// frameTarget is the size above which a frame takes no further message.
	frameTarget = 1 << 20
	// maxQueued is the maximum number of messages that wait for a connection.
	// Further ones are dropped, which the protocol allows.
	maxQueued = 64 << 10
	// flushRounds is the maximum number of frames that one call of Flush sends. The
	// sender's goroutine sends the rest.
	flushRounds  = 2
	writeTimeout = 5 * time.Second
)

// redialBackoff is short, because a node that has returned may become a primary at once, and
// then waits for the answers of all peers.
var redialBackoff = sleep.Backoff{Min: 20 * time.Millisecond, Max: 100 * time.Millisecond}

// Source provides the messages of the partitions for a peer. The sender calls it
// from one goroutine at a time, and holds no lock during the call.
type Source interface {
	// Next returns the partition's next message to the peer. ok is false if there
	// is none. If mayWait is false, Next must not block or read from a disk. If it
	// would have to, it changes nothing and returns wait as true.
	Next(part uint32, to Peer, mayWait bool) (m partition.Message, wait, ok bool)
	// Reconnected reports that messages to the peer may have been lost.
	Reconnected(to Peer)
	// Protocol returns the protocol version that the cluster uses.
	Protocol() int
}

// Sender sends messages to one peer, over one connection. It reconnects when the
// connection breaks.
//
// Only one goroutine sends at a time, the holder. Usually that is the caller of
// Flush, because waking another goroutine for each frame would take longer than
// sending it. A caller of Flush never blocks. If the connection is not writable or
// entries must be read from disk, the sender's own goroutine continues. That
// goroutine also makes the connections.
type Sender struct {
	dial     Dial
	self, to Peer
	cluster  string
	addr     func() string
	source   Source
	log      *slog.Logger

	mu    sync.Mutex
	queue []Envelope
	// notices wait for a frame that is sent anyway, or for FlushNotices.
	notices []Envelope
	ready   []uint32
	marked  map[uint32]struct{}
	// due: the next frame has the messages of the ready partitions.
	due    bool
	holder holder
	// again: Flush was called after the holder had collected the messages.
	again bool
	// recalled: the sender's goroutine wants to become the holder.
	recalled bool

	// handed wakes the sender's goroutine when a caller of Flush has made it the
	// holder.
	handed chan struct{} // capacity 1

	// Only the holder uses the following fields.
	conn   net.Conn
	prompt *promptWriter
	buf    []byte
	rest   []byte // the part of buf that conn must take next
	large  splitter
	// writeTime is how long the last blocking write has taken.
	writeTime time.Duration
	// The buffers of the last messages that gather took, for reuse.
	emptyQueue []Envelope
	emptyReady []uint32

	cancel context.CancelFunc
	done   chan struct{}
}

// holder identifies which goroutine may send.
type holder uint8

const (
	// byGoroutine: the sender's goroutine sends, is about to send, or connects.
	byGoroutine holder = iota
	byNobody
	byFlusher
)

// NewSender returns a sender, which starts to connect to the peer to. It calls addr
// for the peer's address before each attempt.
func NewSender(dial Dial, cluster string, self, to Peer, addr func() string, source Source, log *slog.Logger) *Sender {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Sender{
		dial: dial, self: self, to: to, cluster: cluster, addr: addr, source: source, log: log,
		marked: map[uint32]struct{}{}, handed: make(chan struct{}, 1),
		cancel: cancel, done: make(chan struct{}),
	}
	go s.run(ctx)
	return s
}

// Send queues a message for the next [Sender.Flush]. It never blocks.
func (s *Sender) Send(e Envelope) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) < maxQueued {
		s.queue = append(s.queue, e)
	}
}

// Notify queues a message that goes with the next frame, but causes none. It never blocks.
func (s *Sender) Notify(e Envelope) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.notices) < maxQueued {
		s.notices = append(s.notices, e)
	}
}

// FlushNotices sends the messages of [Sender.Notify] that no frame has taken along yet. It is like
// Flush otherwise.
func (s *Sender) FlushNotices() {
	s.mu.Lock()
	s.queueNotices()
	s.mu.Unlock()
	s.Flush(false)
}

// queueNotices moves the notices to the queue, as far as that has room. The caller holds mu.
func (s *Sender) queueNotices() {
	room := max(0, maxQueued-len(s.queue))
	s.queue = append(s.queue, s.notices[:min(room, len(s.notices))]...)
	s.notices = recycled(s.notices)
}

// Ready reports that the source has messages of a partition for the peer. The next
// call of [Sender.Flush] with ready sends them. Ready never blocks.
func (s *Sender) Ready(part uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mark(part)
}

func (s *Sender) mark(part uint32) {
	if _, ok := s.marked[part]; !ok {
		s.marked[part] = struct{}{}
		s.ready = append(s.ready, part)
	}
}

// Flush sends all queued messages, in as few frames as possible. If ready is true, it
// also sends the messages of the ready partitions. It never blocks. It may call the
// source, so the caller must not hold a lock that the source needs.
func (s *Sender) Flush(ready bool) {
	if !s.begin(ready) {
		return
	}
	for round := 1; ; round++ {
		left := s.sendPromptly()
		if s.endFlush(left, round == flushRounds) {
			return
		}
	}
}

// begin reports whether the caller becomes the holder and has to send. If another
// goroutine is the holder, that one will check for messages again. Without a
// connection, the messages wait for one.
func (s *Sender) begin(ready bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.due = s.due || ready && len(s.ready) > 0
	if len(s.queue) == 0 && !s.due {
		return false
	}
	if s.holder != byNobody {
		s.again = true
		return false
	}
	s.holder = byFlusher
	return true
}

// sendPromptly sends one frame without blocking. It reports whether the sender's
// goroutine has to send more.
func (s *Sender) sendPromptly() (left bool) {
	left = s.gather(false)
	if len(s.rest) > 0 {
		s.written(s.prompt.write(s.rest))
	}
	return left || len(s.rest) > 0
}

// endFlush ends the role of a Flush caller as the holder. It returns false if there
// are new messages and the caller has to send another frame.
//
// The sender's goroutine becomes the holder if it has asked for that or something
// is left to send. The same applies if there are new messages after the last frame
// that the caller may send.
func (s *Sender) endFlush(left, last bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case left || s.recalled || s.again && last:
		s.holder, s.recalled = byGoroutine, false
		s.handed <- struct{}{} // does not block: the goroutine empties handed before it gives up the role
	case s.again:
		return false
	default:
		s.holder = byNobody
	}
	return true
}

// Close closes the connection and waits for the sender's goroutines.
func (s *Sender) Close() {
	s.cancel()
	<-s.done
}

// run connects and sends, until the sender is closed.
func (s *Sender) run(ctx context.Context) {
	defer close(s.done)
	backoff, quiet := redialBackoff.Min, false
	for ctx.Err() == nil {
		conn, err := connect(ctx, s.dial, s.addr(), s.cluster, s.self, s.to)
		if err == nil {
			backoff, quiet = redialBackoff.Min, false
			s.drop()
			s.source.Reconnected(s.to)
			err = s.stream(ctx, conn)
		}
		if ctx.Err() != nil {
			return
		}
		if !quiet {
			s.log.Warn("no replication connection", "peer", s.to.Node, "addr", s.addr(), "err", err)
			quiet = true
		}
		_ = sleep.For(ctx, backoff/2+rand.N(backoff))
		backoff = redialBackoff.Next(backoff)
	}
}

// drop discards the messages that were queued without a connection, because they
// are outdated.
func (s *Sender) drop() {
	s.mu.Lock()
	s.queue, s.notices = nil, nil
	s.mu.Unlock()
}

// stream sends frames until the connection breaks. The sender's goroutine is the
// holder when stream begins and when it ends. So no frame that was created for one
// connection is sent over another. And messages that are lost with a connection are
// taken from the source before Reconnected is called.
func (s *Sender) stream(ctx context.Context, conn net.Conn) error {
	broken := make(chan struct{})
	watched := make(chan struct{})
	go func() {
		// The peer sends nothing on this connection, so a read returns only when it
		// is closed.
		defer close(watched)
		defer close(broken)
		_, _ = io.Copy(io.Discard, conn)
	}()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer func() {
		stop()
		conn.Close()
		<-watched
	}()
	s.conn, s.prompt, s.rest = conn, newPromptWriter(conn), nil
	defer func() { s.large = splitter{} }() // the next connection cannot continue an entry
	for {
		if err := s.sendAll(); err != nil {
			return err
		}
		select {
		case <-s.handed:
		case <-ctx.Done():
			s.recall()
			return ctx.Err()
		case <-broken:
			s.recall()
			return errors.New("closed by the peer")
		}
	}
}

// sendAll sends the rest of the last frame, and then all messages until there are
// no new ones. Then it lets callers of Flush send.
func (s *Sender) sendAll() error {
	if err := s.writeRest(); err != nil {
		return err
	}
	for more := true; more || !s.release(); {
		more = s.gather(true)
		if err := s.writeRest(); err != nil {
			return err
		}
	}
	return nil
}

// release lets callers of Flush send. It returns false if there are new messages to
// send first.
func (s *Sender) release() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.again {
		return false
	}
	s.holder = byNobody
	return true
}

// recall makes the sender's goroutine the holder. It may wait for a caller of
// Flush, which never blocks while it sends.
func (s *Sender) recall() {
	s.mu.Lock()
	if s.holder == byNobody {
		s.holder = byGoroutine
		s.mu.Unlock()
		return
	}
	s.recalled = s.holder == byFlusher
	s.mu.Unlock()
	<-s.handed
}

// writeRest writes the rest of the frame. It blocks until the connection has taken
// all of it, or until a timeout.
func (s *Sender) writeRest() error {
	if len(s.rest) == 0 {
		return nil
	}
	began := time.Now()
	if err := s.conn.SetWriteDeadline(began.Add(writeTimeout)); err != nil {
		return err
	}
	n, err := s.conn.Write(s.rest)
	s.writeTime = time.Since(began)
	s.written(n)
	return err
}

// written records that the connection has taken n more bytes. After the whole
// frame, it drops an unusually large buffer.
func (s *Sender) written(n int) {
	if s.rest = s.rest[n:]; len(s.rest) > 0 {
		return
	}
	s.rest = nil
	if cap(s.buf) > 4*frameTarget {
		s.buf = nil
	}
}

// gather creates a frame from the queued messages and, if they are due, those of the
// ready partitions, up to the size of one frame. It adds one part of a large entry, if
// one waits. The frame is then in rest. gather reports whether the sender's goroutine
// has to continue, because there may be more messages or the source has to wait for some.
func (s *Sender) gather(mayWait bool) (left bool) {
	queue, ready := s.take()
	buf := beginFrame(s.buf, s.source.Protocol())
	empty := len(buf)
	for i := range queue {
		buf = appendMessage(buf, queue[i].Partition, &queue[i].Message)
	}
	reads := s.newReadBudget(mayWait)
	for i, part := range ready {
		for len(buf) <= frameTarget && !s.large.holds(part) {
			m, wait, ok := s.source.Next(part, s.to, false)
			if wait {
				m, ok = reads.next(part)
			}
			if !ok {
				break
			}
			if hasLargeEntry(&m) {
				s.large.waiting = append(s.large.waiting, Envelope{part, m})
			} else {
				buf = appendMessage(buf, part, &m)
			}
		}
		if len(buf) > frameTarget {
			s.keep(ready[i:]...)
			left = true
			break
		}
	}
	left = reads.end() || left
	if len(s.large.waiting) > 0 {
		buf = s.continueLarge(buf)
		left = true
	}
	s.emptyQueue = recycled(queue)
	if ready != nil {
		s.emptyReady = ready
	}
	if s.buf = buf; len(buf) > empty {
		finishFrame(buf)
		s.rest = buf
	}
	return left
}

// continueLarge adds the next part of a large entry to a frame. After the last one, the
// partition of the entry may send its later messages.
func (s *Sender) continueLarge(buf []byte) []byte {
	part := s.large.waiting[0].Partition
	buf = s.large.appendHeartbeats(buf)
	buf, last := s.large.appendPart(buf)
	if last {
		s.keep(part)
	}
	return buf
}

// take returns the queued messages, and the ready partitions if they are due.
func (s *Sender) take() (queue []Envelope, ready []uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queueNotices()
	queue, s.queue = s.queue, s.emptyQueue[:0]
	if s.due {
		ready, s.ready = s.ready, s.emptyReady[:0]
		clear(s.marked)
	}
	s.again, s.due = false, false
	return queue, ready
}

// keep leaves ready partitions for the next frame.
func (s *Sender) keep(parts ...uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.due = true
	for _, part := range parts {
		s.mark(part)
	}
}

// keptQueue is the maximum capacity of a queue that is kept for reuse.
const keptQueue = 1 << 10

// recycled returns an empty queue that reuses the memory of a sent one, or nil if
// that is too large.
func recycled(queue []Envelope) []Envelope {
	if cap(queue) > keptQueue {
		return nil
	}
	clear(queue)
	return queue[:0]
}
