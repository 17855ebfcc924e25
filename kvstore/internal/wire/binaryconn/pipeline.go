package binaryconn

// The requests of a pipeline must take effect in order, but should not each wait for a commit. So the
// node reports when a request with [Options.Pipelined] has its position in the log. The sender can then
// start the next one, and both may share a group commit.

// Placed reports that a pipelined request has its position in the log, and the size of its response.
func (r *Incoming) Placed(size int) {
	r.served.out.add(kindPlaced, r.id, func(b []byte) []byte { return le.AppendUint32(b, uint32(size)) })
}

func (c *Conn) receivePlaced(id uint64, body []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if call := c.calls[id]; call != nil && len(body) == 4 {
		call.placed.Store(1 + int64(le.Uint32(body)))
		call.waker.Wake()
	}
}

// Placed returns the size of the response once the request has its position in the log.
func (call *Call) Placed() (size int, ok bool) {
	n := call.placed.Load()
	return int(n - 1), n > 0
}

// EndPipeline queues the message that no more pipelined requests follow for now.
func (c *Conn) EndPipeline() { c.out.add(kindFlush, 0, nil) }
