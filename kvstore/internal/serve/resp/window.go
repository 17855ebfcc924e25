package resp

import (
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/pool"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The write window limits how many heavy writes a node has in flight: long values, and long pipelines.
// Further clients wait in the order of their arrival, before the timeout of their request begins.
//
// For example, a thousand clients each send a SET of 500 kB. If all entered the log at once, the later ones
// would time out with an unknown outcome, and their clients would add retries to the backlog.

const (
	// windowBytes is the total weight of the heavy writes in flight.
	windowBytes = 16 << 20
	// The weight of a command is the size of its arguments, plus commandWeight.
	commandWeight = 1 << 10
	// Writes that weigh less than heavyWeight together never wait.
	heavyWeight = 32 << 10
	// A waiting client proceeds anyway if no write has left the window for stallTime, because those may be
	// stuck on a partition that it does not need. It never waits longer than maxWindowWait.
	stallTime     = time.Second
	maxWindowWait = 10 * time.Second
)

// writeWindow is the write window of a node.
type writeWindow struct {
	slots *pool.Pool
	// departures counts the slots that were freed.
	departures atomic.Uint64
}

// windowSlot is a connection's part of the write window.
type windowSlot struct {
	client *client
	share  pool.Share
}

// writeWeight returns the weight of a command, which is 0 unless it writes.
func writeWeight(spec *command.Spec, a args) int {
	if spec == nil || !spec.Writes() {
		return 0
	}
	weight := commandWeight
	for _, arg := range a {
		weight += len(arg)
	}
	return weight
}

// admitCommand waits until a single command fits into the window. The router admits the large ones.
func admitCommand(c *client, cmd *row, a args) {
	if weight := writeWeight(&cmd.Spec, a); weight <= input.LargeCommand {
		enterWindow(c, weight)
	}
}

// admitRequests waits until a transaction or the requests of a pipeline fit into the window.
func admitRequests(c *client, requests ...message.Request) {
	weight := 0
	for i := range requests {
		for _, a := range requests[i].Commands {
			weight += writeWeight(command.Lookup(a[0]), a)
		}
	}
	enterWindow(c, min(weight, input.LargeCommand))
}

// enterWindow waits for a slot, which lasts until [memoryAccount.leaveWindow].
func enterWindow(c *client, weight int) {
	if weight < heavyWeight {
		return
	}
	if c.memory.window == nil {
		slot := &windowSlot{client: c}
		slot.share = c.server.window.slots.NewShare(slot)
		c.memory.window = slot
	}
	c.memory.window.await(weight)
}

func (s *windowSlot) await(weight int) {
	c := s.client
	departures := &c.server.window.departures
	seen := departures.Load()
	movedAt := time.Now()
	deadline := movedAt.Add(maxWindowWait)
	s.share.Await(weight, func() (keepWaiting bool) {
		if count := departures.Load(); count != seen {
			seen = count
			movedAt = time.Now()
		}
		if time.Since(movedAt) >= stallTime || c.conn.stopping.Load() {
			return false
		}
		return c.caller.Task.Await(c.caller.Context, deadline)
	})
}

func (s *windowSlot) leave() {
	if s.share.Bytes() > 0 {
		s.client.server.window.departures.Add(1)
		s.share.Set(0)
	}
}

// Wake implements [pool.Client].
func (s *windowSlot) Wake() { s.client.caller.Task.Wake() }

// Evict implements [pool.Client]. It is never called, because a connection leaves the window before it
// waits for its client.
func (s *windowSlot) Evict() {}
