// Package command evaluates batches of client commands. From the commands and
// the state of their keys it computes the answer for the client and the effects
// for the log. It uses no clock and no I/O. Only the primary evaluates
// commands; the other replicas apply the effects.
package command

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/op"
)

// Version returns the position of a write in the form that clients see.
func Version(at partition.Position) string {
	return strconv.FormatUint(at.Epoch, 10) + "." + strconv.FormatUint(at.LSN, 10)
}

// Item is the state of a key.
type Item struct {
	Found   bool
	Data    []byte
	Expires uint64
	Version partition.Position
}

// ItemOf returns the state of a key after the operation o from the log entry at
// this position.
func ItemOf(o op.Op, at partition.Position) Item {
	if o.Kind == op.Delete {
		return Item{}
	}
	return Item{Found: true, Data: o.Value, Expires: o.Expires, Version: at}
}

func (i Item) expired(clock uint64) bool { return i.Found && i.Expires != 0 && i.Expires <= clock }

// Look returns the state of a key that is encoded for the log. An error ends
// the evaluation.
type Look func(key []byte) (Item, error)

// Outcome is the result of evaluating a batch.
type Outcome struct {
	// Ops are the effects of the batch, and empty if it only reads. A refused
	// batch still deletes the expired items that it found and remembers its
	// answer, because its refusal depends on them.
	Ops []op.Op
	// Refused is the reason why the batch is not executed, or nil if it is.
	Refused *api.Error
	// Changes reports whether Ops include any change that the client asked for.
	Changes bool
	// Results has one result per command. Versions that the batch itself creates
	// are missing until [Outcome.Written] fills them in.
	Results []api.Result
	// expired are the Ops that delete expired items.
	expired []op.Op
	// written are the indexes of the results that need the version of the entry.
	written []int
}

// Written fills in the versions that the batch creates, once the position of
// its log entry is known.
func (o *Outcome) Written(at partition.Position) {
	version := Version(at)
	for _, i := range o.written {
		o.Results[i].Version = version
	}
}

// ErrRetry is returned by a [Look] that does not have the state of a key yet.
// The caller must evaluate the batch again later.
var ErrRetry = errors.New("the state of a key is not at hand")

// Evaluate computes what the batch does at this time on the partition's clock,
// in milliseconds. It looks up each key at most once, and only if the result
// depends on it. An expired value counts as absent. Its deletion becomes an
// effect of the batch, so that a later primary with a slower clock does not see
// the value again. Errors are those of look, and an error if a remembered
// answer cannot be decoded. The batch must have passed [Check].
func Evaluate(b api.Batch, clock uint64, look Look) (Outcome, error) {
	if b.ID == nil || onlyReads(b.Commands) {
		return evaluate(b.Commands, clock, look)
	}
	key := rememberedKey(*b.ID)
	before, err := look(key)
	if err != nil {
		return Outcome{}, err
	}
	if before.Found && !before.expired(clock) {
		return recall(before)
	}
	o, err := evaluate(b.Commands, clock, look)
	if err != nil {
		return Outcome{}, err
	}
	// remember outcomes without effects too. An earlier attempt of this request
	// may still be in flight, and it must get the same answer.
	remember := op.Op{Kind: op.Set, Key: key, Value: o.memory(), Expires: clock + api.RememberedFor}
	if err := bounded(&o, remember); err != nil {
		o.refuse(err)
		remember.Value = o.memory()
	}
	o.Ops = append(o.Ops, remember)
	return o, nil
}

// Expire returns the deletions of those keys that have expired. The keys are encoded for the
// log.
func Expire(keys [][]byte, clock uint64, look Look) (o Outcome, err error) {
	for _, key := range keys {
		item, err := look(key)
		if err != nil {
			return Outcome{}, err
		}
		if item.expired(clock) {
			o.Ops = append(o.Ops, op.Op{Kind: op.Delete, Key: key})
		}
	}
	return o, nil
}

func onlyReads(commands []api.Command) bool {
	for i := range commands {
		if commands[i].Op != api.OpGet {
			return false
		}
	}
	return true
}

// maxEntry limits the size of a log entry, which the storage must be able to
// write in one transaction. cost counts more than the storage does. maxAnswer
// limits the size of an answer.
const (
	maxEntry  = 2 << 20
	maxAnswer = api.MaxAnswerBytes
)

func cost(ops []op.Op) int {
	const overhead = 96
	total := 0
	for _, o := range ops {
		total += 2*len(o.Key) + len(o.Value) + overhead
	}
	return total
}

// bounded returns an error if the effects, together with more, or the results
// are too large. [Check] cannot find that, because stored values contribute to
// the size.
func bounded(o *Outcome, more ...op.Op) *api.Error {
	if size := cost(o.Ops) + cost(more); size > maxEntry {
		return api.Errorf(api.CodeTooLarge, "commands: the batch would write %d bytes, at most %d are allowed: use smaller batches", size, maxEntry)
	}
	answer := 0
	for i := range o.Results {
		answer += len(o.Results[i].Value)
	}
	if answer > maxAnswer {
		return api.Errorf(api.CodeTooLarge, "commands: the answer would have %d bytes, at most %d are allowed: use smaller batches", answer, maxAnswer)
	}
	return nil
}

// refuse replaces the outcome with a refusal, which only deletes expired items.
func (o *Outcome) refuse(err *api.Error) {
	*o = Outcome{Ops: o.expired, Refused: err, expired: o.expired}
}

func evaluate(commands []api.Command, clock uint64, look Look) (Outcome, error) {
	e := evaluation{clock: clock, look: look, results: make([]api.Result, len(commands))}
	appended := 0
	for i := range commands {
		err := e.run(i, &commands[i])
		// Each append copies its value, so the batch is refused before the copies add up.
		if commands[i].Op == api.OpAppend {
			if appended += len(e.results[i].Value); appended > maxEntry {
				err = api.Errorf(api.CodeTooLarge, "commands: the batch would write more than %d bytes: use smaller batches", maxEntry)
			}
		}
		if err == nil {
			continue
		}
		refused := (*api.Error)(nil)
		if !errors.As(err, &refused) {
			return Outcome{}, err
		}
		if len(commands) > 1 {
			refused = refused.With("command", strconv.Itoa(i))
		}
		return Outcome{Ops: e.expired, Refused: refused, expired: e.expired}, nil
	}
	o := Outcome{Ops: e.ops, Results: e.results, Changes: e.changes, expired: e.expired, written: e.written}
	if len(commands) > 1 {
		if err := bounded(&o); err != nil {
			o.refuse(err)
		}
	}
	return o, nil
}

type evaluation struct {
	clock uint64
	look  Look
	// seen has the state of each key after the commands so far. It stays nil for
	// a batch of one command.
	seen    map[string]*state
	ops     []op.Op
	expired []op.Op
	changes bool
	results []api.Result
	written []int
}

// state is an item. own is true if this batch wrote it.
type state struct {
	Item
	own bool
}

// at returns the state of a key. If the item has expired, at adds its deletion
// to the effects.
func (e *evaluation) at(key []byte) (*state, error) {
	if s := e.seen[string(key)]; s != nil {
		return s, nil
	}
	item, err := e.look(key)
	if err != nil {
		return nil, err
	}
	if item.expired(e.clock) {
		item = Item{}
		e.expired = append(e.expired, op.Op{Kind: op.Delete, Key: key})
		e.ops = append(e.ops, op.Op{Kind: op.Delete, Key: key})
	}
	return e.remember(key, state{Item: item}), nil
}

func (e *evaluation) remember(key []byte, s state) *state {
	if len(e.results) > 1 {
		if e.seen == nil {
			e.seen = make(map[string]*state, len(e.results))
		}
		e.seen[string(key)] = &s
	}
	return &s
}

func (e *evaluation) run(i int, c *api.Command) error {
	r, key := &e.results[i], UserKey(c.Key)
	if blind(c) {
		if c.Op == api.OpSet {
			e.set(i, key, c.Value, e.expiry(c.TTL))
		} else {
			e.delete(key)
		}
		return nil
	}
	s, err := e.at(key)
	if err != nil {
		return err
	}
	if err := met(c, s); err != nil {
		return err
	}
	r.Found = s.Found
	switch c.Op {
	case api.OpGet:
		r.Value = s.Data
		e.describe(i, s)
	case api.OpSet:
		if c.Report {
			r.Value = s.Data
		}
		expires := e.expiry(c.TTL)
		if c.KeepTTL {
			expires = s.Expires
		}
		e.set(i, key, c.Value, expires)
	case api.OpDelete:
		if c.Report {
			r.Value = s.Data
		}
		if s.Found {
			e.delete(key)
		}
	case api.OpIncrement:
		number, err := increment(s.Item, c.Delta)
		if err != nil {
			return err
		}
		r.Number, r.Value = number, strconv.AppendInt(nil, number, 10)
		e.set(i, key, r.Value, s.Expires)
	case api.OpAppend:
		if len(s.Data)+len(c.Value) > api.MaxValueBytes {
			return api.Errorf(api.CodeTooLarge, "value: it would have %d bytes, at most %d are allowed", len(s.Data)+len(c.Value), api.MaxValueBytes)
		}
		r.Value = append(slices.Clip(s.Data), c.Value...)
		e.set(i, key, r.Value, s.Expires)
	case api.OpCheck:
		if !s.Found || !bytes.Equal(s.Data, c.Value) {
			return api.Errorf(api.CodeConditionFailed, "the key %q has another value", c.Key)
		}
		e.describe(i, s)
	case api.OpExpire:
		if s.Found {
			e.set(i, key, s.Data, e.expiry(c.TTL))
		}
	}
	return nil
}

// blind reports whether the command has the same effect whatever the state of
// its key.
func blind(c *api.Command) bool {
	return c.If == api.IfAny && !c.Report && !c.KeepTTL && (c.Op == api.OpSet || c.Op == api.OpDelete)
}

func (e *evaluation) expiry(ttl int64) uint64 {
	if ttl == 0 {
		return 0
	}
	return e.clock + uint64(ttl)
}

// describe adds the version and the remaining lifetime of a value to the result
// of a get.
func (e *evaluation) describe(i int, s *state) {
	r := &e.results[i]
	switch {
	case s.own:
		e.written = append(e.written, i)
	case s.Found:
		r.Version = Version(s.Version)
	}
	if s.Found && s.Expires != 0 {
		r.TTL = int64(s.Expires - e.clock)
	}
}

func (e *evaluation) set(i int, key, value []byte, expires uint64) {
	e.changes = true
	e.ops = append(e.ops, op.Op{Kind: op.Set, Key: key, Value: value, Expires: expires})
	e.written = append(e.written, i)
	e.remember(key, state{Item{Found: true, Data: value, Expires: expires}, true})
}

func (e *evaluation) delete(key []byte) {
	e.changes = true
	e.ops = append(e.ops, op.Op{Kind: op.Delete, Key: key})
	e.remember(key, state{})
}

// met returns an error if the condition of the command is not met.
func met(c *api.Command, s *state) error {
	switch {
	case c.If == api.IfAbsent && s.Found:
		return api.Errorf(api.CodeConditionFailed, "the key has a value").With("version", s.version())
	case c.If == api.IfPresent && !s.Found:
		return api.Errorf(api.CodeConditionFailed, "the key has no value")
	case c.If != api.IfVersion:
		return nil
	case !s.Found:
		return api.Errorf(api.CodeConditionFailed, "the key has no value")
	case s.version() != c.Version:
		return api.Errorf(api.CodeConditionFailed, "the value has another version").With("version", s.version())
	}
	return nil
}

// version returns the version of the value, or "" if this batch wrote it,
// because its version is not known yet.
func (s *state) version() string {
	if s.own {
		return ""
	}
	return Version(s.Version)
}

func increment(item Item, delta int64) (int64, error) {
	before := int64(0)
	if item.Found {
		var err error
		if before, err = strconv.ParseInt(string(item.Data), 10, 64); err != nil {
			return 0, api.Errorf(api.CodeBadRequest, "value: the stored value is not a 64-bit integer, so it cannot be incremented").With("reason", api.ReasonNotANumber)
		}
	}
	if delta > 0 && before > math.MaxInt64-delta || delta < 0 && before < math.MinInt64-delta {
		return 0, api.Errorf(api.CodeBadRequest, "delta: the sum of %d and %d does not fit into a 64-bit integer", before, delta).With("reason", api.ReasonOverflow)
	}
	return before + delta, nil
}
