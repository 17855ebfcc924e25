package txn

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Table has the transactions of one partition, as its primary knows them in one epoch. It shows
// everything that the primary has appended, committed or not. It is safe for concurrent use.
//
// Invariants, whenever mu is free:
//   - locked[key] == i exactly if i is in intents and has the key. So no two intents share a key.
//   - contended is set if locked or reserved has an entry.
//   - No queue is empty, and each has its waiters in the order of their arrival.
//   - A free slot of intents or decisions is nil. decisions[0] is always nil.
//   - A decision keeps a share until its partition has confirmed the Finish.
//   - No transaction begins while pauses has an entry.
type Table struct {
	partition uint32
	epoch     uint64
	// contended is set while a key is locked or reserved. Otherwise requests need not take mu.
	contended atomic.Bool

	mu sync.Mutex
	// ticks counts the calls of Tick.
	ticks uint64
	// last is the LSN of the last entry of a step.
	lastStepLSN uint64

	// The partition as a participant. intents are by slot, and locked and reserved by key.
	intents  []*intent
	locked   map[string]*intent
	reserved map[string]reservation
	queues   map[string][]*Waiter
	// watchers wait for something else than keys.
	eventWaiters []*Waiter

	// The partition as a home. running has the Seq of each transaction whose coordinator is at work.
	seq     uint64
	running map[uint64]bool
	// decisions are by slot.
	decisions []*decision
	// decided is the position of the last decision, and decidedTick the tick at which it was made.
	lastDecision     partition.Position
	lastDecisionTick uint64
	// pauses are by name. paused counts them all.
	pauses     map[string]*pause
	pauseCount uint64
}

// intent is an [Intent] in the log.
type intent struct {
	Intent
	position partition.Position
	// tick is when this primary has learned of the intent.
	knownSince uint64
}

// decision is the record of a committed transaction. It is spent when no shares are left. The next
// decision then takes its slot.
type decision struct {
	id        ID
	position  partition.Position
	writeSets []writeSet
}

// spent and unfinished are both false for a free slot.
func (d *decision) finished() bool   { return d != nil && len(d.writeSets) == 0 }
func (d *decision) unfinished() bool { return d != nil && len(d.writeSets) > 0 }

// NewTable returns the table of a primary that has begun to serve. The caller passes all committed
// records to [Table.Load] before it uses the table.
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

// Load adds a value of [IntentSpace] or [DecisionSpace], with its version.
func (t *Table) Load(key, value []byte, at partition.Position) error {
	if err := t.load(key, value, at); err != nil {
		return fmt.Errorf("the record %x of a transaction: %w", key, err)
	}
	return nil
}

func (t *Table) load(key, value []byte, at partition.Position) error {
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
		t.noteDecision(at)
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

// Effects completes the evaluation of a step with the records to write. The table does not have
// them yet, so the caller may still give up. The caller holds the lock of the log until [Table.Appended].
// logEnd is the LSN of the last entry.
func (t *Table) Effects(s *Step, x *execute.Execution, logEnd uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s.slots = nil
	switch s.Kind {
	case Lock, TryLock:
		t.addIntent(s, x, logEnd)
	case Finish:
		t.removeIntent(s, x)
	case Inquire:
		s.confirmed = !t.isRunning(s.id) && !t.hasWritesFor(s.id, s.position)
		x.After = t.lastStepLSN // the keys that a transaction has only read stay locked until its commit
	case Drain:
		s.position = t.drainedPause(s.owner)
	case Resume:
		s.confirmed = t.resume(s.owner, s.position)
		s.position = t.lastDecision
	case Decide:
		s.withdrawn = s.group != nil && !s.group.seal()
		if s.withdrawn {
			x.SetEffects(nil)
		}
		x.SetEffects(t.decisionEffects(s, x.Effects()))
	case Forget:
		x.SetEffects(t.forgetEffects(s))
	default:
	}
}

// addIntent makes a Lock write its intent, unless an earlier attempt of the step has done so.
func (t *Table) addIntent(s *Step, x *execute.Execution, logEnd uint64) {
	if stored := t.intentOf(s); stored != nil {
		s.position = stored.position
		x.After = max(x.After, t.lastStepLSN)
		return
	}
	slot := lowestFreeSlot(t.intents, 0, func(i *intent) bool { return i == nil })
	s.slots = []uint32{slot}
	if s.spareVersions > 0 { // the deletions of expired values come before the first spare version
		for i := range x.Effects() {
			x.Effects()[i].Version = partition.Position{Epoch: t.epoch, LSN: logEnd + 1}
		}
	}
	record := Intent{ID: s.id, Keys: s.Plan.Keys}
	set := effect.Effect{Kind: effect.Set, Key: recordKey(IntentSpace, slot), Value: record.encode()}
	x.SetEffects(append(x.Effects(), set))
}

// removeIntent makes a Finish write its effects and delete its intent, unless the intent is gone.
func (t *Table) removeIntent(s *Step, x *execute.Execution) {
	slot := slices.IndexFunc(t.intents, func(i *intent) bool { return i != nil && i.position == s.position })
	if slot < 0 {
		x.After = t.lastStepLSN // an earlier Finish may not be committed yet
		return
	}
	s.slots = []uint32{uint32(slot)}
	deletion := effect.Effect{Kind: effect.Delete, Key: recordKey(IntentSpace, uint32(slot))}
	x.SetEffects(append(slices.Clip(s.effects), deletion))
}

// decisionEffects replaces the effects for locked keys by the decision that has them.
func (t *Table) decisionEffects(s *Step, all []effect.Effect) (local []effect.Effect) {
	s.writeSets = nil
	for _, e := range all {
		remote := s.remote[string(command.NameOf(e.Key))]
		if remote == nil {
			local = append(local, e)
			continue
		}
		i := indexOfWriteSet(s.writeSets, remote.Partition, remote.Version)
		if i < 0 {
			i = len(s.writeSets)
			s.writeSets = append(s.writeSets, writeSet{partition: remote.Partition, intent: remote.Version})
		}
		e.Version = e.VersionIn(remote.Version)
		s.writeSets[i].effects = append(s.writeSets[i].effects, e)
	}
	if len(s.writeSets) == 0 || !t.isRunning(s.id) { // a reader has no locks, and starts again with them
		return local
	}
	slot := lowestFreeSlot(t.decisions, 1, func(d *decision) bool { return !d.unfinished() })
	s.slots = []uint32{slot}
	record := encodeDecision(s.id, s.writeSets)
	// The decision may outlive the memory of the request.
	_, s.writeSets, _ = decodeDecision(record)
	return append(local, effect.Effect{Kind: effect.Set, Key: recordKey(DecisionSpace, slot), Value: record})
}

// forgetEffects deletes spent decisions, and keeps the position of the last one in slot 0.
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
	return append(effects, effect.Effect{Kind: effect.Set, Key: recordKey(DecisionSpace, 0), Version: t.lastDecision})
}

// maxForgotten limits the deletions in one entry.
const maxForgotten = 1024

// Appended records that the effects of a step are in the log, and in p.
func (t *Table) Appended(s *Step, at partition.Position, p *execute.Pending) {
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
			t.lock(slot, Intent{ID: s.id, Keys: keys}, at)
		case Finish:
			if len(s.effects) > 0 {
				p.Placed(at.LSN) // the transaction is committed, so no read may miss its writes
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
	t.noteDecision(d.position)
}

func (t *Table) noteDecision(at partition.Position) {
	t.lastDecisionTick = t.ticks
	if at.LSN > t.lastDecision.LSN {
		t.lastDecision = at
	}
}

// intentOf returns the intent that an earlier attempt of the same step has stored, or nil.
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

func (t *Table) isRunning(id ID) bool { return id.Epoch == t.epoch && t.running[id.Seq] }

// owes reports whether a decision has effects for an intent.
func (t *Table) hasWritesFor(id ID, intent partition.Position) bool {
	d := t.decisionOf(id)
	return d != nil && slices.ContainsFunc(d.writeSets, func(s writeSet) bool { return s.intent == intent })
}

// free returns the lowest slot from first on that is unused.
func lowestFreeSlot[T any](slots []T, first int, unused func(T) bool) uint32 {
	if i := slices.IndexFunc(slots[first:], unused); i >= 0 {
		return uint32(first + i)
	}
	return uint32(len(slots))
}

// put stores a record in a slot, and adds free slots before it if necessary.
func putInSlot[T any](slots []*T, slot uint32, record *T) []*T {
	for len(slots) <= int(slot) {
		slots = append(slots, nil)
	}
	slots[slot] = record
	return slots
}
