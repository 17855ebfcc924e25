package txn

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Table is what the primary of one partition knows about transactions: the keys that are locked and
// the requests that wait for them, and the transactions that it coordinates as their [Home].
//
// A table is in memory, and valid for one epoch. A new primary builds its own from the stored
// intents and decisions. It reflects every entry that the primary has appended, committed or not.
// It is safe for concurrent use.
//
// Invariants, whenever mu is free:
//   - locked[key] == i exactly if i is in intents and has the key. So no two intents have the same
//     key.
//   - contended is set if locked or reserved has an entry.
//   - No queue is empty, and each has its waiters in the order of their arrival.
//   - A slot of intents or decisions that has no record is nil. decisions[0] is always nil.
//   - A decision keeps each write set until its partition has confirmed the [Finish].
//   - No transaction begins while pauses has an entry.
type Table struct {
	partition uint32
	epoch     uint64
	// contended is set while a key is locked or reserved. Otherwise requests need not take mu.
	contended atomic.Bool

	mu sync.Mutex
	// ticks counts the calls of [Table.Tick]. It is the table's only measure of time.
	ticks uint64
	// lastStepLSN is the LSN of the last entry that a step has appended. Once that is committed, no
	// failover can undo an intent or a decision that the table shows.
	lastStepLSN uint64
	// lastPieceLSN is the LSN of the last entry that has applied the last piece of a large request.
	lastPieceLSN uint64

	// The next fields are about the keys of this partition.

	// intents are indexed by their slot, the number in the key of the record: see [IntentSpace].
	intents []*intent
	// locked has the intent that locks each key.
	locked map[string]*intent
	// reserved has the keys on which a client has priority for a moment: see [reservation].
	reserved map[string]reservation
	// queues has the requests and steps that wait for each key.
	queues map[string][]*Waiter
	// eventWaiters wait for something other than a key: for the end of a pause, of running
	// transactions, or of the intents of a [Barrier]. [Table.changed] wakes them all.
	eventWaiters []*Waiter

	// The remaining fields are about the transactions that have this partition as their [Home].

	// seq is the [ID.Seq] of the last attempt that has begun.
	seq uint64
	// running has the Seq of each attempt whose coordinator is still at work.
	running map[uint64]bool
	// runningLarge counts those of them that belong to large requests.
	runningLarge int
	// decisions are indexed by their slot, the number in the key of the record: see [DecisionSpace].
	decisions []*decision
	// lastDecisionTick is the value of ticks when the table has last gained a decision.
	lastDecisionTick uint64
	// pauses has each [pause] that is in force, by name. No transaction begins while there is one.
	pauses map[string]*pause
	// pauseCount counts the pauses that have begun in this epoch, which gives each its
	// [pause.serial].
	pauseCount uint64
	// heldUntil is the value of ticks before which no large request begins: see [HoldLarge].
	heldUntil uint64
}

// intent is an [Intent] that is in the log, with its position there.
type intent struct {
	Intent
	position partition.Position
	// knownSince is the value of [Table.ticks] when this primary has appended or loaded the intent.
	knownSince uint64
	// staged is the number of pieces that a large request has stored beside the intent. The first applied
	// of them have been applied, and deleted.
	staged, applied int
	// skipsLostPieces is set by [Table.SkipLostPieces].
	skipsLostPieces bool
}

// decision is the record with which a [Home] commits a transaction. It has the writes to all locked
// keys, so that a later primary of the home can still send them if the coordinator fails. A
// transaction that gives up needs no record, and neither does one that writes no locked key.
//
// For example, "RENAME a b" has its home in the partition of b. One log entry there sets b, and
// stores the decision "transaction 5.3.17 deletes a under the intent at LSN 12 of partition 2". The
// transaction is committed as soon as this entry is.
type decision struct {
	id       ID
	position partition.Position
	// writeSets has the writes that participants have not confirmed yet. It shrinks with each
	// successful [Finish], while the stored record keeps all.
	writeSets []writeSet
}

// finished reports whether all partitions have applied the writes of the decision. It is then no
// longer needed, and the next decision may overwrite it. finished is false for nil, an unused
// element of [Table.decisions].
func (d *decision) finished() bool { return d != nil && len(d.writeSets) == 0 }

// unfinished reports whether a partition has yet to confirm that it has applied the writes of the
// decision. It is false for nil, an unused element of [Table.decisions].
func (d *decision) unfinished() bool { return d != nil && len(d.writeSets) > 0 }

// NewTable returns the empty table of a primary that has begun to serve in an epoch. The caller
// passes the committed values of each of [Spaces] to [Table.Load], in that order, before it uses the
// table.
func NewTable(partitionID uint32, epoch uint64) *Table {
	return &Table{
		partition: partitionID,
		epoch:     epoch,
		locked:    map[string]*intent{},
		reserved:  map[string]reservation{},
		queues:    map[string][]*Waiter{},
		running:   map[uint64]bool{},
		decisions: make([]*decision, 1),
		pauses:    map[string]*pause{},
	}
}

// Epoch returns the epoch for which the table is valid.
func (t *Table) Epoch() uint64 { return t.epoch }

// Spaces are the key spaces in which transactions store their records.
var Spaces = []byte{IntentSpace, DecisionSpace, PieceSpace}

// Load adds a stored intent, decision or piece to a new table. key and value are from one of
// [Spaces]. at is the version of the value, which is the log position at which it was
// written.
func (t *Table) Load(key, value []byte, at partition.Position) error {
	if err := t.load(key, value, at); err != nil {
		return fmt.Errorf("the record %x of a transaction: %w", key, err)
	}
	return nil
}

func (t *Table) load(key, value []byte, at partition.Position) error {
	if key[0] == PieceSpace {
		return t.loadPiece(key)
	}
	slot, err := slotOf(key)
	if err != nil {
		return err
	}
	switch {
	case key[0] == IntentSpace:
		i, err := DecodeIntent(bytes.Clone(value))
		if err != nil {
			return err
		}
		t.lock(slot, i, at)
	case slot == 0:
		// It has no decision.
	default:
		id, writeSets, err := decodeDecision(bytes.Clone(value))
		if err != nil {
			return err
		}
		d := &decision{id: id, position: at, writeSets: writeSets}
		t.decide(slot, d)
	}
	return nil
}

// Effects completes x, the result of evaluating a step, with all that depends on the table. It adds
// the intent or decision that the step writes or deletes, and computes the answers to [Inquire],
// [Drain] and [Resume]. logEnd is the LSN of the last entry in the log.
//
// The table shows the new records only after [Table.Appended], so the caller may still give up. It
// holds the mutex of the log across both calls, so that no other step chooses the same key for its
// record.
func (t *Table) Effects(s *Step, x *command.Execution, logEnd uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s.slots = nil
	switch s.Kind {
	case Lock, TryLock:
		t.addIntent(s, x, logEnd)
	case Stage:
		t.addPiece(s, x)
	case Finish:
		t.removeIntent(s, x)
	case Inquire:
		s.confirmed = !t.isRunning(s.id) && !t.hasWritesFor(s.id, s.position)
		// A coordinator may have stopped after it has appended its entry, but before that is committed. An
		// intent on keys that it has only read has no [writeSet], and so is confirmed here. But these keys
		// must stay locked until the commit, or they could change before the transaction takes effect.
		x.After = t.lastStepLSN // the answer must wait for that commit
	case Hold:
		s.confirmed = !t.hasLarge()
	case Drain:
		s.position = t.drainedPause(s.owner)
	case Resume:
		s.confirmed = t.resume(s.owner, s.position)
	case Decide:
		t.completeDecide(s, x)
	case Forget:
		x.SetEffects(t.forgetEffects(s))
	default:
	}
}

// addIntent adds the intent of a [Lock] or [TryLock] to its effects. If the step is a repetition
// and its intent exists, it adds nothing. The step then answers with the position of that intent,
// once it is committed.
func (t *Table) addIntent(s *Step, x *command.Execution, logEnd uint64) {
	if stored := t.intentOf(s); stored != nil {
		s.position = stored.position
		x.After = max(x.After, t.lastStepLSN)
		return
	}
	slot := lowestFreeSlot(t.intents, 0, func(i *intent) bool { return i == nil })
	s.slots = []uint32{slot}
	// The effects so far delete expired values that the step has found. Normally their version would be
	// the position of this entry, say LSN 12. But with two spare entries (see [Step.SpareEntries]), the
	// transaction's later writes get the versions 10, 11 and 12, and some would seem older than the
	// deletions. So the deletions get the position of the first spare entry, 10.
	if s.spareVersions > 0 {
		for i := range x.Effects() {
			x.Effects()[i].Version = partition.Position{Epoch: t.epoch, LSN: logEnd + 1}
		}
	}
	record := Intent{ID: s.id, Keys: s.Plan.Keys, Large: s.Large}
	set := effect.Effect{Kind: effect.Set, Key: recordKey(IntentSpace, slot), Value: record.encode()}
	x.SetEffects(append(x.Effects(), set))
}

// removeIntent gives a [Finish] its effects: the writes of the transaction, and the deletion of the
// intent. If the intent is gone, an earlier Finish has done both, and this one writes nothing.
//
// If the writes are staged, it applies only their next piece, and deletes the intent with the last one.
func (t *Table) removeIntent(s *Step, x *command.Execution) {
	s.hasMore = false
	slot := t.slotAt(s.position)
	if slot < 0 {
		x.After = t.lastStepLSN // an earlier Finish may not be committed yet
		return
	}
	s.slots = []uint32{uint32(slot)}
	effects := t.pieceEffects(s, slot)
	if !s.hasMore {
		deletion := effect.Effect{Kind: effect.Delete, Key: recordKey(IntentSpace, uint32(slot))}
		effects = append(effects, deletion)
	}
	x.SetEffects(effects)
}

// slotAt returns the slot of the intent with a log position, or -1 if that intent is gone.
func (t *Table) slotAt(at partition.Position) int {
	return slices.IndexFunc(t.intents, func(i *intent) bool { return i != nil && i.position == at })
}

// completeDecide gives a [Decide] its effects: the writes to keys that are not locked, and the decision.
func (t *Table) completeDecide(s *Step, x *command.Execution) {
	// A large read may find more expired values than one entry can delete. It then deletes none, and is
	// repeated as a transaction.
	largeReadDeletes := s.group == nil && s.Large && len(x.Effects()) > 0
	s.withdrawn = largeReadDeletes || s.group != nil && !s.group.seal()
	if s.withdrawn {
		s.writeSets = nil
		x.SetEffects(nil)
		return
	}
	local := x.Effects()
	if !s.Large {
		local, s.writeSets = sortWrites(local, s.remote)
	}
	x.SetEffects(t.addDecision(s, local))
}

// addDecision adds the effect that stores s.writeSets as the [decision] to the other effects of a
// [Decide].
func (t *Table) addDecision(s *Step, local []effect.Effect) []effect.Effect {
	// Without writes to locked keys, no decision is needed. A Decide from [Table.Read] gets none either,
	// and is recognized by an ID that is not running. It has no locks, so it must not write to other
	// partitions, not even to delete an expired value. Read then sees s.writeSets, and fails with
	// [ErrChanged].
	if len(s.writeSets) == 0 || !t.isRunning(s.id) {
		return local
	}
	slot := lowestFreeSlot(t.decisions, 1, func(d *decision) bool { return !d.unfinished() })
	s.slots = []uint32{slot}
	record := encodeDecision(s.id, s.writeSets)
	// The write sets point into the memory of the request, which the decision may outlive. Decoding
	// makes them point into the record.
	_, s.writeSets, _ = decodeDecision(record)
	return append(local, effect.Effect{Kind: effect.Set, Key: recordKey(DecisionSpace, slot), Value: record})
}

// forgetEffects returns the effects of a [Forget]: the deletions of the decisions that all
// partitions have applied. One more effect rewrites slot 0 of [DecisionSpace].
func (t *Table) forgetEffects(s *Step) (effects []effect.Effect) {
	for slot, d := range t.decisions {
		if d.finished() && len(effects) < maxForgotten {
			s.slots = append(s.slots, uint32(slot))
			effects = append(effects, effect.Effect{Kind: effect.Delete, Key: recordKey(DecisionSpace, uint32(slot))})
		}
	}
	if len(effects) == 0 {
		return nil
	}
	return append(effects, effect.Effect{Kind: effect.Set, Key: recordKey(DecisionSpace, 0)})
}

// maxForgotten limits the decisions that one [Forget] deletes, and so the size of its log entry.
const maxForgotten = 1024

// Appended updates the table after the primary has appended the entry of a step at a position. For
// example, the keys of a [Lock] are locked from now on. p has the partition's uncommitted writes,
// which include those of the entry.
func (t *Table) Appended(s *Step, at partition.Position, p *command.Pending) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastStepLSN = at.LSN
	s.appended = true
	for _, slot := range s.slots {
		switch s.Kind {
		case Lock, TryLock:
			keys := make([][]byte, len(s.Plan.Keys))
			for i, key := range s.Plan.Keys {
				keys[i] = bytes.Clone(key)
			}
			s.position = at
			t.lock(slot, Intent{ID: s.id, Keys: keys, Large: s.Large}, at)
		case Stage:
			t.intents[slot].staged++
		case Finish:
			if s.hasMore {
				t.intents[slot].applied++
				break
			}
			if t.intents[slot].appliesPieces(s) {
				t.lastPieceLSN = at.LSN
			}
			if len(s.effects) > 0 || t.lastPieceLSN == at.LSN {
				// A read may normally ignore uncommitted writes. But these belong to a transaction that has
				// committed in its [Home], so reads must see them, and wait for this entry.
				p.Placed(at.LSN)
			}
			t.unlock(slot)
		case Decide:
			t.decide(slot, &decision{id: s.id, position: at, writeSets: slices.Clone(s.writeSets)})
		case Forget:
			t.decisions[slot] = nil
		default:
		}
	}
}

func (t *Table) lock(slot uint32, i Intent, at partition.Position) {
	held := &intent{Intent: i, position: at, knownSince: t.ticks}
	t.intents = putInSlot(t.intents, slot, held)
	for _, key := range i.Keys {
		t.locked[string(key)] = held
	}
	t.contended.Store(true)
}

func (t *Table) unlock(slot uint32) {
	for _, key := range t.intents[slot].Keys {
		delete(t.locked, string(key))
		t.wake(key)
	}
	t.intents[slot] = nil
	t.changed()
}

func (t *Table) decide(slot uint32, d *decision) {
	t.decisions = putInSlot(t.decisions, slot, d)
	t.lastDecisionTick = t.ticks
}

// intentOf returns the intent that a repeated [Lock] or [TryLock] has stored when it first arrived,
// or nil. One key is enough to find it, because a step locks all its keys or none.
func (t *Table) intentOf(s *Step) *intent {
	if len(s.Plan.Keys) == 0 {
		return nil
	}
	held := t.locked[string(s.Plan.Keys[0])]
	if held == nil || held.ID != s.id {
		return nil
	}
	return held
}

// isRunning reports whether the coordinator of an attempt is still at work on this primary. An
// attempt of an earlier epoch never is.
func (t *Table) isRunning(id ID) bool { return id.Epoch == t.epoch && t.running[id.Seq] }

// hasWritesFor reports whether the decision of a transaction has unconfirmed writes for the intent
// at a log position.
func (t *Table) hasWritesFor(id ID, intent partition.Position) bool {
	d := t.decisionOf(id)
	return d != nil && slices.ContainsFunc(d.writeSets, func(s writeSet) bool { return s.intent == intent })
}

// lowestFreeSlot chooses the slot for a new intent or decision: see [IntentSpace]. It returns the
// lowest index, from first on, that is unused. If there is none, it returns the index after the
// last.
func lowestFreeSlot[T any](slots []T, first int, unused func(T) bool) uint32 {
	if i := slices.IndexFunc(slots[first:], unused); i >= 0 {
		return uint32(first + i)
	}
	return uint32(len(slots))
}

// putInSlot stores a record at an index. If slots is too short, it grows by nil entries.
func putInSlot[T any](slots []*T, slot uint32, record *T) []*T {
	for len(slots) <= int(slot) {
		slots = append(slots, nil)
	}
	slots[slot] = record
	return slots
}
