package sim

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file runs the reads of clean keys on any node, as the server does.

// logged notes the entries that have entered the node's log.
func (n *node) logged(entries []partition.Entry) {
	for _, e := range entries {
		decoded, err := effect.Decode(e.Data)
		if err == nil {
			err = n.dirty.Logged(e.LSN, decoded.Effects)
		}
		if err != nil {
			n.w.violate(Start, "%s cannot decode lsn %d: %v", n.name, e.LSN, err)
		}
	}
}

// nodeCopy is the copy of one process of a node. It implements [execute.ScanReplica].
type nodeCopy struct {
	env     *copiesEnv
	node    *node
	process uint64
	dirty   *execute.DirtyKeys
}

func (c *nodeCopy) DirtyKeys() *execute.DirtyKeys { return c.dirty }

// Current follows the method of the engine. Anything can happen before and after it.
func (c *nodeCopy) Current() bool {
	c.env.preemptRarely()
	defer c.env.preemptRarely()
	return c.runs() && c.node.isCurrent()
}

// IsLeasedPrimary follows the method of package replica.
func (c *nodeCopy) IsLeasedPrimary() bool {
	epoch := c.node.servingEpoch()
	return c.runs() && epoch != 0 && c.node.leased(epoch)
}

// Requests follows the method of package replica.
func (c *nodeCopy) Requests() *execute.Partition { return c.node.primary }

func (c *nodeCopy) runs() bool { return c.node.up && c.node.process == c.process }

func (n *node) isCurrent() bool {
	if epoch := n.servingEpoch(); epoch != 0 {
		return n.leased(epoch)
	}
	isOwn := func(m partition.Member) bool { return m.Node == n.name && m.Store == n.disk.Store }
	isInSync := slices.ContainsFunc(n.view.InSync, isOwn)
	return n.holdsReadLease() && isInSync && n.replica.CompleteIn() == n.view.Epoch
}

// copiesEnv implements [execute.ReadEnv] for one request. A real node has copies of many partitions. Here each
// partition has nodes of its own, so the request takes any node of each other partition for its own.
type copiesEnv struct {
	task   *task
	copies [maxPartitions]*nodeCopy
	// blocking is set between Leave and Return.
	blocking bool
	// expiries are those of the values that were read, by the worlds of their partitions.
	expiries []expiryIn
}

type expiryIn struct {
	w       *world
	expires uint64
}

func (t *task) newReader() *execute.Reader { return &execute.Reader{Env: &copiesEnv{task: t}} }

func (e *copiesEnv) preemptRarely() {
	if e.task.w.chance(0.25) && !e.blocking {
		e.task.preempt()
	}
}

func (e *copiesEnv) Replica(name []byte) execute.ReadReplica {
	n := e.task.node
	part := n.w.partition
	if e.task.c != nil {
		part = partitionOf(name)
	}
	if e.copies[part] == nil {
		if part != n.w.partition {
			n = pick(n.w, e.task.c.parts[part].nodes...)
		}
		e.copies[part] = &nodeCopy{env: e, node: n, process: n.process, dirty: n.dirty}
	}
	return e.copies[part]
}

func (e *copiesEnv) Item(c execute.ReadReplica, key []byte, _ command.Want) (command.Item, error) {
	own, _ := c.(*nodeCopy)
	e.preemptRarely()
	defer e.preemptRarely()
	item := own.node.items[string(key)]
	if item.Expires != 0 {
		e.expiries = append(e.expiries, expiryIn{own.node.w, item.Expires})
	}
	return item, nil
}

func (e *copiesEnv) Each(c execute.ReadReplica, space byte, f func(key, value []byte, version partition.Position) error) error {
	own, _ := c.(*nodeCopy)
	return newEnv(own.node, nil, forever).Each(space, f)
}

func (e *copiesEnv) Leave() { e.blocking = true }

func (e *copiesEnv) Return() { e.blocking = false }

func (e *copiesEnv) Time() command.Time { return command.Time{Clock: e.task.node.expiryNow()} }

// ClockTolerance returns the largest difference of the clocks so far, which nothing corrects in a run.
func (e *copiesEnv) ClockTolerance() uint64 {
	const rounded = 3 * time.Millisecond
	w := e.task.node.w
	drift := time.Duration(2 * skew * float64(w.now))
	return uint64((2*w.plan.apart + drift + rounded).Milliseconds())
}

// readCopies answers a request that only reads from the copies of the task's node. It returns false if the
// request has to go to the primary.
func (t *task) readCopies(request *command.Request) ([]message.Reply, bool) {
	if request.Writes || request.Reserves || request.Owner() != "" {
		return nil, false
	}
	clocks := map[*world]uint64{t.node.w: t.node.w.leader().expiryNow()}
	env := &copiesEnv{task: t}
	reader := execute.Reader{Env: env}
	outcome, err := reader.Read(new(request.Plan()), nil)
	if err != nil || outcome.Rejected != nil {
		t.w.count(unsettledReads)
		return nil, false
	}
	if t.node.servingEpoch() == 0 {
		t.w.count(followerReads)
	}
	if slices.ContainsFunc(message.Results(outcome.Replies), func(r api.Result) bool { return r.TTL > 0 }) {
		env.checkExpiries(clocks)
	}
	return outcome.Replies, true
}

// checkExpiries checks that no value is shown that had expired by the clock of its primary when the read began.
func (e *copiesEnv) checkExpiries(clocks map[*world]uint64) {
	for _, value := range e.expiries {
		if clock := clocks[value.w]; value.expires <= clock && value.expires > e.Time().Clock {
			value.w.violate(Expiry, "%s shows a value %d ms after it has expired on the primary", e.task.node.name, clock-value.expires)
		}
	}
}

// checkReaders checks that each follower of the healed partition answers reads by itself.
func (w *world) checkReaders() {
	end := w.now + 2*time.Second // an idle primary sends a heartbeat each second
	for _, n := range w.nodes {
		for n != w.away && !n.isCurrent() {
			if w.now >= end {
				w.violate(Recovery, "healed, but %s answers no reads", n.name)
			}
			w.runUntil(w.now + 50*time.Millisecond)
		}
	}
}
