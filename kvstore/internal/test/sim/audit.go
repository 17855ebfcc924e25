package sim

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/test/measure/model"
)

// This file has the checks of a run with transactions.

// attempt is an execution of an operation that changes keys. It counts if the home commits its entry.
type attempt struct {
	op   *operation
	home uint32
	at   partition.Position
	// writes are what the commands have set in all partitions, before package txn saw it.
	writes  []write
	results []api.Result
}

// place is the position of an entry in the log of a partition.
type place struct {
	part uint32
	at   partition.Position
}

// write is a value of a client's key. No two operations write the same one. The key is encoded.
type write struct{ key, value string }

func (w write) partition() uint32 { return partitionOf([]byte(w.key[1:])) }

func writesOf(ops []effect.Effect) (writes []write) {
	for _, o := range ops {
		if _, ok := command.ClientKey(o.Key); ok && o.Kind == effect.Set {
			writes = append(writes, write{string(o.Key), string(o.Value)})
		}
	}
	return writes
}

// noteEntry records what the entry that a request has just appended may change. o is the operation
// whose commands the request has, or nil.
func (c *cluster) noteEntry(e *env, o *operation) {
	home := e.node.w.partition
	result := e.attempt.Result()
	if result.OutcomeUnknown() {
		writes := e.writes
		for _, a := range c.executedBy(e, o) {
			a.home = home
			a.at = e.appended
			a.writes = writes
			writes = nil // the checks need them once for each entry
			c.attempts = append(c.attempts, a)
		}
		return
	}
	step := e.attempt.Step
	if step == nil || step.Kind != txn.Finish && step.Kind != txn.Decide {
		c.cleanups[place{home, e.appended}] = true
	}
}

// executedBy returns the operations that a request which changes keys has executed.
func (c *cluster) executedBy(e *env, o *operation) (executed []*attempt) {
	result := e.attempt.Result()
	if e.attempt.Step == nil {
		replies, _ := result.Answer() // a request that changes keys is not refused
		return []*attempt{{op: o, results: message.Results(replies)}}
	}
	members := slices.Collect(e.attempt.Plan.Requests)
	for i, answer := range result.Answers() {
		request := members[i]
		remembers := func(f effect.Effect) bool { return bytes.Equal(f.Key, command.IdempotencyKey(*request.ID)) }
		repeated := request.ID != nil && !slices.ContainsFunc(result.Effects(), remembers)
		if request.Writes && answer.Err == nil && !repeated {
			executed = append(executed, &attempt{op: c.operations[request], results: message.Results(answer.Replies)})
		}
	}
	return executed
}

// noteStep records that a node has completed the effects of a step.
func (c *cluster) noteStep(n *node, step *txn.Step, effects int) {
	c.note("step", n.id, uint64(n.w.partition), uint64(step.Kind), uint64(effects))
	if step.Kind == txn.Stage {
		c.count(stagedPieces)
	}
	if step.Kind == txn.Inquire {
		c.count(inquiries)
	}
	if step.Kind == txn.Finish && effects == 0 {
		c.count(idleFinishes)
	}
}

// checkTurn checks a request that has just begun in a calm run. The table must have woken it, and a
// lock must not pass an earlier request, unless it may have a reservation.
//
// A calm run delays no task that holds latches. So the earlier requests all wait in the table.
func (c *cluster) checkTurn(e *env, earlier []*env) {
	part := e.node.w.partition
	keys := e.attempt.Plan.Keys
	if e.waitedForKeys {
		c.count(waits)
	}
	if e.missedWake {
		c.violate(Progress, "partition %d: a request for %q was not woken", part, keys)
	}
	step := e.attempt.Step
	locks := step != nil && (step.Kind == txn.Lock || step.Kind == txn.TryLock)
	if !locks || c.trouble.reserving > 0 {
		return
	}
	for _, other := range earlier {
		for _, key := range other.attempt.Plan.Keys {
			if hasKey(keys, key) {
				c.violate(Progress, "partition %d: a lock passes an earlier request for %q", part, key)
			}
		}
	}
}

func (w *world) isAway(m partition.Member) bool { return w.nodes[nodeOf(m)] == w.away }

// record is an intent, a decision or a staged piece.
type record struct {
	part int
	key  string
	at   partition.Position
}

// records returns the committed records. Decision slot 0 is not a decision.
func (c *cluster) records() (all []record) {
	for i, p := range c.parts {
		for key, item := range p.leader().items {
			if slices.Contains(txn.Spaces, key[0]) && len(item.Data) > 0 {
				all = append(all, record{i, key, item.Version})
			}
		}
	}
	slices.SortFunc(all, func(a, b record) int { return cmp.Or(a.part-b.part, cmp.Compare(a.key, b.key)) })
	return all
}

// awaitRelease runs the healed cluster until a last transaction has used all keys, and no client or
// record is left. The age of a record counts from the time at which all partitions accept writes.
func (c *cluster) awaitRelease() {
	const (
		promised = 3 * time.Second
		enough   = 30 * time.Second
		pause    = 50 * time.Millisecond
	)
	ready := c.now
	used := false
	end := c.now + enough
	for {
		unready := c.unready()
		if c.now >= end {
			c.violate(Release, "healed, but %s", cmp.Or(unready, "transactions do not end"))
		}
		if unready != "" {
			ready = c.now
			c.runUntil(c.now + pause)
			continue
		}
		records := c.records()
		for _, r := range records {
			if since := max(ready, c.parts[r.part].ledger[r.at.LSN-1].when); !c.trouble.calm && c.now > since+promised {
				c.violate(Release, "partition %d has had the record %x since %v", r.part, r.key, since)
			}
		}
		switch {
		case c.busy > 0:
		case !used:
			used = true
			c.employ(newTeller(c, 0).useEverything)
		case len(records) == 0:
			return
		}
		c.runUntil(c.now + pause)
	}
}

func (c *cluster) checkTransactions() {
	c.attempts = slices.DeleteFunc(c.attempts, func(a *attempt) bool {
		return !c.parts[a.home].ledger.hasAny([]partition.Position{a.at})
	})
	executed := map[*operation]*attempt{}
	for _, a := range c.attempts {
		switch {
		case executed[a.op] != nil:
			c.violate(Atomicity, "%v is executed twice", a.op)
		case a.op.outcome == model.NotExecuted, a.op.outcome == model.Refused:
			c.violate(Certainty, "%v is executed", a.op)
		case slices.ContainsFunc(a.op.steps, func(s step) bool { return partitionOf(s.Key) != a.home }):
			c.count(transactions)
		}
		executed[a.op] = a
	}
	c.checkCleanups()
	lsns := c.checkLogs()
	if !c.trouble.falseLeases {
		c.checkBackups(lsns)
	}
	c.checkSnapshots(lsns)
	c.checkVersions()
	c.checkOrder(executed)
}

// checkCleanups checks that a value is only deleted by a client, or when it has expired and
// no intent has its key.
func (c *cluster) checkCleanups() {
	for i, p := range c.parts {
		state := Items{}
		for _, e := range p.ledger {
			for _, f := range e.effects {
				key, ofClient := command.ClientKey([]byte(f.Key))
				switch was := state[f.Key]; {
				case !ofClient || !c.cleanups[place{uint32(i), e.Position()}]:
				case was.Found && !was.Expired(e.clock):
					c.violate(Expiry, "lsn %d deletes %q, which has not expired", e.LSN, key)
				case isLocked(state, key):
					c.violate(Expiry, "lsn %d deletes %q, which is locked", e.LSN, key)
				}
			}
			state.Take(e.effects)
		}
	}
}

// isLocked reports whether an intent has a key.
func isLocked(state Items, key []byte) bool {
	for name, item := range state {
		if name[0] != txn.IntentSpace {
			continue
		}
		if intent, err := txn.DecodeIntent(item.Data); err != nil || hasKey(intent.Keys, key) {
			return true
		}
	}
	return false
}

func hasKey(keys [][]byte, key []byte) bool {
	return slices.ContainsFunc(keys, func(other []byte) bool { return bytes.Equal(other, key) })
}

// checkLogs checks that the committed logs have the writes of the committed attempts, each once, and
// no others. It returns the LSN of each.
func (c *cluster) checkLogs() map[write]uint64 {
	lsns := map[write]uint64{}
	for _, p := range c.parts {
		for _, e := range p.ledger {
			for _, f := range e.effects {
				if _, ok := command.ClientKey([]byte(f.Key)); !ok || !f.Item.Found {
					continue
				}
				w := write{f.Key, string(f.Item.Data)}
				if lsns[w] != 0 {
					c.violate(Atomicity, "%q is written at lsn %d and at %d", w, lsns[w], e.LSN)
				}
				lsns[w] = e.LSN
			}
		}
	}
	unexplained := maps.Clone(lsns)
	for _, a := range c.attempts {
		for _, w := range a.writes {
			if lsns[w] == 0 {
				c.violate(Atomicity, "%v is committed without %q", a.op, w)
			}
			delete(unexplained, w)
		}
	}
	if len(unexplained) > 0 {
		c.violate(Atomicity, "the logs have writes of no committed request: %v", unexplained)
	}
	return lsns
}

// checkBackups checks the snapshots against the transactions that write outside their home.
func (c *cluster) checkBackups(lsns map[write]uint64) {
	for _, b := range c.backups {
		for _, a := range c.attempts {
			decided := a.at.LSN <= b.lsns[a.home]
			for _, w := range a.writes {
				if decided != (lsns[w] <= b.lsns[w.partition()]) {
					c.violate(Backups, "the snapshots at %v have a part of %v", b.lsns, a.op)
				}
			}
		}
	}
}

// checkOrder checks that the history is strictly serializable. The logs say what has become of an
// operation of unknown outcome. A scan counts as one read of each key.
func (c *cluster) checkOrder(executed map[*operation]*attempt) {
	var ops []model.Operation
	add := func(o *operation) { ops = append(ops, c.modelled(o)) }
	for _, o := range c.history {
		switch a := executed[o]; {
		case a != nil && o.outcome == model.Unknown:
			o.outcome = model.Succeeded
			o.results = a.results
			o.end = c.parts[a.home].ledger[a.at.LSN-1].when
			add(o)
		case o.outcome >= model.Unknown, a == nil && c.trouble.falseLeases:
		case o.scan:
			for i := range o.steps {
				add(&operation{steps: o.steps[i : i+1], results: o.results[i : i+1], call: o.call, end: o.end})
			}
		default:
			add(o)
		}
	}
	if err := model.Check(ops, searchTimeout); err != nil {
		c.print(c.keys)
		c.violate(Serializability, "history of %d operations: %v", len(ops), err)
	}
}
