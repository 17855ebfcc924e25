package binaryconn

import (
	"encoding/binary"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/internal/varint"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Only the primary knows why a forwarded request is slow, and only the node that has forwarded it knows the
// client. So that node sets [Options.ExplainAfter], and the primary sends the waits of a slow request ahead of
// its response.
//
// An overloaded primary explains most of its requests, so the encoding must be cheap. The frame is a sequence of:
//
//	wait = kind (one byte) | node (with its length) | nanoseconds (varint)

// maxExplainedWaits limits what a receiver decodes. A trace has far fewer.
const maxExplainedWaits = 64

// Explain reports where the request has spent its time so far.
func (r *Incoming) Explain(waits []trace.Wait) {
	r.served.out.add(kindExplanation, r.id, func(b []byte) []byte { return appendWaits(b, waits) })
}

func appendWaits(b []byte, waits []trace.Wait) []byte {
	for _, wait := range waits {
		b = append(b, byte(wait.Kind))
		b = message.AppendBytes(b, wait.Node)
		b = binary.AppendUvarint(b, uint64(wait.Took))
	}
	return b
}

// decodeWaits returns nil if the frame is malformed. The result shares no memory with it.
func decodeWaits(body []byte) []trace.Wait {
	in := varint.Reader{Rest: body}
	var waits []trace.Wait
	for len(in.Rest) > 0 && len(waits) < maxExplainedWaits {
		var wait trace.Wait
		wait.Kind = trace.Kind(in.Byte())
		wait.Node = string(in.Bytes())
		wait.Took = time.Duration(in.Number())
		waits = append(waits, wait)
	}
	if !in.Complete() {
		return nil
	}
	return waits
}

func (c *Conn) receiveExplanation(id uint64, body []byte) {
	waits := decodeWaits(body)
	if waits == nil {
		return // the request does not depend on it
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if call := c.calls[id]; call != nil {
		call.explanation.Store(&waits)
	}
}

// TakeExplanation returns the waits that the node has reported since the last call, or nil.
func (call *Call) TakeExplanation() []trace.Wait {
	if call.explanation.Load() == nil {
		return nil
	}
	return *call.explanation.Swap(nil)
}
