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
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file makes it safe to retry a write. A client gives its request an ID, and the partition
// remembers the answer: it stores it under a key of its own, in the same log entry as the writes. So
// the answer survives every failover that the writes survive. For example:
//
//  1. A client sends "increment n" with the ID (client "c", seq 7). One log entry sets n to 6, and
//     stores the answer 6 under [RememberedKey].
//  2. The connection breaks before the answer arrives. The client sends the same request again,
//     perhaps to a new primary.
//  3. That primary finds the stored answer, and replies with 6. It does not increment n.
//
// Such a remembered answer expires after [api.RememberedFor].

// RememberedKey returns the stored key under which a partition keeps its answer to the request with
// this ID. If the client retries the request, it gets that answer, and nothing is executed twice.
func RememberedKey(id api.RequestID) []byte {
	key := append([]byte{rememberedSpace}, id.Client...)
	return binary.BigEndian.AppendUint64(key, id.Seq)
}

// storedAnswer is the JSON in which a partition keeps its answer to a request of [Operations], for
// retries of that request. Answers to Redis commands have the [repliesFormat] instead.
type storedAnswer struct {
	Results []storedResult `json:"results,omitempty"`
	// Written has the indexes in Results of those that must report the version of a value which the
	// request has written. That version is the position of the log entry which also stores this
	// answer, and so is not known yet when the answer is encoded. [recall] fills it in.
	Written []int      `json:"written,omitempty"`
	Refused *api.Error `json:"refused,omitempty"`
	// Of is the [Request.fingerprint] of the request. It is 0 in answers that release 0.1.0 has
	// stored, and that release ignores it.
	Of uint32 `json:"of,omitempty"`
}

// storedResult is one result in a [storedAnswer]. It is an [api.Result] without that type's JSON
// methods, which write text as text. So its value is always encoded in base64, and the size of the
// stored answer does not depend on whether the value is text.
type storedResult api.Result

// fingerprint returns a checksum of the database, and of the name and the first argument of each
// command, which usually is its key. It is stored with the answer, to detect a client that uses one ID
// for two different requests. It leaves out values, times and conditions, because these may differ in
// a retry.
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

// repliesFormat is the first byte of an answer to Redis commands that a partition stores for retries.
// It tells such an answer from a [storedAnswer], which is JSON. The layout, with sizes in bytes, is:
//
//	repliesFormat (1) | Seq of the ID (8) | fingerprint (4) | the result of [message.AppendAnswer]
const repliesFormat = 1

// repliesHeader returns the bytes with which the stored answer to this request begins, if it has Redis
// commands: see [repliesFormat]. They identify the request, so a retry can check that the answer is
// its own.
func (r *Request) repliesHeader() []byte {
	header := binary.BigEndian.AppendUint64([]byte{repliesFormat}, r.ID.Seq)
	return binary.BigEndian.AppendUint32(header, r.fingerprint())
}

// Serial is an internal command without arguments, which saves the space of stored answers. Normally a
// partition keeps the answer to each write with an ID, in case the client retries it. By adding Serial
// to its requests, a client promises to start one only when it knows the outcome of the one before.
// The partition then keeps only that client's last answer, and refuses requests with a lower Seq.
//
// Blocking pops use it. Their answers contain the popped elements, so each job of a queue would
// otherwise be stored a second time for [api.RememberedFor].
const Serial = "id.serial"

// runsOnce reports whether the partition stores the answer to the request, so that a retry is not
// executed again. That is so for a write with an ID.
func (r *Request) runsOnce() bool { return r.ID != nil && r.Writes }

// rememberedKey returns the key under which the partition stores the answer to this request, for
// retries. All requests of a client that uses [Serial] share one key, so that each answer replaces the
// last.
func (r *Request) rememberedKey() []byte {
	if r.serial {
		return RememberedKey(api.RequestID{Client: r.ID.Client})
	}
	return RememberedKey(*r.ID)
}

// supersedes reports whether the stored answer belongs to an earlier request of the same client, which
// uses [Serial]. r is then no retry: it must be executed, and its answer replaces that one.
func (r *Request) supersedes(remembered []byte) bool {
	number, ok := bytes.CutPrefix(remembered, []byte{repliesFormat})
	return r.serial && ok && len(number) >= 8 && binary.BigEndian.Uint64(number) < r.ID.Seq
}

// encodeAnswer returns the answer to a request in the form in which the partition stores it for
// retries: a [storedAnswer] for operations, and otherwise the [repliesFormat].
func (o *Outcome) encodeAnswer(r *Request) []byte {
	if !r.Operations {
		answer := o.answer()
		return message.AppendAnswer(r.repliesHeader(), answer.Replies, answer.Err)
	}
	m := storedAnswer{Refused: o.Refused, Of: r.fingerprint()}
	m.Results = make([]storedResult, 0, len(o.Replies))
	m.Written = make([]int, 0, len(o.unversioned))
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

// recall decodes the stored answer in item, as the outcome for the retry r. It refuses r if the answer
// belongs to another request with the same ID. Results that were stored without a version get that of
// item, because one log entry has written both their values and the answer.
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

// recallReplies decodes a stored answer to Redis commands ([repliesFormat]), as the outcome for the
// retry r. It refuses r if the answer belongs to another request.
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

// runOnce evaluates a write with an ID. If the partition has stored an answer for that ID, the request
// is a retry, and gets that answer. Otherwise runOnce runs the commands, and adds an effect that
// stores their answer.
func (tx *Tx) runOnce(dst []message.Reply) (Outcome, error) {
	r := tx.request
	earlier, found, err := tx.recall(r)
	if found || err != nil {
		return earlier, err
	}
	// The answer is stored even if the request is refused or changes nothing. An earlier attempt of
	// the same request may still be in flight. If it arrives later, it must get this answer too, and
	// not take effect after the client was told otherwise.
	outcome := tx.run(dst)
	remember := tx.rememberEffect(r, &outcome)
	if err := tx.checkAnswerFits(remember); err != nil && outcome.Refused == nil {
		outcome = tx.refuse(err)
		remember.Value = outcome.encodeAnswer(r)
	}
	// The exception is a refusal that no client gets, because the request is repeated as a large one.
	// That repetition has the same ID, and must be executed.
	if outcome.Refused != nil && tx.willGrow(outcome.Refused) {
		return outcome, tx.failure
	}
	outcome.Effects = append(outcome.Effects, remember)
	return outcome, tx.failure
}

// recall returns the answer that the partition has stored for an earlier attempt of the request. found
// is false if there is none, so that the request must be executed.
func (tx *Tx) recall(r *Request) (_ Outcome, found bool, err error) {
	before, err := tx.source.Item(r.answerKey, Want{Value: true, Latest: true})
	if err != nil || !before.Found || before.Expired(tx.now.Clock) || r.supersedes(before.Data) {
		return Outcome{}, false, err
	}
	outcome, err := recall(r, before)
	return outcome, true, err
}

// rememberEffect returns the write that stores the answer to a request with an ID, so that retries
// find it. The answer expires after [api.RememberedFor].
func (tx *Tx) rememberEffect(r *Request, outcome *Outcome) effect.Effect {
	return effect.Effect{
		Kind:    effect.Set,
		Key:     r.answerKey,
		Value:   outcome.encodeAnswer(r),
		Expires: tx.now.Clock + api.RememberedFor,
	}
}

// maxStoredAnswer limits the answer that is stored for a request ID. It is one value, in the log entry
// that commits the request, which also needs room for the decision of a transaction.
const maxStoredAnswer = limits.MaxEntry - 1<<20

// checkAnswerFits returns an error if the write that stores the answer to a request is too large, alone
// or with the request's other writes.
func (tx *Tx) checkAnswerFits(remember effect.Effect) error {
	size := tx.written + cost(remember)
	limit, usual := tx.limits.Written, limits.Large.Written
	if size <= limit || len(remember.Value) > maxStoredAnswer {
		size = len(remember.Value)
		limit, usual = maxStoredAnswer, maxStoredAnswer
	}
	switch {
	case size <= limit:
		return nil
	case tx.request.Operations:
		e := api.Errorf(api.CodeTooLarge, "commands: the batch would write at least %d bytes with the answer that is stored for its request ID, "+
			"at most %d are allowed: use smaller batches, and head in place of get", size, limit)
		return message.ExplainLimit(tx.limits, e, size, usual)
	default:
		e := api.Errorf(api.CodeTooLarge, "commands: the request would write at least %d bytes with its reply, which is stored "+
			"so that a failover cannot lose it, and at most %d are allowed: take fewer elements", size, limit)
		return message.ExplainLimit(tx.limits, e, size, usual)
	}
}
