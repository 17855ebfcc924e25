package tracking

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// maxOwn limits the keys whose writes a client in broadcast mode waits for. Further writes are
// reported in spite of NOLOOP.
const maxOwn = 1024

// Writes are the writes of one request of a client.
//
// A log does not say which client wrote a key. So with NOLOOP, the client skips one report for each
// write of its own. If it skips that of another client instead, the report of its own write follows
// and invalidates the key. That needs a write that certainly changed the key. For any other, the
// client takes the skip back, or invalidates the key if it has used the skip.
type Writes struct {
	client *Client
	// transaction is set if the reply is a list with one item for each command.
	transaction bool
	// keys has the last command that writes each key.
	keys map[string]write
}

type write struct {
	// index is the place of the command in its request.
	index int
	proof command.Proof
}

// NeedsWrites reports whether the client's own writes need [Writes] now. It takes no lock.
func (c *Client) NeedsWrites() bool {
	return c.reading.Load() || (c.options.Broadcast && c.options.NoLoop)
}

// NewWrites returns the writes of a request, which may be a transaction.
func (c *Client) NewWrites(transaction bool) *Writes {
	return &Writes{client: c, transaction: transaction}
}

// Add is called before the request starts, for each of its commands that may write. Without NOLOOP,
// it invalidates the keys that the client has read. So the client learns of that with the reply.
func (w *Writes) Add(index int, spec *command.Spec, a message.Args) {
	c := w.client
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	for key := range spec.KeysOf(a) {
		if !c.wants(key) {
			continue
		}
		if !c.options.NoLoop {
			c.invalidate(string(key))
		} else if !c.options.Broadcast || len(c.own) < maxOwn {
			w.skipReport(string(key), write{index: index, proof: spec.Proof(a)})
		}
	}
}

// skipReport lets the client skip one report of a key, however often the request writes it. The
// caller holds the lock.
func (w *Writes) skipReport(key string, last write) {
	c := w.client
	if w.keys == nil {
		w.keys = map[string]write{}
	}
	if c.own == nil {
		c.own = map[string]int{}
	}
	if _, again := w.keys[key]; !again {
		c.own[key]++
	}
	w.keys[key] = last
}

// End takes the reply to the request, which may be an error.
func (w *Writes) End(r message.Reply) {
	if len(w.keys) == 0 {
		return
	}
	c := w.client
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	if _, open := c.tracker.clients[c]; !open {
		return
	}
	for key, write := range w.keys {
		if !w.proved(write, r) && c.wants([]byte(key)) {
			c.changed(key)
		}
	}
}

// proved reports whether the reply to the request proves that a write has changed its key.
func (w *Writes) proved(write write, r message.Reply) bool {
	if w.transaction {
		if write.index >= len(r.Items) {
			return false
		}
		r = r.Items[write.index]
	}
	return r.Kind != message.Error && write.proof(r)
}

// wants reports whether a change of the key would be invalidated. The caller holds the lock.
func (c *Client) wants(key []byte) bool {
	if c.reads[string(key)] != nil {
		return true
	}
	return !c.flushing && hasPrefix(key, c.options.Prefixes) && c.mayRead(key)
}
