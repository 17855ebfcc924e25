package resp

import (
	"slices"
	"strconv"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// writeAt is the size at which the output buffer is written. A connection keeps no bigger buffer.
	writeAt = 64 << 10
	// longValue is the length above which a value is not copied into that buffer. It is sent from
	// where it is. Above hugeValue, that happens in pieces of valuePiece, between which other clients run.
	longValue  = writeAt
	hugeValue  = 1 << 20
	valuePiece = 256 << 10
)

// spareBuffers has the output buffers that have outgrown writeAt. Without them, each long reply would grow a
// new buffer step by step, and allocate several times its size.
var spareBuffers sync.Pool

var endOfLine = []byte("\r\n")

// writer encodes the replies of a connection into a buffer, and writes that to the socket.
type writer struct {
	client *client
	buf    []byte
	// version3 is set for clients that use version 3 of the protocol.
	version3 bool
	// broken is set after a write has failed. Nothing is written from then on.
	broken bool
	// unpaused is the size of the long writes since the last pause. That follows before the next reply, or after
	// the flush. Otherwise a thousand clients would each hold a long value that they have already sent.
	unpaused int
	// uncounted is how many bytes of buffered output do not count towards [Options.MaxMemory].
	uncounted int
}

// encode appends a reply in the client's version of the protocol. It sends a long one in parts.
func (w *writer) encode(r *reply) {
	w.pauseIfDue()
	w.encodeItem(r)
}

// encodeItem is like encode for a reply that may be a part of another. It pauses only within a very long one,
// so that most replies leave their [message.Scratch] before the next client runs.
func (w *writer) encodeItem(r *reply) {
	if w.unpaused >= valuePiece {
		w.pause()
	}
	switch k := r.Kind; {
	case k == message.Bulk: // first, because long lists consist of these
		w.header('$', int64(len(r.Bytes)))
		w.encodeValue(r.Bytes)
	case k == message.Status:
		w.buf = append(append(append(w.buf, '+'), r.Bytes...), '\r', '\n')
	case k == message.Error:
		w.buf = append(w.buf, '-')
		for _, b := range r.Bytes { // an error is a single line
			if b == '\r' || b == '\n' {
				b = ' '
			}
			w.buf = append(w.buf, b)
		}
		w.buf = append(w.buf, '\r', '\n')
	case k == message.Boolean && w.version3:
		w.buf = append(w.buf, '#', "ft"[r.Int&1], '\r', '\n')
	case k == message.Double && w.version3:
		w.buf = append(append(append(w.buf, ','), r.Bytes...), '\r', '\n')
	case k == message.BigNumber && w.version3:
		w.buf = append(append(append(w.buf, '('), r.Bytes...), '\r', '\n')
	case k == message.Integer, k == message.Boolean:
		w.header(':', r.Int)
	case k == message.Text && w.version3:
		w.header('=', int64(len("txt:")+len(r.Bytes)))
		w.buf = append(w.buf, "txt:"...)
		w.encodeValue(r.Bytes)
	case k == message.Text, k == message.Double, k == message.BigNumber:
		w.header('$', int64(len(r.Bytes)))
		w.encodeValue(r.Bytes)
	case (k == message.Nil || k == message.NilArray) && w.version3:
		w.buf = append(w.buf, "_\r\n"...)
	case k == message.Nil:
		w.header('$', -1)
	case k == message.NilArray:
		w.header('*', -1)
	case k == message.Pairs, k == message.PairMap:
		w.encodePairs(r)
		return
	case k == message.Map && w.version3:
		w.header('%', int64(len(r.Items)/2))
	case k == message.Set && w.version3:
		w.header('~', int64(len(r.Items)))
	default:
		w.header('*', int64(len(r.Items)))
	}
	if len(w.buf) >= writeAt {
		w.writeLong(w.buf)
	}
	for i := range r.Items {
		w.encodeItem(&r.Items[i])
	}
}

func (w *writer) header(kind byte, n int64) {
	w.buf = append(strconv.AppendInt(append(w.buf, kind), n, 10), '\r', '\n')
}

// encodeValue appends a value and the end of its line.
func (w *writer) encodeValue(value []byte) {
	if len(value) <= longValue {
		w.buf = append(w.buf, value...)
		w.buf = append(w.buf, '\r', '\n')
		return
	}
	isHuge := len(value) > hugeValue
	for isHuge && len(value) > valuePiece {
		w.write(w.buf, value[:valuePiece])
		value = value[valuePiece:]
		w.pause()
	}
	w.writeLong(w.buf, value, endOfLine)
}

// writeLong is like [writer.write], and makes a pause due.
func (w *writer) writeLong(parts ...[]byte) {
	w.unpaused += sizeOf(parts)
	w.write(parts...)
}

// prepareFor takes a spare buffer for a reply that is a list, if the connection has no buffer.
func (w *writer) prepareFor(r *reply) {
	if w.buf != nil || len(r.Items) == 0 {
		return
	}
	if spare, ok := spareBuffers.Get().(*[]byte); ok {
		w.buf = *spare
	}
}

// encodePairs appends a reply whose items are grouped differently in the two versions. It has the effect
// of [message.Reply.InVersion], which would make a list for each of up to half a million pairs.
func (w *writer) encodePairs(r *reply) {
	isFlat := r.Kind == message.Pairs && !w.version3 || r.Kind == message.PairMap && w.version3
	if isFlat {
		w.encodeItem(new(r.InVersion(w.version3)))
		return
	}
	w.header('*', int64((len(r.Items)+1)/2))
	for pair := range slices.Chunk(r.Items, 2) {
		w.encodeItem(&reply{Kind: message.Array, Items: pair})
	}
}

func (w *writer) pauseIfDue() {
	if w.unpaused > 0 {
		w.pause()
	}
}

// pause lets the other clients run, after a part of a reply was sent.
func (w *writer) pause() {
	w.unpaused = 0
	w.client.caller.Task.Yield()
	w.client.activity.notePause() // the next command is not slow because the client reads slowly
}

// flush writes the encoded replies, and gives up an oversized buffer.
func (w *writer) flush() {
	w.writeOut()
	if cap(w.buf) > writeAt {
		if cap(w.buf) <= valuePiece {
			spareBuffers.Put(new(w.buf))
		}
		w.buf = nil
	}
	w.pauseIfDue()
}

// writeOut writes the encoded replies, and keeps the buffer for the next ones.
func (w *writer) writeOut() {
	if len(w.buf) > 0 || !w.client.conn.outbox.Empty() {
		w.write(w.buf)
	}
}

// write sends some parts, the first of which is the buffer, and empties that. It returns when the socket has
// taken them all, or is broken. See [socket.drainOutbox] for an exception.
func (w *writer) write(parts ...[]byte) {
	w.buf = w.buf[:0]
	if w.broken {
		return
	}
	c := w.client
	size := sizeOf(parts)
	c.meter.Usage.Sent += int64(size)
	c.memory.beginTransfer()
	err := c.conn.send(parts...)
	c.memory.endTransfer(max(0, size-c.conn.outbox.Len()))
	if err == nil && !c.conn.outbox.Empty() { // the client reads slowly
		err = c.conn.drainOutbox()
	}
	if err != nil {
		w.broken = true
		c.conn.raw.Close() // TLS would wait to send its last message
	}
}

// memory returns the memory of the buffered output that counts, in bytes.
func (w *writer) memory() int {
	return max(0, cap(w.buf)+w.client.conn.outbox.Memory()-w.uncounted)
}
