package tracking

import (
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

const (
	// maxRemembered limits the memory of the reads of a node, and maxClientRemembered that of one
	// client's reads. A read counts readOverhead bytes more than its key. For the node, a key counts once.
	maxRemembered       = 32 << 20
	maxClientRemembered = 16 << 20
	readOverhead        = 160
)

// read is a key that one client may have in its cache. The reads of a key form a list.
type read struct {
	key    string
	client *Client
	part   *part
	// since is a position that the client's value includes.
	since      partition.Position
	prev, next *read
}

// includes reports whether the state at a position has a write. Only positions of one epoch are
// certainly in the same log.
func includes(state, write partition.Position) bool {
	return write.Epoch == state.Epoch && write.LSN <= state.LSN
}

// remember adds a read. An earlier read of the key stays as it is, because the client may also keep
// the replies of other commands for that key.
func (c *Client) remember(p *part, key []byte, since partition.Position) {
	if c.reads[string(key)] != nil {
		return
	}
	size := len(key) + readOverhead
	for c.remembered+size > maxClientRemembered {
		evictOne(c.reads)
	}
	c.tracker.makeRoom(size)
	if c.flushing {
		return
	}
	r := &read{key: string(key), client: c, part: p, since: since, next: p.reads[string(key)]}
	if r.next != nil {
		r.key = r.next.key // the reads of a key share its memory
		r.next.prev = r
	} else {
		c.tracker.remembered += len(key)
	}
	if c.reads == nil {
		c.reads = map[string]*read{}
		c.reading.Store(true)
	}
	p.reads[r.key] = r
	c.reads[r.key] = r
	c.remembered += size
	c.tracker.remembered += readOverhead
}

// forget removes a read, if the client has one of the key.
func (c *Client) forget(key string) {
	r := c.reads[key]
	if r == nil {
		return
	}
	if r.next != nil {
		r.next.prev = r.prev
	}
	switch {
	case r.prev != nil:
		r.prev.next = r.next
	case r.next != nil:
		r.part.reads[key] = r.next
	default:
		delete(r.part.reads, key)
		c.tracker.remembered -= len(key)
	}
	delete(c.own, key)
	c.remembered -= len(key) + readOverhead
	c.tracker.remembered -= readOverhead
	delete(c.reads, key)
	if len(c.reads) == 0 {
		c.reads = nil // a map never shrinks
		c.reading.Store(false)
	}
}

// makeRoom invalidates random reads until another one fits.
func (t *Tracker) makeRoom(size int) {
	for t.remembered+size > maxRemembered {
		for _, p := range t.parts {
			if evictOne(p.reads) {
				break
			}
		}
	}
}

// evictOne invalidates a random read, and reports whether there was one.
func evictOne(reads map[string]*read) bool {
	for key, r := range reads {
		r.client.invalidate(key)
		return true
	}
	return false
}
