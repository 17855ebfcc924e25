package txn

import (
	"encoding/binary"
	"errors"

	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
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

// Name is the name of the command that carries a step to another node.
const Name = "txn.step"

// IsStep reports whether a request is the result of [Step.Message].
func IsStep(r message.Request) bool {
	return len(r.Commands) == 1 && len(r.Commands[0]) == 2 && string(r.Commands[0][0]) == Name
}

// Message encodes the step for another node.
func (s *Step) Message() message.Request {
	if s.Kind == Pages {
		return stepRequest(s.appendPagesQuestion(nil))
	}
	b := make([]byte, 0, 64+32*len(s.fetch.States)+effect.Size(effect.Entry{Effects: s.effects}))
	b = append(b, byte(s.Kind), flag(s.Plan.Writes), flag(s.Plan.Adds), flag(s.Plan.Rewrites))
	b = appendID(b, s.id)
	b = binary.AppendUvarint(b, uint64(s.Partition))
	b = appendPosition(b, s.position)
	b = binary.AppendUvarint(b, uint64(max(0, s.fetch.Budget)))
	b = message.AppendBytes(b, s.owner)
	b = appendEffects(b, s.effects)
	b = binary.AppendUvarint(b, uint64(len(s.fetch.States)))
	for i := range s.fetch.States {
		b = append(b, byte(s.fetch.States[i].Depth))
		b = message.AppendBytes(b, s.fetch.States[i].Key)
	}
	if s.spareVersions > 0 { // only groups need them, which begin with protocol 3
		b = binary.AppendUvarint(b, uint64(s.spareVersions))
	}
	return stepRequest(b)
}

func stepRequest(step []byte) message.Request {
	return message.Request{Commands: []message.Args{{[]byte(Name), step}}}
}

var errInvalidStep = api.Errorf(api.CodeBadRequest, "commands: %s: %v", Name, message.ErrInvalid)

// ParseStep is the inverse of [Step.Message]. The step shares the memory of the request.
func ParseStep(r message.Request) (*Step, error) {
	d := message.NewDecoder(r.Commands[0][1])
	kind := Kind(d.Byte())
	if kind == Pages {
		return parsePagesQuestion(&d)
	}
	writes := d.Byte() != 0
	adds := d.Byte() != 0
	rewrites := d.Byte() != 0
	id := readID(&d)
	partitionID := uint32(d.Unsigned())
	at := readPosition(&d)
	budget := int(min(d.Unsigned(), command.MaxAnswerBytes))
	owner := d.Bytes()
	entry, err := effect.Decode(d.Bytes())
	states := make([]command.State, d.Count())
	for i := range states {
		states[i].Depth = command.Depth(d.Byte())
		states[i].Key = d.Bytes()
	}
	var spare uint64
	if d.More() {
		spare = d.Unsigned()
	}
	locks := kind == Lock || kind == TryLock
	invalid := kind == noStep || kind.Local() || spare > maxKeys || spare > 0 && !locks || !onlyClientKeys(states, entry.Effects)
	if errors.Join(err, d.End()) != nil || invalid {
		return nil, errInvalidStep
	}
	s := newStep(kind, partitionID, id, states, budget, nil)
	s.Plan.Writes = writes
	s.Plan.Adds = adds
	s.Plan.Rewrites = rewrites
	s.spareVersions = int(spare)
	s.position = at
	s.owner = string(owner)
	s.effects = entry.Effects
	return s, nil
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

// Within reports whether the step names only partitions of a cluster with this many.
func (s *Step) Within(partitions int) bool { return int(max(s.Partition, s.id.Home)) < partitions }

// onlyClientKeys reports whether a step reads and writes only the keys of clients, and no records.
func onlyClientKeys(states []command.State, effects []effect.Effect) bool {
	for i := range states {
		if _, _, ok := command.SplitKey(states[i].Key); !ok {
			return false
		}
	}
	for i := range effects {
		if command.NameOf(effects[i].Key) == nil {
			return false
		}
	}
	return true
}

// Answer returns the answer to the step. The primary calls it when the execution may be answered:
// its entry is committed, or the lease has covered it.
func (s *Step) Answer(x *execute.Execution) ([]message.Reply, error) {
	if s.Kind == Decide {
		s.answered = true
		s.answers = x.Answers()
		return nil, nil
	}
	if s.Kind == Pages {
		return []message.Reply{message.Value(s.appendPagesAnswer(nil))}, nil
	}
	b := make([]byte, 0, 32+32*len(s.fetch.States)+s.fetched())
	b = append(b, flag(s.confirmed))
	b = appendPosition(b, s.position)
	for i := range s.fetch.States {
		if s.fetch.States[i].Depth != command.Blind {
			b = appendState(b, &s.fetch.States[i])
		}
	}
	if s.DayOffset != nil {
		b = binary.AppendVarint(b, *s.DayOffset)
	}
	return []message.Reply{message.Value(b)}, nil
}

// Answered records the result of [Step.Answer], or the error that took its place.
func (s *Step) Answered(replies []message.Reply, err error) {
	s.Err = err
	if err != nil || s.Kind == Decide {
		return
	}
	d := message.NewDecoder(replies[0].Bytes)
	if s.Kind == Pages {
		s.readPagesAnswer(&d)
	} else {
		s.readAnswer(&d)
	}
	if err := d.End(); err != nil {
		s.Err = api.Errorf(api.CodeUnavailable, "the answer of partition-%d: %v", s.Partition, err)
	}
}

func (s *Step) readAnswer(d *message.Decoder) {
	s.confirmed = d.Byte() != 0
	s.position = readPosition(d)
	for i := range s.fetch.States {
		if s.fetch.States[i].Depth != command.Blind {
			readState(d, &s.fetch.States[i])
		}
	}
	s.DayOffset = nil
	if d.More() {
		s.DayOffset = new(d.Signed())
	}
}

// appendState appends what a step has fetched of one key.
func appendState(b []byte, state *command.State) []byte {
	found := flag(state.Found) + byte(state.Type) // an absent key has the type 0
	b = append(b, found, flag(state.Skipped))
	b = binary.AppendUvarint(b, uint64(state.Unread))
	b = binary.AppendUvarint(b, state.Expires)
	b = appendPosition(b, state.Version)
	b = message.AppendBytes(b, state.Absence)
	return message.AppendBytes(b, state.Data)
}

func readState(d *message.Decoder, state *command.State) {
	found := d.Byte()
	state.Found = found != 0
	state.Type = valuetype.Type(found - flag(state.Found))
	state.Skipped = d.Byte() != 0
	state.Unread = int(d.Unsigned())
	state.Expires = d.Unsigned()
	state.Version = readPosition(d)
	state.Absence = string(d.Bytes())
	state.Data = d.Bytes()
}

func flag(set bool) byte {
	if set {
		return 1
	}
	return 0
}
