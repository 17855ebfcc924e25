package txn

import (
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Kind is what a [Step] does.
type Kind uint8

// noStep stands for a client's request on the keys of one partition, which needs no step.
const noStep Kind = 0

// The kinds. Their numbers are sent to other nodes. Each of these steps can be repeated.
const (
	// Read fetches keys when no transaction has them locked.
	Read Kind = iota + 1
	// Lock waits for its turn, stores an intent, and fetches the keys.
	Lock
	// TryLock is like Lock, but fails with [ErrBusy] instead of waiting.
	TryLock
	// Finish applies the effects, if any, and deletes the intent. Without the intent, it does nothing.
	Finish
	// Inquire asks the home whether an intent can be deleted without effects.
	Inquire
	// Reserve makes other writers of the keys wait for a while.
	Reserve
	// Pause keeps a home from beginning transactions for a while. Drain waits until those that it
	// has begun have finished. Resume ends the pause, and reports whether it has lasted.
	Pause
	Drain
	Resume
	// Pages fetches pages of a collection whose head a Read or a Lock has fetched.
	Pages

	// The next kinds never leave the primary of their table, and are not repeated.

	// Await waits until no pause is left.
	Await
	// Decide executes the requests of the clients, and commits the transaction.
	Decide
	// Forget deletes the decisions that are no longer needed.
	Forget
)

// Local reports whether the step must run on the primary and in the epoch of the table that made it.
func (k Kind) Local() bool { return k >= Await }

// Waits reports whether the step may have to wait for other transactions.
func (k Kind) Waits() bool {
	return k == Lock || k == Reserve || k == Drain || k == Await || k == Decide
}

// Optional reports whether the sender has another way to go on if the step fails. It then does not
// wait for a failover.
func (k Kind) Optional() bool { return k == TryLock || k == Finish || k == Inquire || k == Resume }

// ErrBusy is the answer to a step that would have to wait, and may not.
var ErrBusy = api.Errorf(api.CodeConditionFailed, "another transaction uses the keys")

// Step is one request of the protocol to the primary of a partition. It also receives the answer.
//
// Invariants:
//   - The work of Plan is a [command.Group] for [Decide], a [command.PageFetch] for [Pages], and
//     otherwise a [command.Fetch], which may have no keys.
//   - The fields of the answer are valid only after [Step.Answered], and only if Err is nil.
//   - A step that is not [Kind.Local] may be executed twice, and has its effects at most once.
type Step struct {
	Kind      Kind
	Partition uint32
	// Plan is what the primary evaluates. It also says which keys to latch, and how much disk
	// space is needed.
	Plan command.Plan
	// Lazy is set if no request waits for the step. Its entry may then wait a moment for others, with
	// which it shares a write to the disks.
	Lazy bool
	// DayOffset is part of the answer. The primary sets it to its [command.Time.DayOffset], unless the
	// sender may be too old for that.
	DayOffset *int64
	// Err is the outcome that [Cluster.Do] reports.
	Err error

	id ID
	// owner is the request ID to which reservations belong, or the name of a pause.
	owner string
	// fetch has the keys that the step reads, and receives their states. It is the work of Plan.
	fetch command.Fetch
	// spare is the number of entries that change nothing before the intent. Their positions become versions.
	spareVersions int
	// at is the position of the intent. In the answer to Drain and in Resume, it is the serial of the
	// pause. In the answer to Resume, it is the position of the last decision.
	position partition.Position
	effects  []effect.Effect
	// pages is the question and the answer of Pages.
	pages *command.PageFetch
	// yes is the answer to Inquire and Resume.
	confirmed bool

	// slots are those of the records that the step writes or deletes.
	slots []uint32
	// group is the one for which a Decide writes. It is nil for a read without locks.
	group *Group
	// remote has the keys that earlier steps have fetched for a Decide, by name.
	remote map[string]*command.Remote
	// impatient makes a Decide fail with [ErrBusy] instead of waiting.
	failsIfBusy bool
	// These fields are the outcome of Decide. shares are the effects for the intents. appended is set
	// if the home has logged anything, and answered if that is committed. withdrawn is set if it has
	// dropped the effects, because a member had left.
	writeSets                     []writeSet
	appended, answered, withdrawn bool
	answers                       []command.Answer
}

// newStep returns a step that fetches some keys within a budget of bytes. needs is the disk space
// for which the partition must have room, or nil if the step is accepted on a full disk.
func newStep(kind Kind, partitionID uint32, id ID, states []command.State, budget int, needs *command.Needs) *Step {
	s := &Step{
		Kind:      kind,
		Partition: partitionID,
		id:        id,
		fetch:     command.Fetch{States: states, Budget: budget},
	}
	s.Plan = s.fetch.Plan()
	if needs != nil {
		s.Plan.Writes = true
		s.Plan.Adds = needs.Adds
		s.Plan.Rewrites = needs.Rewrites
	}
	return s
}

// SpareEntries returns how many entries the primary appends before that of the step, and their
// effects. It is valid after [Table.Effects]. The entries delete the free slot of the intent, because
// one without effects would be a mark of the engine.
func (s *Step) SpareEntries() (count int, effects []effect.Effect) {
	if len(s.slots) == 0 || s.spareVersions == 0 {
		return 0, nil
	}
	return s.spareVersions, []effect.Effect{{Kind: effect.Delete, Key: recordKey(IntentSpace, s.slots[0])}}
}

// Transaction returns the attempt to which the step belongs.
func (s *Step) Transaction() ID { return s.id }
