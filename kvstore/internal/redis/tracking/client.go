package tracking

import (
	"iter"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// Conn is the connection of a client. Any goroutine may call the functions, which must not block.
type Conn struct {
	// Task serves the connection, and calls the methods of the [Client].
	Task *task.Task
	// Wake asks the task to call [Client.Take].
	Wake  func()
	Close func()
}

// Client is the cache of one connection. The lock of the tracker guards its fields. Only the task of
// the connection changes the options, so it reads them without the lock.
//
// Invariant: each key that the client may have cached is in reads or in queue, or flushing is set. In
// broadcast mode, the prefixes stand for the reads.
type Client struct {
	tracker *Tracker
	conn    Conn
	// waiting is set while Take has something to return.
	waiting atomic.Bool
	// reading is set while the client has reads.
	reading atomic.Bool

	options Options
	// rights is nil for all rights. user is what they were at the last look.
	rights Permissions
	user   api.User
	// began has the position of each partition at which the broadcast began.
	began map[*part]partition.Position
	// gap is set if the broadcast may have missed writes since the last check.
	gap bool

	// reads are the keys that the client has read, and remembered is their memory.
	reads      map[string]*read
	remembered int
	// own counts the writes of each key that the client has begun, and that no tail has reported yet.
	own map[string]int

	// queue has the keys to invalidate. flushing stands for all keys instead.
	queue    []*queuedKey
	flushing bool
	// queued is the memory of the queue, and queuedSince the time at which waiting was set.
	queued      int
	queuedSince time.Time
}

// NewClient returns a client without options. The caller must close it.
func (t *Tracker) NewClient(conn Conn, rights Permissions) *Client {
	c := &Client{tracker: t, conn: conn, rights: rights, user: userOf(rights)}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.clients[c] = struct{}{}
	return c
}

// Close forgets all keys and prefixes, and the invalidations that wait.
func (c *Client) Close() {
	t := c.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	c.clear()
	for _, prefix := range c.options.Prefixes {
		t.prefixes.remove(prefix, c)
	}
	delete(t.clients, c)
}

// Options returns the options that are in force.
func (c *Client) Options() Options { return c.options }

// SetOptions takes a result of [Options.After]. For a broadcast, it waits for the tails of all partitions.
func (c *Client) SetOptions(o Options) {
	t := c.tracker
	var began map[*part]partition.Position
	if o.Broadcast && !c.options.Broadcast {
		began = c.beginBroadcast()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if began != nil {
		_, all := t.followAll()
		c.began = began
		c.gap = !all
		t.startChecks()
	}
	c.options = o
	for _, prefix := range o.Prefixes {
		t.prefixes.add(prefix, c)
	}
}

// beginBroadcast waits for the tails of all partitions, and returns their positions.
func (c *Client) beginBroadcast() map[*part]partition.Position {
	t := c.tracker
	t.mu.Lock()
	starting, _ := t.followAll()
	t.mu.Unlock()
	c.await(starting)

	began := map[*part]partition.Position{}
	for _, p := range t.followedParts() {
		began[p] = p.tail.Committed()
	}
	return began
}

// await waits until the starts of some tails have ended.
func (c *Client) await(starting []*part) {
	if len(starting) == 0 {
		return
	}
	c.conn.Task.Leave()
	defer c.conn.Task.Return()
	for _, p := range starting {
		<-p.started
	}
}

// Read remembers keys. The caller reads them afterwards, and does not call [Client.Take] in between.
func (c *Client) Read(keys iter.Seq[[]byte]) {
	c.await(c.tracker.followKeys(keys))
	for key := range keys {
		if len(key) > 0 && len(key) <= api.MaxKeyBytes { // the store refuses other keys
			c.readKey(key)
		}
	}
}

// readKey remembers a key, or invalidates it if the tracker does not follow its partition.
func (c *Client) readKey(key []byte) {
	t := c.tracker
	p := t.followedPartOf(key)
	var since partition.Position
	if p != nil {
		since = p.tail.Committed()
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	c.checkRights()
	if !c.mayRead(key) {
		return
	}
	if p.followed() { // it may have been lost meanwhile
		c.remember(p, key, since)
	} else {
		c.invalidate(string(key))
	}
}
