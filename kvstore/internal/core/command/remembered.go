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

// storedAnswer is the stored form of an answer that is remembered for repetitions.
type storedAnswer struct {
	Results []storedResult `json:"results,omitempty"`
	Written []int          `json:"written,omitempty"`
	Refused *api.Error     `json:"refused,omitempty"`
	// Of is the fingerprint of the request. Release 0.1.0 neither writes nor reads it.
	Of uint32 `json:"of,omitempty"`
}

// storedResult is an api.Result without its JSON methods. Its value is always
// encoded in base64, so the size of the entry does not depend on the kind of
// value.
type storedResult api.Result

// fingerprint covers the operations and keys. Values, times and conditions may differ in a repetition.
func (r *Request) fingerprint() uint32 {
	b := []byte{byte(r.Database)}
	for _, args := range r.Commands {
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

func (r *Request) repliesHeader() []byte {
	header := binary.BigEndian.AppendUint64([]byte{repliesFormat}, r.ID.Seq)
	return binary.BigEndian.AppendUint32(header, r.fingerprint())
}

// Serial is a command for a client of request IDs that begins a request only when it knows the outcome
// of the last one. A partition then remembers only the client's last answer, and refuses earlier requests.
const Serial = "id.serial"

// runsOnce reports whether the partition remembers the answer, so that a repetition of the request is
// not executed again. That is so for a write with an ID.
func (r *Request) runsOnce() bool { return r.ID != nil && r.Writes }

// rememberedKey returns the key of the remembered answer.
func (r *Request) rememberedKey() []byte {
	if r.serial {
		return RememberedKey(api.RequestID{Client: r.ID.Client})
	}
	return RememberedKey(*r.ID)
}

// supersedes reports whether a remembered answer is that to an earlier request of a [Serial] client.
func (r *Request) supersedes(remembered []byte) bool {
	number, ok := bytes.CutPrefix(remembered, []byte{repliesFormat})
	return r.serial && ok && len(number) >= 8 && binary.BigEndian.Uint64(number) < r.ID.Seq
}

// encodeAnswer returns the answer to a request in the form in which the partition remembers it.
func (o *Outcome) encodeAnswer(r *Request) []byte {
	if !r.Operations {
		answer := o.answer()
		return message.AppendAnswer(r.repliesHeader(), answer.Replies, answer.Err)
	}
	m := storedAnswer{Refused: o.Refused, Of: r.fingerprint()}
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
func recall(r *Request, item Item) (Outcome, error) {
	if !r.Operations || bytes.HasPrefix(item.Data, []byte{repliesFormat}) {
		return recallReplies(r, item.Data)
	}
	var m storedAnswer
	if err := json.Unmarshal(item.Data, &m); err != nil {
		return Outcome{}, fmt.Errorf("recall the answer to an earlier request: %w", err)
	}
	if m.Of != 0 && m.Of != r.fingerprint() || m.Refused == nil && len(m.Results) != len(r.Commands) {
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
func recallReplies(r *Request, data []byte) (Outcome, error) {
	answer, same := bytes.CutPrefix(data, r.repliesHeader())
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
	if len(replies) != len(r.Commands) {
		return Outcome{Refused: errReusedID}, nil
	}
	return Outcome{Replies: replies}, nil
}

// runOnce evaluates a request with an ID. It returns the remembered answer if there is one.
// Otherwise it runs the commands, and adds an effect that remembers their answer.
func (tx *Tx) runOnce(dst []message.Reply) (Outcome, error) {
	r := tx.request
	earlier, found, err := tx.recall(r)
	if found || err != nil {
		return earlier, err
	}
	// Outcomes without effects are remembered too. An earlier attempt of this request
	// may still be in flight, and it must get the same answer.
	outcome := tx.run(dst)
	remember := tx.rememberEffect(r, &outcome)
	if size := tx.written + cost(remember); outcome.Refused == nil && size > maxEntry {
		outcome = tx.refuse(errEntryWithAnswer(r, size))
		remember.Value = outcome.encodeAnswer(r)
	}
	outcome.Effects = append(outcome.Effects, remember)
	return outcome, tx.failure
}

// recall returns the remembered answer to a request with an ID, if there is one.
func (tx *Tx) recall(r *Request) (_ Outcome, found bool, err error) {
	before, err := tx.source.Item(r.answerKey, Want{Value: true, Latest: true})
	if err != nil || !before.Found || before.Expired(tx.now.Clock) || r.supersedes(before.Data) {
		return Outcome{}, false, err
	}
	outcome, err := recall(r, before)
	return outcome, true, err
}

// rememberEffect returns the effect that remembers the answer to a request with an ID.
func (tx *Tx) rememberEffect(r *Request, outcome *Outcome) effect.Effect {
	return effect.Effect{
		Kind:    effect.Set,
		Key:     r.answerKey,
		Value:   outcome.encodeAnswer(r),
		Expires: tx.now.Clock + api.RememberedFor,
	}
}

func errEntryWithAnswer(r *Request, size int) error {
	if !r.Operations {
		return api.Errorf(api.CodeTooLarge, "commands: the request would write at least %d bytes with its reply, which is stored "+
			"so that a failover cannot lose it, and at most %d are allowed: take fewer elements", size, maxEntry)
	}
	return api.Errorf(api.CodeTooLarge, "commands: the batch would write at least %d bytes with the answer that is stored for its request ID, "+
		"at most %d are allowed: use smaller batches, and head in place of get", size, maxEntry)
}
