package tracking

import (
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

const (
	// maxQueued limits the memory of the invalidations that wait on a node, and maxClientQueued that
	// for one client. Each counts queuedOverhead bytes more than its key.
	maxQueued, maxClientQueued = 16 << 20, 1 << 20
	queuedOverhead             = 32
	// maxDelay is how long an invalidation may wait before its connection is closed.
	maxDelay = 10 * time.Second
)

// Conn is the connection of a client. Any goroutine may call the functions, which must not block.
type Conn struct {
	// Task serves the connection, and calls the methods of the [Client].
	Task *task.Task
	// Wake asks the task to call [Client.Take].
	Wake  func()
	Close func()
}

// Client is the cache of one connection.
type Client struct {
	tracker *Tracker
	conn    Conn
	// waiting is set while Take has something to return, and reading while the client has reads.
	waiting, reading atomic.Bool

	options Options
	// rights is nil for all rights. user is what they were at the last look.
	rights Rights
	user   api.User
	// began has the position of each partition at which the broadcast began.
	began map[*part]partition.Position
	// gap is set if the broadcast may have missed writes since the last check.
	gap bool

	reads      map[string]*read
	remembered int
	// own counts the writes of each key that the client has begun, and that no tail has reported yet.
	own map[string]int

	// queue has the keys to invalidate. flushing stands for all keys instead.
	queue       []string
	flushing    bool
	queued      int
	queuedSince time.Time
}

// NewClient returns a client without options. The caller must close it.
func (t *Tracker) NewClient(conn Conn, rights Rights) *Client {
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
		c.began, c.gap = began, !all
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
	tails := map[*part]Tail{}
	t.mu.Lock()
	for _, p := range t.parts {
		if p.followed() {
			tails[p] = p.tail
		}
	}
	t.mu.Unlock()
	began := map[*part]partition.Position{}
	for p, tail := range tails {
		began[p] = tail.Committed()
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
	t := c.tracker
	var starting []*part
	for key := range keys {
		if id, err := t.source.Partition(key); err == nil {
			t.mu.Lock()
			if p := t.follow(id); p.tail == nil && !slices.Contains(starting, p) {
				starting = append(starting, p)
			}
			t.mu.Unlock()
		}
	}
	c.await(starting)
	for key := range keys {
		if len(key) > 0 && len(key) <= api.MaxKeyBytes { // the store refuses other keys
			c.readKey(key)
		}
	}
}

func (c *Client) readKey(key []byte) {
	t := c.tracker
	id, err := t.source.Partition(key)
	t.mu.Lock()
	defer t.mu.Unlock()
	p, since := t.parts[id], partition.Position{}
	followed := err == nil && p.followed()
	if followed {
		t.mu.Unlock()
		since = p.tail.Committed()
		t.mu.Lock()
	}
	switch c.checkRights(); {
	case !c.mayRead(key):
	case followed && !p.lost:
		c.remember(p, key, since)
	default:
		c.invalidate(string(key))
	}
}

// The caller of the following methods holds the lock of the tracker.

// check runs periodically. all says whether the tracker follows all partitions.
func (c *Client) check(all bool) {
	c.checkRights()
	if c.options.Broadcast && (c.gap || !all) {
		c.gap, c.began = !all, nil
		c.flush()
	}
	if c.waiting.Load() && time.Since(c.queuedSince) >= maxDelay {
		c.conn.Close()
	}
}
