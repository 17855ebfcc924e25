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

// This file makes writes idempotent. A client gives its request an ID, and the partition stores the
// response in an idempotency record: a key of its own, in the same log entry as the writes. So the record
// survives every failover that the writes survive. For example:
//
//  1. A client sends "increment n" with the ID (client "c", seq 7). One log entry sets n to 6, and
//     stores the response 6 under [IdempotencyKey].
//  2. The connection breaks before the response arrives. The client retries, perhaps on a new primary.
//  3. That primary finds the record, and replies with 6. It does not increment n.
//
// A record expires after [api.RememberedFor].

// recordSlot says where the idempotency record of a [Request] is stored.
type recordSlot struct {
	// key is the stored key of the record. It is set only for a write with an ID, and for a [Call].
	key []byte
	// serial is set if the request has the command [Serial]. Its record then replaces that of the
	// client's previous request.
	serial bool
}

// IdempotencyKey returns the stored key of the idempotency record for a request ID.
func IdempotencyKey(id api.RequestID) []byte {
	key := append([]byte{idempotencySpace}, id.Client...)
	return binary.BigEndian.AppendUint64(key, id.Seq)
}

// jsonRecord is the idempotency record of a request of [Operations]. That of Redis commands has the
// [repliesFormat] instead.
type jsonRecord struct {
	Results []storedResult `json:"results,omitempty"`
	// Written has the indexes in Results of those that must report the version of a value which the
	// request has written. That version is the position of the log entry which also stores this
	// response, and so is not known yet when the response is encoded. [decodeRecord] fills it in.
	Written  []int      `json:"written,omitempty"`
	Rejected *api.Error `json:"refused,omitempty"`
	// Of is the [Request.fingerprint] of the request. It is 0 in responses that release 0.1.0 has
	// stored.
	Of uint32 `json:"of,omitempty"`
}

// storedResult is one result in a [jsonRecord]. It is an [api.Result] without that type's JSON
// methods, which write text as text. So its value is always encoded in base64, and the size of the
// record does not depend on whether the value is text.
type storedResult api.Result

// fingerprint returns a checksum of the database, and of the name and the first argument of each
// command, which usually is its key. It is stored with the response, to detect a client that uses one ID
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

var errReusedID = reject("id: this request ID was used for a batch with other operations or keys, and this one was not executed: use a new seq")

// repliesFormat is the first byte of the idempotency record of Redis commands. It tells such a record from
// a [jsonRecord]. The layout, with sizes in bytes, is:
//
//	repliesFormat (1) | Seq of the ID (8) | fingerprint (4) | the result of [message.AppendResponse]
const repliesFormat = 1

// repliesHeader returns the first bytes of the request's record in the [repliesFormat]. They identify the
// request, so a retry can check that the record is its own.
func (r *Request) repliesHeader() []byte {
	header := binary.BigEndian.AppendUint64([]byte{repliesFormat}, r.ID.Seq)
	return binary.BigEndian.AppendUint32(header, r.fingerprint())
}

// Serial is an internal command without arguments, which saves idempotency records. Normally a
// partition keeps the response to each write with an ID, in case the client retries it. By adding Serial
// to its requests, a client promises to start one only when it knows the outcome of the one before.
// The partition then keeps only that client's last response, and rejects requests with a lower Seq.
//
// Blocking pops use it. Their responses contain the popped elements, so each job of a queue would
// otherwise be stored a second time for [api.RememberedFor].
const Serial = "id.serial"

// runsOnce reports whether the request gets an idempotency record. That is so for a write with an ID.
func (r *Request) runsOnce() bool { return r.ID != nil && r.Writes }

// recordKey returns the stored key of the request's idempotency record. All requests of a client that uses
// [Serial] share one key, so that each record replaces the last.
func (r *Request) recordKey() []byte {
	if r.record.serial {
		return IdempotencyKey(api.RequestID{Client: r.ID.Client})
	}
	return IdempotencyKey(*r.ID)
}

// supersedes reports whether an idempotency record belongs to an earlier request of the same client, which
// uses [Serial]. r is then no retry: it must be executed, and its record replaces that one.
func (r *Request) supersedes(record []byte) bool {
	number, ok := bytes.CutPrefix(record, []byte{repliesFormat})
	return r.record.serial && ok && len(number) >= 8 && binary.BigEndian.Uint64(number) < r.ID.Seq
}

// encodeRecord returns the value of a request's idempotency record: a [jsonRecord] for operations, and
// otherwise the [repliesFormat].
func (o *Outcome) encodeRecord(r *Request) []byte {
	if !r.Operations {
		answer := o.answer()
		return message.AppendResponse(r.repliesHeader(), answer.Replies, answer.Err)
	}
	m := jsonRecord{Rejected: o.Rejected, Of: r.fingerprint()}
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

// decodeRecord returns the outcome for the retry r from the idempotency record in item. It rejects r if
// the record belongs to another request with the same ID. Results that were stored without a version get
// that of item, because one log entry has written both their values and the record.
func decodeRecord(r *Request, item Item) (Outcome, error) {
	if !r.Operations || bytes.HasPrefix(item.Data, []byte{repliesFormat}) {
		return decodeReplies(r, item.Data)
	}
	var m jsonRecord
	if err := json.Unmarshal(item.Data, &m); err != nil {
		return Outcome{}, fmt.Errorf("recall the answer to an earlier request: %w", err)
	}
	if m.Of != 0 && m.Of != r.fingerprint() || m.Rejected == nil && len(m.Results) != len(r.Commands) {
		return Outcome{Rejected: errReusedID}, nil
	}
	for _, i := range m.Written {
		if i < 0 || i >= len(m.Results) {
			return Outcome{}, fmt.Errorf("recall the answer to an earlier request: result %d is missing", i)
		}
		m.Results[i].Version = Version(item.Version)
	}
	o := Outcome{Rejected: m.Rejected}
	for i := range m.Results {
		o.Replies = append(o.Replies, message.Reply{Kind: message.Result, Result: (*api.Result)(&m.Results[i])})
	}
	return o, nil
}

// decodeReplies is [decodeRecord] for the [repliesFormat].
func decodeReplies(r *Request, data []byte) (Outcome, error) {
	answer, same := bytes.CutPrefix(data, r.repliesHeader())
	if !same {
		return Outcome{Rejected: errReusedID}, nil
	}
	replies, err := message.DecodeResponse(answer)
	if refused, ok := errors.AsType[*api.Error](err); ok {
		return Outcome{Rejected: refused}, nil
	}
	if err != nil {
		return Outcome{}, fmt.Errorf("recall the answer to an earlier request: %w", err)
	}
	if len(replies) != len(r.Commands) {
		return Outcome{Rejected: errReusedID}, nil
	}
	return Outcome{Replies: replies}, nil
}

// runOnce evaluates a write with an ID. If the partition has an idempotency record for that ID, the
// request is a retry, and gets the response in the record. Otherwise runOnce runs the commands, and adds
// an effect that stores the record.
func (tx *Tx) runOnce(dst []message.Reply) (Outcome, error) {
	r := tx.request
	earlier, found, err := tx.findRecord(r)
	if found || err != nil {
		return earlier, err
	}
	// The response is stored even if the request is rejected or changes nothing. An earlier attempt of
	// the same request may still be in flight. If it arrives later, it must get this response too, and
	// not take effect after the client was told otherwise.
	outcome := tx.run(dst)
	record := tx.recordEffect(r, &outcome)
	if err := tx.checkRecordFits(record); err != nil && outcome.Rejected == nil {
		outcome = tx.reject(err)
		record.Value = outcome.encodeRecord(r)
	}
	// The exception is a rejection that no client gets, because the request is retried as a large one.
	// That retry has the same ID, and must be executed.
	if outcome.Rejected != nil && tx.willGrow(outcome.Rejected) {
		return outcome, tx.failure
	}
	outcome.Effects = append(outcome.Effects, record)
	return outcome, tx.failure
}

// findRecord returns the response that the partition has stored for an earlier attempt of the request. found
// is false if there is none, so that the request must be executed.
func (tx *Tx) findRecord(r *Request) (_ Outcome, found bool, err error) {
	before, err := tx.source.Item(r.record.key, Want{Value: true, Latest: true})
	if err != nil || !before.Found || before.Expired(tx.now.Clock) || r.supersedes(before.Data) {
		return Outcome{}, false, err
	}
	outcome, err := decodeRecord(r, before)
	return outcome, true, err
}

// recordEffect returns the write that stores the idempotency record of a request.
func (tx *Tx) recordEffect(r *Request, outcome *Outcome) effect.Effect {
	return effect.Effect{
		Kind:    effect.Set,
		Key:     r.record.key,
		Value:   outcome.encodeRecord(r),
		Expires: tx.now.Clock + api.RememberedFor,
	}
}

// maxRecordBytes limits an idempotency record. It is one value in the log entry that commits the request,
// which also needs space for the decision of a transaction.
const maxRecordBytes = limits.MaxEntry - 1<<20

// checkRecordFits returns an error if the write of an idempotency record is too large, alone or with the
// request's other writes.
func (tx *Tx) checkRecordFits(record effect.Effect) error {
	size := tx.written + cost(record)
	limit, usual := tx.limits.Written, limits.Large.Written
	if size <= limit || len(record.Value) > maxRecordBytes {
		size = len(record.Value)
		limit, usual = maxRecordBytes, maxRecordBytes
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
