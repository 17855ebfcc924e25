package resp

import "github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"

// response is the outcome of one command: a reply or an error.
type response struct {
	reply reply
	err   error
	// key is the first key of the request. The error MOVED names its slot.
	key []byte
	// start is for [activity.noteEnd].
	start commandStart
	// attached is what optional features keep with the response. It is zero for a plain command.
	attached attachments
}

// execute executes a command and responds to it. cmd is nil if the command is unknown. A panic
// fails only this command.
func (c *client) execute(cmd *row, a args) {
	defer func() {
		if value := recover(); value != nil {
			c.reject(nil, c.server.opts.Recovered(value))
		}
	}()
	if err := c.check(cmd, a); err != nil {
		c.reject(cmd, err)
		return
	}
	c.activity.noteStart(cmd, a)
	if taken := c.features.dispatch(cmd, a); taken {
		return
	}
	c.admit(a)
	c.executePlain(cmd, a)
}

// executePlain passes a command on keys, such as SET or GET, to the router, and responds with the
// result. For a write, the router returns after the commit.
func (c *client) executePlain(cmd *row, a args) {
	if err := checkRead(cmd, a); err != nil {
		c.respond(response{err: err})
		return
	}
	c.single[0] = a
	c.memory.lendScratch()
	replies, err := c.server.opts.Store.Do(&c.caller, message.Request{Commands: c.single[:]})
	c.respond(response{reply: takeReply(replies, err), err: err, key: cmd.FirstKey(a)})
}

// takeReply returns the reply to a request with one command, or the zero value after an error. It
// clears replies, because the router keeps that slice, and an idle client must not pin a value.
func takeReply(replies []reply, err error) (r reply) {
	if err == nil {
		r = replies[0]
	}
	clear(replies)
	return r
}

// reject responds with an error to a command that could not run. cmd may be nil.
func (c *client) reject(cmd *row, err error) {
	err = c.features.onReject(cmd, err)
	c.respond(response{err: err})
}

// respond ends the current command. Responses are sent in the order of the calls.
func (c *client) respond(r response) {
	r.start = c.activity.takeStart()
	if queued := c.features.onResponse(&r); queued {
		return
	}
	c.send(&r)
	c.memory.releaseReplies()
}

// send encodes a response into the output buffer, which [client.serve] flushes.
func (c *client) send(r *response) {
	c.features.afterRequest(r)
	c.activity.noteEnd(r)
	if r.err != nil {
		r.reply = c.failure(r.err, r.key)
	}
	c.features.beforeReply(r)
	c.memory.countReply(&r.reply)
	c.out.prepareFor(&r.reply)
	c.out.encode(&r.reply)
}
