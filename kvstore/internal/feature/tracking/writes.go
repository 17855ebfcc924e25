package tracking

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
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
	index   int
	changed func(message.Reply) bool
}

// NeedsWrites reports whether the client's own writes need [Writes] now. It takes no lock.
func (c *Client) NeedsWrites() bool {
	return c.reading.Load() || c.options.Broadcast && c.options.NoLoop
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
		switch {
		case !c.wants(key):
		case !c.options.NoLoop:
			c.invalidate(string(key))
		case len(c.own) < maxOwn || !c.options.Broadcast:
			if w.keys == nil {
				w.keys = map[string]write{}
			}
			if c.own == nil {
				c.own = map[string]int{}
			}
			if _, again := w.keys[string(key)]; !again {
				c.own[string(key)]++
			}
			w.keys[string(key)] = write{index, proofOf(spec.Name, a)}
		}
	}
}

// End takes the reply to the request, which may be an error.
func (w *Writes) End(r message.Reply) {
	if len(w.keys) == 0 {
		return
	}
	c := w.client
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	_, open := c.tracker.clients[c]
	for key, write := range w.keys {
		reply, replied := r, !w.transaction
		if write.index < len(r.Items) && w.transaction {
			reply, replied = r.Items[write.index], true
		}
		if changed := replied && reply.Kind != message.Error && write.changed(reply); !changed && open && c.wants([]byte(key)) {
			c.changed(key)
		}
	}
}

// wants reports whether a change of the key would be invalidated. The caller holds the lock.
func (c *Client) wants(key []byte) bool {
	return c.reads[string(key)] != nil || !c.flushing && hasPrefix(key, c.options.Prefixes) && c.mayRead(key)
}

// proofOf returns a function that reports whether a reply proves that the command has changed all
// its keys. The reply is not an error.
func proofOf(name string, a message.Args) func(message.Reply) bool {
	has := func(words ...string) bool {
		return slices.ContainsFunc(a[3:], func(arg []byte) bool {
			return slices.ContainsFunc(words, func(word string) bool { return command.Is(arg, word) })
		})
	}
	counts := func(n int) func(message.Reply) bool {
		return func(r message.Reply) bool { return r.Int == int64(n) }
	}
	switch name {
	case "set":
		if !has("GET", "EXAT", "PXAT") { // a time in the past need not store anything
			return func(r message.Reply) bool { return r.Kind == message.Status }
		}
	case "setex", "psetex", "mset", "getset", "incr", "decr", "incrby", "decrby", "incrbyfloat":
		return func(message.Reply) bool { return true }
	case "append":
		if len(a[2]) > 0 {
			return func(message.Reply) bool { return true }
		}
	case "setnx", "msetnx", "persist", "expire", "pexpire", "expireat", "pexpireat":
		return counts(1)
	case "del", "unlink":
		return counts(len(a) - 1)
	case "getdel":
		return func(r message.Reply) bool { return r.Kind == message.Bulk }
	}
	return func(message.Reply) bool { return false }
}
