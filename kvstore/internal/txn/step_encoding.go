package txn

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Name is the name of the command that carries a step to another node.
const Name = "txn.step"

// IsStep reports whether a request is the result of [Step.Message].
func IsStep(r message.Request) bool {
	return len(r.Commands) == 1 && len(r.Commands[0]) == 2 && string(r.Commands[0][0]) == Name
}

// Message encodes the step for another node.
func (s *Step) Message() message.Request {
	if s.Kind == Pages {
		request := stepRequest(s.appendPagesQuestion(nil))
		request.Large = s.Large
		return request
	}
	if s.Kind == Prefetch {
		return stepRequest(s.appendPrefetchRequest(nil))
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
	// This field is left out if it is 0 and the last one.
	if s.spareVersions > 0 || s.Large {
		b = binary.AppendUvarint(b, uint64(s.spareVersions))
	}
	// Only the steps of a large request have this field, and so it also marks them.
	if s.Large {
		b = binary.AppendUvarint(b, uint64(s.pieceIndex))
	}
	return stepRequest(b)
}

func stepRequest(step []byte) message.Request {
	return message.Request{Commands: []message.Args{{[]byte(Name), step}}}
}

// errInvalidStep is returned for a message that is damaged, or has a step that no node would send.
var errInvalidStep = api.Errorf(api.CodeBadRequest, "commands: %s: %v", Name, message.ErrInvalid)

// ParseStep is the inverse of [Step.Message], for a request that has passed [IsStep]. The keys and
// values of the step point into the memory of the request.
func ParseStep(r message.Request) (*Step, error) {
	d := message.NewDecoder(r.Commands[0][1])
	kind := Kind(d.Byte())
	if kind == Pages {
		return parsePagesQuestion(&d, r.Large)
	}
	if kind == Prefetch {
		return parsePrefetchRequest(&d)
	}
	writes := d.Byte() != 0
	adds := d.Byte() != 0
	rewrites := d.Byte() != 0
	id := readID(&d)
	partitionID := uint32(d.Unsigned())
	at := readPosition(&d)
	budget := int(min(d.Unsigned(), uint64(limits.Large.Loaded)))
	owner := d.Bytes()
	encodedEffects := d.Bytes()
	entry, err := effect.Decode(encodedEffects)
	states := make([]command.State, d.Count())
	for i := range states {
		states[i].Depth = command.Depth(d.Byte())
		states[i].Key = d.Bytes()
	}
	var spare uint64
	if d.More() {
		spare = d.Unsigned()
	}
	large := d.More()
	var pieceIndex uint64
	if large {
		pieceIndex = d.Unsigned()
	}
	locks := kind == Lock || kind == TryLock
	invalid := kind == noStep || kind.Local() || spare > uint64(limits.Small.Keys) || spare > 0 && !locks || !onlyClientKeys(states, entry.Effects)
	if errors.Join(err, d.End()) != nil || invalid {
		return nil, errInvalidStep
	}
	s := newStep(kind, partitionID, id, states, budget, nil)
	s.Plan.Writes = writes
	s.Plan.Adds = adds
	s.Plan.Rewrites = rewrites
	s.spareVersions = int(spare)
	s.setLarge(large)
	s.pieceIndex = int(min(pieceIndex, math.MaxInt32))
	s.position = at
	s.owner = string(owner)
	s.effects = entry.Effects
	s.encodedEffects = encodedEffects
	return s, nil
}

// Within reports whether the partition of the step and the [Home] of its transaction both exist in a
// cluster with the given number of partitions.
func (s *Step) Within(partitions int) bool { return int(max(s.Partition, s.id.Home)) < partitions }

// onlyClientKeys reports whether a step reads and writes only the data of clients. A step from
// another node must not name the store's own keys, such as those of intents and decisions.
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

// Answer encodes the answer to the step, for [Step.Answered] on the sender's side. The primary
// calls it when the result x can no longer be undone: the step's log entry is committed or, if the
// step has only read, the node has confirmed that it is still the primary.
//
// A [Decide] never leaves its node, so its answers are stored in the step, and not encoded.
func (s *Step) Answer(x *command.Execution) ([]message.Reply, error) {
	if s.Kind == Decide {
		s.answered = true
		s.answers = x.Answers()
		return nil, nil
	}
	if s.Kind == Evaluate {
		return nil, nil
	}
	if s.Kind == Pages {
		return []message.Reply{message.Value(appendFetchedPages(nil, s.pages))}, nil
	}
	if s.Kind == Prefetch {
		return []message.Reply{message.Value(s.appendPrefetchResponse(nil))}, nil
	}
	b := make([]byte, 0, 32+32*len(s.fetch.States)+s.fetched())
	b = append(b, flag(*s.verdict()))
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

// Answered stores the answer in the step, on the sender's side. It takes the replies that
// [Step.Answer] has made, or the error with which the step has failed.
func (s *Step) Answered(replies []message.Reply, err error) {
	s.Err = err
	if err != nil || s.Kind == Decide || s.Kind == Evaluate {
		return
	}
	d := message.NewDecoder(replies[0].Bytes)
	switch s.Kind {
	case Pages:
		readFetchedPages(&d, s.pages)
	case Prefetch:
		s.readPrefetchResponse(&d)
	default:
		s.readAnswer(&d)
	}
	if err := d.End(); err != nil {
		s.Err = api.Errorf(api.CodeUnavailable, "the answer of partition-%d: %v", s.Partition, err)
	}
}

func (s *Step) readAnswer(d *message.Decoder) {
	*s.verdict() = d.Byte() != 0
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

// verdict returns the field that the first byte of the step's answer stands for.
func (s *Step) verdict() *bool {
	if s.Kind == Finish {
		return &s.hasMore
	}
	return &s.confirmed
}

// appendState appends what a step has fetched of one key.
func appendState(b []byte, state *command.State) []byte {
	found := flag(state.Found) + byte(state.Type) // 0 for an absent key, otherwise 1 + its type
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
