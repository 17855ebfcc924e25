package command

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// RememberedKey returns the key of the remembered answer to a request.
func RememberedKey(id api.RequestID) []byte {
	key := append([]byte{rememberedSpace}, id.Client...)
	return binary.BigEndian.AppendUint64(key, id.Seq)
}

// memory is the stored form of an answer that is remembered for repetitions.
type memory struct {
	Results []storedResult `json:"results,omitempty"`
	Written []int          `json:"written,omitempty"`
	Refused *api.Error     `json:"refused,omitempty"`
	// Of is the fingerprint of the request. Release 1001d72 neither writes nor reads it.
	Of uint32 `json:"of,omitempty"`
}

// storedResult is an api.Result without its JSON methods. Its value is always
// encoded in base64, so the size of the entry does not depend on the kind of
// value.
type storedResult api.Result

// fingerprint covers the operations and keys. Values, times and conditions may differ in a repetition.
func (p *Plan) fingerprint() uint32 {
	b := []byte{byte(p.Database)}
	for _, args := range p.Commands {
		for _, word := range args[:min(2, len(args))] {
			b = message.AppendBytes(b, word)
		}
	}
	return crc32.ChecksumIEEE(b)
}

var errReusedID = refuse("id: this request ID was used for a batch with other operations or keys, and this one was not executed: use a new seq")

// repliesFormat begins the remembered answer to other commands than operations, which is not JSON.
//
//	repliesFormat (1) | number of the request (8) | fingerprint (4) | the answer, as package message encodes it
const repliesFormat = 1

func (p *Plan) repliesHeader() []byte {
	header := binary.BigEndian.AppendUint64([]byte{repliesFormat}, p.ID.Seq)
	return binary.BigEndian.AppendUint32(header, p.fingerprint())
}

// Serial is a command for a client of request IDs that begins a request only when it knows the outcome
// of the last one. A partition then remembers only the client's last answer, and refuses earlier requests.
const Serial = "id.serial"

// memoryKey returns the key of the remembered answer.
func (p *Plan) memoryKey() []byte {
	if p.serial {
		return RememberedKey(api.RequestID{Client: p.ID.Client})
	}
	return RememberedKey(*p.ID)
}

// supersedes reports whether a remembered answer is that to an earlier request of a [Serial] client.
func (p *Plan) supersedes(memory []byte) bool {
	number, ok := bytes.CutPrefix(memory, []byte{repliesFormat})
	return p.serial && ok && len(number) >= 8 && binary.BigEndian.Uint64(number) < p.ID.Seq
}

func (o *Outcome) memory(p *Plan) []byte {
	if !p.Operations {
		answer := o.answer()
		return message.AppendAnswer(p.repliesHeader(), answer.Replies, answer.Err)
	}
	m := memory{Refused: o.Refused, Of: p.fingerprint()}
	for i, reply := range o.Replies {
		m.Results = append(m.Results, storedResult(*reply.Result))
		if len(m.Written) < len(o.unversioned) && o.unversioned[len(m.Written)] == reply.Result {
			m.Written = append(m.Written, i)
		}
	}
	b, err := json.Marshal(m)
	if err != nil {
		panic(fmt.Sprintf("command: results cannot be encoded: %v", err)) // cannot happen: results are plain data
	}
	return b
}

// recall decodes the remembered outcome in item. Its versions are those of the
// entry that executed the batch.
func recall(p *Plan, item Item) (Outcome, error) {
	if !p.Operations || bytes.HasPrefix(item.Data, []byte{repliesFormat}) {
		return recallReplies(p, item.Data)
	}
	var m memory
	if err := json.Unmarshal(item.Data, &m); err != nil {
		return Outcome{}, fmt.Errorf("recall the answer to an earlier request: %w", err)
	}
	if m.Of != 0 && m.Of != p.fingerprint() || m.Refused == nil && len(m.Results) != len(p.Commands) {
		return Outcome{Refused: errReusedID}, nil
	}
	for _, i := range m.Written {
		if i < 0 || i >= len(m.Results) {
			return Outcome{}, fmt.Errorf("recall the answer to an earlier request: result %d is missing", i)
		}
		m.Results[i].Version = Version(item.Version)
	}
	o := Outcome{Refused: m.Refused}
	for i := range m.Results {
		o.Replies = append(o.Replies, message.Reply{Kind: message.Result, Result: (*api.Result)(&m.Results[i])})
	}
	return o, nil
}

// recallReplies decodes an answer in the [repliesFormat].
func recallReplies(p *Plan, data []byte) (Outcome, error) {
	answer, same := bytes.CutPrefix(data, p.repliesHeader())
	if !same {
		return Outcome{Refused: errReusedID}, nil
	}
	replies, err := message.DecodeAnswer(answer)
	if refused, ok := errors.AsType[*api.Error](err); ok {
		return Outcome{Refused: refused}, nil
	}
	if err != nil {
		return Outcome{}, fmt.Errorf("recall the answer to an earlier request: %w", err)
	}
	if len(replies) != len(p.Commands) {
		return Outcome{Refused: errReusedID}, nil
	}
	return Outcome{Replies: replies}, nil
}

// runOnce evaluates a request with an ID. It returns the remembered answer if there is one.
// Otherwise it runs the commands, and adds an effect that remembers their answer.
func (tx *Tx) runOnce(dst []message.Reply) (Outcome, error) {
	plan := tx.plan
	earlier, found, err := tx.recall(plan)
	if found || err != nil {
		return earlier, err
	}
	// Outcomes without effects are remembered too. An earlier attempt of this request
	// may still be in flight, and it must get the same answer.
	outcome := tx.run(dst)
	remember := tx.memoryEffect(plan, &outcome)
	if size := tx.written + cost(remember); outcome.Refused == nil && size > maxEntry {
		outcome = tx.refuse(errEntryWithAnswer(plan, size))
		remember.Value = outcome.memory(plan)
	}
	outcome.Effects = append(outcome.Effects, remember)
	return outcome, tx.failure
}

// recall returns the remembered answer to a request with an ID, if there is one.
func (tx *Tx) recall(plan *Plan) (_ Outcome, found bool, err error) {
	before, err := tx.source.Item(plan.memory, Want{Value: true, Latest: true})
	if err != nil || !before.Found || before.Expired(tx.now.Clock) || plan.supersedes(before.Data) {
		return Outcome{}, false, err
	}
	outcome, err := recall(plan, before)
	return outcome, true, err
}

// memoryEffect returns the effect that remembers the answer to a request with an ID.
func (tx *Tx) memoryEffect(plan *Plan, outcome *Outcome) effect.Effect {
	return effect.Effect{
		Kind:    effect.Set,
		Key:     plan.memory,
		Value:   outcome.memory(plan),
		Expires: tx.now.Clock + api.RememberedFor,
	}
}

func errEntryWithAnswer(plan *Plan, size int) error {
	if !plan.Operations {
		return api.Errorf(api.CodeTooLarge, "commands: the request would write at least %d bytes with its reply, which is stored "+
			"so that a failover cannot lose it, and at most %d are allowed: take fewer elements", size, maxEntry)
	}
	return api.Errorf(api.CodeTooLarge, "commands: the batch would write at least %d bytes with the answer that is stored for its request ID, "+
		"at most %d are allowed: use smaller batches, and head in place of get", size, maxEntry)
}
