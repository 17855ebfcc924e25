package binaryconn

import (
	"fmt"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
)

// A message that does not fit into one frame is sent in parts. Other messages pass between the parts,
// which avoids head-of-line blocking.

// partsAtOnce is how many parts a message of one frame may have to wait for.
const partsAtOnce = 4

// multipartQueue has the multipart messages of a [writer], and cuts them into frames, one message after
// the other. The lock of the writer guards messages.
type multipartQueue struct {
	messages []multipartMessage
	// unsent counts the bytes of the messages.
	unsent atomic.Int64
}

// multipartMessage is a queued message that needs several frames. rest is what has not been framed yet.
type multipartMessage struct {
	kind kind
	id   uint64
	rest []byte
	// claim counts the message until its last frame. It may be nil.
	claim *admission.Claim
}

func (q *multipartQueue) add(m multipartMessage) {
	q.messages = append(q.messages, m)
	m.claim.Set(len(m.rest))
	q.unsent.Add(int64(len(m.rest)))
}

// appendParts appends the frames for one write.
func (q *multipartQueue) appendParts(out []byte) []byte {
	for i := 0; i < partsAtOnce && len(q.messages) > 0; i++ {
		out = q.appendPart(out)
	}
	return out
}

// appendPart appends the next frame of the first message.
func (q *multipartQueue) appendPart(out []byte) []byte {
	m := &q.messages[0]
	part := m.rest[:min(frameBytes, len(m.rest))]
	m.rest = m.rest[len(part):]
	q.unsent.Add(-int64(len(part)))
	if len(m.rest) > 0 {
		return appendFrame(out, m.kind|inParts|unfinished, m.id, part)
	}
	out = appendFrame(out, m.kind|inParts, m.id, part)
	m.claim.Release()
	q.messages[0] = multipartMessage{}
	q.messages = q.messages[1:]
	return out
}

// assembler collects the parts of the multipart message that is arriving. It joins them only at the
// end, because a growing buffer would copy them several times.
type assembler struct {
	parts [][]byte
	// bytes is the size of the parts.
	bytes int
	// discards is set if the message is only counted, and its parts are dropped.
	discards bool
}

// add keeps a part that does not end its message. Each such part fills its frame, or else a million
// empty ones would take memory beyond the limit.
func (a *assembler) add(part []byte) error {
	if len(part) != frameBytes {
		return fmt.Errorf("a part of a message has %d bytes instead of %d", len(part), frameBytes)
	}
	if !a.discards {
		a.parts = append(a.parts, part)
	}
	a.bytes += len(part)
	return nil
}

// join returns the message that ends with a part, and forgets the earlier ones.
func (a *assembler) join(last []byte) []byte {
	whole := make([]byte, 0, a.bytes+len(last))
	for _, part := range append(a.parts, last) {
		whole = memory.AppendLong(whole, part)
	}
	a.parts = nil
	a.bytes = 0
	return whole
}
