// Package binaryconn implements both ends of a binary connection: one TCP connection that carries
// the requests of many callers in the store's own binary protocol. The Go client opens one to each
// node that it uses, and a node opens one to each node to which it forwards requests.
//
// A binary connection begins as an HTTP request for [Path], so it has the port, the TLS and the
// login of the HTTP API. That path and the headers of the handshake contain the word "stream". They
// have nothing to do with the streams of Redis.
//
// Messages that are ready together share a system call, and answers come in any order. A large
// message is sent in parts, between which the small ones pass. A frame is
//
//	kind (1) | ID of the request (8) | length (4) | at most 32 KiB
package binaryconn

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/longcopy"
	"github.com/skshohagmiah/clusterkit/internal/base/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// kind is the type of a frame. Package protocol says how to add one.
type kind byte

// incomplete is what [reader.next] returns for a part that does not end its message. It is never sent.
const incomplete kind = 0

const (
	// kindRequest has flags (1), the timeout in milliseconds (4), and a request of package message.
	kindRequest kind = iota + 1
	// kindAnswer has an answer of package message.
	kindAnswer
	// kindPlaced says that a request of a pipeline has its place in the log. It has the size of the
	// answer (4).
	kindPlaced
	// kindFlush says that a pipeline has ended.
	kindFlush
	// kindPing has the version of the client's [Routes] as its ID. kindPong has newer ones in JSON,
	// or nothing.
	kindPing
	kindPong
	// kindGoodbye asks the client to send no more requests, and to close the connection after the
	// last answer.
	kindGoodbye

	// inParts is added to the kind of all frames of a large message, and unfinished to all but its
	// last. The parts of two messages never alternate.
	inParts    kind = 0x80
	unfinished kind = 0x40
)

const (
	headerBytes = 1 + 8 + 4
	frameBytes  = 32 << 10
	// The limits of messages are above those of requests and replies, which give better errors.
	// Only a node may send a request above maxRequestBytes: see [Served.AcceptLarge].
	maxRequestBytes      = 4 << 20
	maxLargeRequestBytes = 3 * limits.MaxData / 2
	maxAnswerBytes       = 3 * limits.MaxData
	writeTimeout         = 30 * time.Second
)

var le = binary.LittleEndian

// reader splits a connection into messages. It allocates memory only for data that have arrived.
type reader struct {
	*bufio.Reader
	// limit is the size of the largest message.
	limit int
	// parts are those of a large message that have arrived so far, and partBytes is their size. They
	// are joined at the end, because a growing buffer would copy them several times.
	parts     [][]byte
	partBytes int
}

// next reads a frame. The kind is [incomplete] if that does not end a message. The caller owns the body.
func (r *reader) next() (k kind, id uint64, body []byte, err error) {
	header, err := r.Peek(headerBytes)
	if err != nil {
		return 0, 0, nil, err
	}
	k = kind(header[0])
	id = le.Uint64(header[1:])
	size := int(le.Uint32(header[9:]))
	total := size
	if k&(inParts|unfinished) != 0 {
		total += r.partBytes
	}
	if size > frameBytes || total > r.limit {
		return 0, 0, nil, fmt.Errorf("a message of %d bytes is too large", total)
	}
	_, _ = r.Discard(headerBytes) // they are buffered
	body = make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil {
		return 0, 0, nil, err
	}
	if k&unfinished != 0 {
		return incomplete, 0, nil, r.addPart(body)
	}
	if k&inParts != 0 {
		body = r.join(body)
	}
	return k &^ inParts, id, body, nil
}

// addPart keeps a part that does not end its message. Each such part fills its frame, or else a million
// empty ones would take memory beyond the limit.
func (r *reader) addPart(part []byte) error {
	if len(part) != frameBytes {
		return fmt.Errorf("a part of a message has %d bytes instead of %d", len(part), frameBytes)
	}
	r.parts = append(r.parts, part)
	r.partBytes += len(part)
	return nil
}

// join returns the message that ends with a part, and forgets the earlier ones.
func (r *reader) join(last []byte) []byte {
	whole := make([]byte, 0, r.partBytes+len(last))
	for _, part := range append(r.parts, last) {
		whole = longcopy.Append(whole, part)
	}
	r.parts = nil
	r.partBytes = 0
	return whole
}

// complete reports whether next returns without waiting.
func (r *reader) complete() bool {
	header, _ := r.Peek(min(headerBytes, r.Buffered()))
	return len(header) == headerBytes && r.Buffered()-headerBytes >= int(le.Uint32(header[9:]))
}

// writer collects messages and writes them together. It is safe for concurrent use. After an error
// it closes the connection, which the reader notices.
type writer struct {
	conn net.Conn
	// unsent counts the bytes of large messages. total, if set, does so for several writers.
	unsent atomic.Int64
	total  *atomic.Int64

	mu sync.Mutex
	// small has the frames of the queued small messages. spare is the buffer of the last write.
	small []byte
	spare []byte
	large []largeMessage
	// writing is set while a goroutine writes. It ends only when nothing is left.
	writing bool
}

// largeMessage is a queued message that needs several frames. rest is what has not been framed yet.
type largeMessage struct {
	kind kind
	id   uint64
	rest []byte
	// claim counts the message until its last frame. It may be nil.
	claim *memory.Claim
}

var scratch = sync.Pool{New: func() any { return new([]byte) }}

func appendFrame(dst []byte, k kind, id uint64, body []byte) []byte {
	dst = append(dst, byte(k))
	dst = le.AppendUint64(dst, id)
	dst = le.AppendUint32(dst, uint32(len(body)))
	return append(dst, body...)
}

// add queues a message, whose body encode appends to its argument.
func (w *writer) add(k kind, id uint64, encode func([]byte) []byte) { w.addClaimed(k, id, encode, nil) }

// addClaimed is like add, and takes over a claim. That counts a large message for as long as it is queued.
func (w *writer) addClaimed(k kind, id uint64, encode func([]byte) []byte, claim *memory.Claim) {
	buf, _ := scratch.Get().(*[]byte)
	defer scratch.Put(buf)
	body := (*buf)[:0]
	if encode != nil {
		body = encode(body)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(body) > frameBytes {
		w.large = append(w.large, largeMessage{kind: k, id: id, rest: body, claim: claim})
		claim.Set(len(body))
		w.count(len(body))
		*buf = nil // the message keeps the memory
	} else {
		w.small = appendFrame(w.small, k, id, body)
		claim.Release()
		*buf = body
	}
}

func (w *writer) count(bytes int) {
	w.unsent.Add(int64(bytes))
	if w.total != nil {
		w.total.Add(int64(bytes))
	}
}

// claim reports whether there is something to write that no goroutine writes yet. The caller then
// calls drain. small is false if that includes large messages.
func (w *writer) claim() (claimed, small bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	claimed = !w.writing && len(w.small)+len(w.large) > 0
	w.writing = w.writing || claimed
	return claimed, len(w.large) == 0
}

// partsAtOnce is how many frames of large messages a small one may have to wait for.
const partsAtOnce = 4

// write writes the small messages and some parts. It reports whether more is left, which the caller
// must write too.
func (w *writer) write() (more bool) {
	out := w.takeFrames()
	_ = w.conn.SetWriteDeadline(time.Now().Add(writeTimeout)) // if it fails, so does Write
	if _, err := w.conn.Write(out); err != nil {
		w.conn.Close()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writing = len(w.small)+len(w.large) > 0
	w.spare = out
	if !w.writing && cap(out) > 2*frameBytes {
		w.spare = nil // an idle connection keeps no large buffer
	}
	return w.writing
}

// takeFrames removes the frames for one write from the queues.
func (w *writer) takeFrames() []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := w.small
	w.small = w.spare[:0]
	for i := 0; i < partsAtOnce && len(w.large) > 0; i++ {
		out = w.appendPart(out)
	}
	return out
}

// appendPart appends the next frame of the first large message. The caller holds the lock.
func (w *writer) appendPart(out []byte) []byte {
	m := &w.large[0]
	part := m.rest[:min(frameBytes, len(m.rest))]
	m.rest = m.rest[len(part):]
	w.count(-len(part))
	if len(m.rest) > 0 {
		return appendFrame(out, m.kind|inParts|unfinished, m.id, part)
	}
	out = appendFrame(out, m.kind|inParts, m.id, part)
	m.claim.Release()
	w.large[0] = largeMessage{}
	w.large = w.large[1:]
	return out
}

// drain writes until nothing is left. The caller has the claim.
func (w *writer) drain() {
	for {
		more := w.write()
		if !more {
			return
		}
	}
}
