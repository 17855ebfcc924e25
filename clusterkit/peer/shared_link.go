package peer

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	heartbeatEvery = 500 * time.Millisecond
	// maxSilence is how long a link waits for data before it closes.
	maxSilence = 5 * time.Second

	// A frame is kind (1) | ID of the call (8) | number (2) | length of the body (4) | body.
	headerBytes   = 1 + 8 + 2 + 4
	maxFrameBytes = 32 << 20
	// keptBufferBytes is the size of the largest buffer that a link keeps between two writes.
	keptBufferBytes = 64 << 10
)

// kind is the type of a frame. Package protocol says how to add one.
type kind byte

const (
	kindHeartbeat kind = iota + 1
	// kindCall has the path and then the question as its body. Its number is the length of the path.
	kindCall
	// kindCancel ends the context of the handler. The answer still follows.
	kindCancel
	// kindAcknowledgement is the result of [Acknowledge].
	kindAcknowledgement
	// kindAnswer has the HTTP status as its number.
	kindAnswer
)

// frame is one message.
type frame struct {
	kind   kind
	id     uint64
	number uint16
	body   []byte
}

// link is one end of a connection. Any goroutine may send on it or close it.
type link struct {
	conn net.Conn
	in   *bufio.Reader
	// heard is when data last arrived, as the time since opened.
	opened time.Time
	heard  atomic.Int64
	// flushes wakes the goroutine that writes, and closed ends it.
	flushes   chan struct{}
	closed    chan struct{}
	closeOnce sync.Once

	mu sync.Mutex
	// queued has the encoded frames for the next write.
	queued []byte
}

func newLink(conn net.Conn) *link {
	l := &link{conn: conn, opened: time.Now(), flushes: make(chan struct{}, 1), closed: make(chan struct{})}
	l.in = bufio.NewReader(l)
	return l
}

// Read reads from the connection, for at most maxSilence.
func (l *link) Read(b []byte) (int, error) {
	_ = l.conn.SetReadDeadline(time.Now().Add(maxSilence)) // if it fails, so does the read
	n, err := l.conn.Read(b)
	l.heard.Store(int64(time.Since(l.opened)))
	return n, err
}

// silence returns the time since data last arrived.
func (l *link) silence() time.Duration { return time.Since(l.opened) - time.Duration(l.heard.Load()) }

// receive returns the next frame. It allocates memory only for data that have arrived.
func (l *link) receive() (frame, error) {
	var header [headerBytes]byte
	if _, err := io.ReadFull(l.in, header[:]); err != nil {
		return frame{}, err
	}
	f := frame{
		kind:   kind(header[0]),
		id:     binary.LittleEndian.Uint64(header[1:]),
		number: binary.LittleEndian.Uint16(header[9:]),
	}
	size := int64(binary.LittleEndian.Uint32(header[11:]))
	if size > maxFrameBytes {
		return frame{}, fmt.Errorf("a message of %d bytes is too large", size)
	}
	if size == 0 {
		return f, nil
	}
	var err error
	f.body, err = io.ReadAll(io.LimitReader(l.in, size))
	if err == nil && int64(len(f.body)) < size {
		err = io.ErrUnexpectedEOF
	}
	return f, err
}

// queue adds a frame to the next write. Without a flush, that is the next heartbeat.
func (l *link) queue(f frame) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.queued = append(l.queued, byte(f.kind))
	l.queued = binary.LittleEndian.AppendUint64(l.queued, f.id)
	l.queued = binary.LittleEndian.AppendUint16(l.queued, f.number)
	l.queued = binary.LittleEndian.AppendUint32(l.queued, uint32(len(f.body)))
	l.queued = append(l.queued, f.body...)
}

// flush has the queued frames written now. It does not block.
func (l *link) flush() {
	select {
	case l.flushes <- struct{}{}:
	default:
	}
}

// write writes the queued frames until the link is closed. Before each write it calls isDone. If that
// returns true, it closes the link after this write.
func (l *link) write(isDone func() bool) {
	defer l.close()
	heartbeat := time.NewTimer(untilHeartbeat())
	defer heartbeat.Stop()
	var spare []byte
	for done := false; !done; {
		select {
		case <-l.closed:
			return
		case <-l.flushes:
			runtime.Gosched() // goroutines that were woken together then share one write
		case <-heartbeat.C:
			heartbeat.Reset(untilHeartbeat())
			l.queue(frame{kind: kindHeartbeat})
		}
		done = isDone()
		out := l.takeQueued(spare)
		if len(out) > 0 {
			if _, err := l.conn.Write(out); err != nil {
				return
			}
		}
		spare = nil
		if cap(out) <= keptBufferBytes {
			spare = out
		}
	}
}

// takeQueued returns the queued frames, and continues the queue in the memory of spare.
func (l *link) takeQueued(spare []byte) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := l.queued
	l.queued = spare[:0]
	return out
}

// untilHeartbeat returns the time until the next heartbeat. All links of a node have theirs at the same
// moment, so the node wakes up only once for them.
func untilHeartbeat() time.Duration {
	now := time.Now()
	return now.Truncate(heartbeatEvery).Add(heartbeatEvery).Sub(now)
}

// close ends reading and writing.
func (l *link) close() {
	l.closeOnce.Do(func() {
		close(l.closed)
		_ = l.conn.SetWriteDeadline(time.Unix(1, 0)) // TLS would wait to announce the end
		l.conn.Close()
	})
}
