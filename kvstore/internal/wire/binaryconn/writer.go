package binaryconn

import (
	"net"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
)

// writer collects messages and writes them together. It is safe for concurrent use. After an error
// it closes the connection, which the reader notices.
type writer struct {
	conn net.Conn

	mu sync.Mutex
	// frames has the queued messages that fit into one frame. spare is the buffer of the last write.
	frames []byte
	spare  []byte
	// multipart has the longer ones.
	multipart multipartQueue
	// writing is set while a goroutine writes. It ends only when nothing is left.
	writing bool
	// backlog is nil at the client's end.
	backlog *backlog
}

var scratch = sync.Pool{New: func() any { return new([]byte) }}

// add queues a message, whose body encode appends to its argument.
func (w *writer) add(k kind, id uint64, encode func([]byte) []byte) { w.addClaimed(k, id, encode, nil) }

// addClaimed is like add, and takes over a claim on memory. It releases the claim once the
// message is in the write buffer.
func (w *writer) addClaimed(k kind, id uint64, encode func([]byte) []byte, claim *admission.Claim) {
	buf, _ := scratch.Get().(*[]byte)
	defer scratch.Put(buf)
	body := (*buf)[:0]
	if encode != nil {
		body = encode(body)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(body) > frameBytes {
		w.multipart.add(multipartMessage{kind: k, id: id, rest: body, claim: claim})
		*buf = nil // the message keeps the memory
	} else {
		w.frames = appendFrame(w.frames, k, id, body)
		claim.Release()
		*buf = body
	}
	w.countBacklog()
}

// claim reports whether there is something to write that no goroutine writes yet. The caller then
// calls drain. small is false if that includes multipart messages.
func (w *writer) claim() (claimed, small bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	claimed = !w.writing && w.hasQueued()
	w.writing = w.writing || claimed
	return claimed, !w.hasMultipart()
}

// write writes the queued frames, and some parts of multipart messages. It reports whether more is
// left, which the caller must write too.
func (w *writer) write() (more bool) {
	out := w.takeFrames()
	_ = w.conn.SetWriteDeadline(time.Now().Add(writeTimeout)) // if it fails, so does Write
	if _, err := w.conn.Write(out); err != nil {
		w.conn.Close()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.endWrite(len(out))
	w.writing = w.hasQueued()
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
	out := w.frames
	w.frames = w.spare[:0]
	if w.hasMultipart() {
		out = w.multipart.appendParts(out)
	}
	w.beginWrite()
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

// The caller of the following methods holds the lock.

func (w *writer) hasQueued() bool { return len(w.frames) > 0 || w.hasMultipart() }

func (w *writer) hasMultipart() bool { return len(w.multipart.messages) > 0 }
