package binaryconn

import (
	"encoding/json"

	"github.com/skshohagmiah/clusterkit/internal/base/trace"
)

// Only the primary knows why a forwarded request is slow, and only the node that has forwarded it knows the
// client. So that node sets [Options.ExplainAfter], and the primary sends the waits of a slow request ahead of
// its response. Nodes of earlier releases ignore both the option and the frame.

// Explain reports where the request has spent its time so far.
func (r *Incoming) Explain(waits []trace.Wait) {
	encoded, _ := json.Marshal(waits) // plain data can always be encoded
	r.served.out.add(kindExplanation, r.id, func(b []byte) []byte { return append(b, encoded...) })
}

func (c *Conn) receiveExplanation(id uint64, body []byte) {
	var waits []trace.Wait
	if json.Unmarshal(body, &waits) != nil {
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
