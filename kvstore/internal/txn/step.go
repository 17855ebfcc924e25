package txn

import (
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Kind is what a [Step] does.
type Kind uint8

// noStep is the kind that [Table.Enter] assumes for work that is not a step of a transaction, such
// as a client's request on the keys of one partition.
const noStep Kind = 0

// The kinds of steps. The numbers of those up to [Prefetch] are sent to other nodes, so they must not
// change. These steps are also safe to repeat, for example when an answer is lost.
const (
	// Read returns the state of some keys, as soon as no transaction has them locked. It locks
	// nothing.
	Read Kind = iota + 1
	// Lock waits until its keys are free, and no earlier request waits for them. It then stores an
	// [Intent], which locks them, and returns their state.
	Lock
	// TryLock is like Lock, but fails with [ErrBusy] instead of waiting.
	TryLock
	// Finish deletes an intent, which unlocks its keys. If the transaction has committed, the same
	// log entry applies its writes to these keys. If the intent is gone already, Finish does nothing.
	// If the writes are staged, each Finish applies one piece of them, and the last deletes the intent.
	Finish
	// Inquire asks the [Home] of a transaction whether one of its intents may be deleted without any
	// writes. A partition sends it when it has waited too long for the Finish.
	Inquire
	// Reserve makes other writers of the keys wait for about a second: see [reservation].
	Reserve
	// Pause keeps a partition from beginning transactions as their [Home], for at most two seconds. A
	// backup sends Pause, Drain and Resume to all partitions: see [Between].
	Pause
	// Drain waits until the transactions that the partition has begun before the Pause have finished.
	Drain
	// Resume ends the [pause]. It reports whether the partition has stayed paused ever since the Drain,
	// which is not so if the pause has expired or the primary has changed.
	Resume
	// Pages fetches pages of a large collection, such as a hash, of which a Read or a Lock has
	// fetched only the head: see [remotePages].
	Pages
	// Stage stores one piece of the writes of a large request beside its intent: see [PieceSpace].
	Stage
	// Peek is like Read, but waits for no lock, and deletes no expired value. Its answer is only a guess:
	// see [command.Guesses].
	Peek
	// Hold keeps a partition from beginning large requests as their [Home], and waits a moment for those
	// that are running. A backup sends it before Pause: see [HoldLarge].
	Hold
	// Prefetch is like many Pages steps in one, with a common limit on their size.
	Prefetch

	// The [Home] sends the next kinds only to itself, and never repeats them: see [Kind.Local].

	// Await waits until the partition is no longer paused, so that a new transaction can begin. For a
	// large request, it also waits for the end of a [Hold].
	Await
	// Evaluate runs the commands of a large request, and appends nothing. Its writes are then staged,
	// and its Decide only appends the decision.
	Evaluate
	// Decide runs the commands of the clients, on the [Home]'s own keys and those that earlier steps
	// have fetched. It appends the writes to the home's keys and the [decision] as one log entry,
	// whose commit is the commit of the transaction.
	Decide
	// Forget deletes the decisions whose writes all participants have applied.
	Forget
)

// Local reports whether a step of this kind must run on the primary that has made it, and in the
// same epoch. Such a step is never sent to another node, and fails if the primary has changed.
func (k Kind) Local() bool { return k >= Await }

// Waits reports whether a step of this kind may have to wait in a queue, or for the end of other
// transactions. A slow answer to it is then no sign that its primary has failed.
func (k Kind) Waits() bool {
	return k == Lock || k == Reserve || k == Drain || k == Hold || k == Await || k == Decide
}

// Locks reports whether a step of this kind stores an [Intent].
func (k Kind) Locks() bool { return k == Lock || k == TryLock }

// FetchesPages reports whether a step of this kind reads pages of collections during an evaluation.
func (k Kind) FetchesPages() bool { return k == Pages || k == Prefetch }

// Optional reports whether the sender has another way to go on if a step of this kind fails. For
// example, [Table.Recover] repeats a failed [Finish] later. If the partition has no primary, such a
// step fails at once, and does not wait for the failover.
func (k Kind) Optional() bool {
	return k == TryLock || k == Finish || k == Inquire || k == Resume || k == Peek
}

// ErrBusy is the answer to a step that may not wait, such as a [TryLock], if one of its keys is
// locked or reserved, or an earlier request waits for it. The step has changed nothing.
var ErrBusy = api.Errorf(api.CodeConditionFailed, "another transaction uses the keys")

// Step is one message of the two-phase commit to the primary of a partition, for example "lock the
// key a for transaction 5.3.17". The sender passes it to [Cluster.Do], and then finds the answer in
// the same value.
//
// Invariants:
//   - The work of Plan is a [command.Group] or a [command.Commit] for [Decide], a [command.Draft] for
//     [Evaluate], a [command.PageFetch] for [Pages], a [command.PageBatch] for [Prefetch], a
//     [command.Piece] for [Finish], and otherwise a [command.Fetch], which may have no keys.
//   - The fields of the answer are valid only after [Step.Answered], and only if Err is nil.
//   - A step that is not [Kind.Local] may be executed twice, and has its effects at most once.
type Step struct {
	Kind      Kind
	Partition uint32
	// Plan is what the primary evaluates. It also says which keys to latch, and how much disk
	// space is needed.
	Plan command.Plan
	// Lazy is set on a [Finish] if no request is known to wait for the keys that it unlocks. The
	// primary may then delay its log entry for a moment, so that it shares a disk write with later
	// entries.
	Lazy bool
	// Large is set if the step belongs to a large request, and so may take long. In a [Finish], it says
	// that the request has committed, and that its writes to the keys of the intent are staged.
	Large bool
	// DayOffset is part of the answer: the [command.Time.DayOffset] of the primary that has the keys.
	// The [Home] needs it to convert their expiry to and from dates, as for PEXPIRETIME. It is nil if
	// the step has no keys.
	DayOffset *int64
	// Err is the error with which the step has failed, or nil. [Cluster.Do] sets it.
	Err error

	// id is the attempt to which the step belongs. It is zero in a step that needs none, such as a
	// [Read].
	id ID
	// owner is the [command.Request.Owner] of the client's request, which lets the step make or use
	// that client's reservations. In [Pause], [Drain] and [Resume], it is the name of the pause.
	owner string
	// fetch has the keys that the step reads, and receives their values, versions and expiry. It is
	// the work of Plan in most kinds of steps.
	fetch command.Fetch
	// spareVersions is the number of log entries that a [Lock] or [TryLock] appends before its
	// intent, only to get more versions for the keys: see [Step.SpareEntries].
	spareVersions int
	// position has a meaning that depends on the kind:
	//   - In the answer to [Lock] and [TryLock], it is the log position of the intent. [Stage], [Finish]
	//     and [Inquire] name the intent by it.
	//   - In the answer to [Drain], it is no log position, but the number that identifies the pause:
	//     see [pause.serial]. [Resume] sends it back.
	position partition.Position
	// effects are the writes that a [Finish] applies, or that a [Stage] stores.
	effects []effect.Effect
	// encodedEffects is their encoding, or nil if that is not known yet.
	encodedEffects []byte
	// pieceIndex is the number of the piece that a [Stage] stores, from 0. pieceBytes is about how much
	// the step adds to a log, if it stores or applies a piece.
	pieceIndex, pieceBytes int
	// piece receives the next staged writes of the intent that a [Finish] names.
	piece command.Piece
	// hasMore is the answer to a [Finish]: staged writes remain, so the intent does too.
	hasMore bool
	// pages says which pages a step of the kind [Pages] asks for, and receives them.
	pages *command.PageFetch
	// batch is the same for a [Prefetch].
	batch *command.PageBatch
	// confirmed is the answer to [Inquire]: the intent may be deleted. It is also the answer to [Resume]:
	// the partition has stayed paused ever since the [Drain]. And it is the answer to [Stage]: the piece is
	// stored. In the answer to [Hold], it says that no large request runs.
	confirmed bool

	// slots are the numbers in the keys of the intents or decisions that the step writes or deletes:
	// see [IntentSpace]. [Table.Effects] sets them for [Table.Appended].
	slots []uint32
	// group has the requests that a [Decide] executes. It is nil in the Decide of [Table.Read], which
	// takes no locks.
	group *Group
	// remote has the state of the keys that earlier steps have fetched for a [Decide], by name.
	remote map[string]*command.Remote
	// failsIfBusy makes a [Decide] fail with [ErrBusy] if it would have to wait for keys of the [Home].
	failsIfBusy bool

	// The remaining fields are the outcome of a [Decide].

	// writeSets are the writes to the fetched keys, one set for each intent whose keys are written.
	// For a large request, the coordinator sets them beforehand.
	writeSets []writeSet
	// appended is set if the [Home] has appended the entry with the decision. That entry may be
	// committed even if the step fails, and the transaction with it.
	appended bool
	// answered is set if the step has succeeded: its entry, if it has one, is committed.
	answered bool
	// withdrawn is set if the [Home] has dropped all writes, because the caller of one of the requests
	// had given up: see [Group.seal]. That also happens to the deletions of a large read.
	withdrawn bool
	// answers has the result of each request, if answered is set.
	answers []command.Response
}

// newStep returns a step that fetches the keys in states, which may be none, with at most budget
// bytes of values. needs says which kinds of writes the partition must have disk space for. If it
// is nil, the step does not count as a write, and a full disk does not refuse it.
func newStep(kind Kind, partitionID uint32, id ID, states []command.State, budget int, needs *command.Needs) *Step {
	s := &Step{
		Kind:      kind,
		Partition: partitionID,
		id:        id,
		fetch:     command.Fetch{States: states, Budget: budget},
	}
	s.Plan = s.fetch.Plan()
	if kind == Finish {
		s.Plan = s.piece.Plan()
	}
	if kind == Peek { // a plan without keys takes no latches, so it must not write
		s.Plan.Keys = nil
		s.fetch.KeepsExpired = true
	}
	if needs != nil {
		s.Plan.Writes = true
		s.Plan.Adds = needs.Adds
		s.Plan.Rewrites = needs.Rewrites
	}
	return s
}

func (s *Step) setLarge(large bool) {
	s.Large = large
	s.fetch.Large = large
}

// SpareEntries returns how many spare entries the primary must append to its log before the entry
// of the step, and the effects of each. It is valid after [Table.Effects].
//
// A spare entry changes nothing, and only uses up a log position. A value that a transaction writes
// to a locked key has the position of the [Intent] as its version. If three requests of a [Group]
// write the same key, they need three versions. So the lock appends two spare entries. With the
// intent at LSN 12, the writes then get the versions 10, 11 and 12.
//
// Each spare entry deletes the key under which the intent is about to be stored, and which is still
// absent. It needs some effect, because the replication engine takes an empty entry for one of its
// own.
func (s *Step) SpareEntries() (count int, effects []effect.Effect) {
	if len(s.slots) == 0 || s.spareVersions == 0 {
		return 0, nil
	}
	return s.spareVersions, []effect.Effect{{Kind: effect.Delete, Key: recordKey(IntentSpace, s.slots[0])}}
}

// Transaction returns the ID of the transaction's attempt to which the step belongs.
func (s *Step) Transaction() ID { return s.id }
