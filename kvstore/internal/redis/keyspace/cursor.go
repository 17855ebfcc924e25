package keyspace

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
)

// A cursor is id*partitions + partition. The id 0 stands for the start of the partition. Any
// other is random, and the node that chose it remembers the position.
const (
	// cursorLimit keeps cursors exact for clients that read them as floating-point numbers.
	cursorLimit = 1 << 53
	// maxFresh and maxUsed limit the remembered cursors that no client has sent yet, and the
	// others. A client sends a cursor again only if it retries, so those must not displace
	// the cursors of slow scans.
	maxFresh = 4096
	maxUsed  = 1024
)

// bookmark is a position, and a digest of the database and the prefixes that it is valid for.
type bookmark struct {
	position
	Scope string `json:"scope"`
}

func (w *walk) scope() string {
	h := sha256.New()
	fmt.Fprint(h, w.view.Database)
	for _, p := range w.prefixes {
		fmt.Fprintf(h, "%q", p.text)
	}
	return fmt.Sprintf("%.16x", h.Sum(nil))
}

// suspend returns the cursor at which a walk continues.
func (k *Keyspace) suspend(w *walk) uint64 {
	partitions := uint64(len(w.partitions))
	var id uint64
	if w.begun() {
		id = 1 + rand.Uint64N(cursorLimit/partitions-1)
		k.cursors.add(id, bookmark{position: w.at, Scope: w.scope()})
	}
	return id*partitions + uint64(w.at.Partition)
}

// resume moves a walk to a cursor, or to the start of its partition if the cursor is unknown
// or was made for other keys.
func (k *Keyspace) resume(ctx context.Context, w *walk, cursor uint64) {
	partitions := uint64(len(w.partitions))
	id := cursor / partitions
	w.at.Partition = int(cursor % partitions)
	if id == 0 {
		return
	}
	b, ok := k.cursors.use(id)
	if !ok {
		b = k.lookUp(ctx, id)
	}
	if b.Scope == w.scope() && b.Partition == w.at.Partition {
		w.at = b.position
	}
}

// lookUp asks all other nodes for a cursor. It returns the zero bookmark if none has it.
func (k *Keyspace) lookUp(ctx context.Context, id uint64) bookmark {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := peer.AskAll(ctx, k.core.Cluster.Map().Nodes, func(ctx context.Context, n *clusterkit.Node) (bookmark, error) {
		if !n.Alive || n.ID == k.core.ID {
			return bookmark{}, errUnknownCursor
		}
		b, err := cursorEndpoint.Call(ctx, k.core.Engine.Peers(), n.IP, id)
		if err == nil {
			cancel() // the other answers are not needed
		}
		return b, err
	})
	for _, result := range results {
		if result.Err == nil {
			return result.Answer
		}
	}
	return bookmark{}
}

// cursors remembers the latest cursors of this node.
//
// Invariant: byID has exactly the IDs in fresh and used. len(fresh) <= maxFresh and len(used) <= maxUsed.
type cursors struct {
	mu          sync.Mutex
	byID        map[uint64]bookmark
	fresh, used []uint64 // oldest first
}

func (c *cursors) add(id uint64, b bookmark) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byID == nil {
		c.byID = map[uint64]bookmark{}
	}
	c.byID[id] = b
	c.fresh = c.push(c.fresh, id, maxFresh)
}

// use returns the bookmark of a cursor, and records that a client has sent it.
func (c *cursors) use(id uint64) (bookmark, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.Index(c.fresh, id); i >= 0 {
		c.fresh = slices.Delete(c.fresh, i, i+1)
		c.used = c.push(c.used, id, maxUsed)
	}
	b, ok := c.byID[id]
	return b, ok
}

// push appends an id to a queue, and forgets the oldest cursor if the queue is full.
func (c *cursors) push(queue []uint64, id uint64, limit int) []uint64 {
	if len(queue) == limit {
		delete(c.byID, queue[0])
		queue = queue[1:]
	}
	return append(queue, id)
}
