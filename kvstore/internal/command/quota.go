package command

import (
	"cmp"
	"errors"
	"math"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file counts the memory of an evaluation towards the node's [admission.Quota]. The limits of a request
// bound only that request: 500 concurrent GETs of 1 MB are each small, and together take 500 MB.

const reasonQuota = "memory_quota"

// ErrOverQuota ends the attempt of a small request if other requests hold the node's [admission.Quota].
// Nothing was executed. It counts as [Outgrown], so the client's node retries the request as a large one.
var ErrOverQuota = api.Errorf(api.CodeTooLarge, "other requests use the memory of the node, so this one was not executed: retry").
	With("reason", reasonQuota)

// IsOverQuota reports whether err is [ErrOverQuota], perhaps from another node.
func IsOverQuota(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Details["reason"] == reasonQuota
}

const (
	// claimStep is by how much the memory of an evaluation grows before it asks the quota again. One that
	// stays below it, such as a plain SET, never asks.
	claimStep = 4 << 10
	// decodedPageBytes is about what a page of a collection takes beyond its data when it is decoded.
	decodedPageBytes = 1 << 10
)

// usedMemory is what one evaluation holds of the claim of its request.
type usedMemory struct {
	// claim is nil if the evaluation does not count. That is so in a nested [Tx], which reads through the
	// outer one.
	claim *admission.Claim
	// read is the memory of the values and pages so far. claimed is how much the evaluation has added to claim.
	read, claimed int
}

// quotaUse says what a kind of [Work] counts towards the quota. Only work that can be retried after
// [ErrOverQuota] counts anything.
type quotaUse int

const (
	countsNothing quotaUse = iota
	// countsReplies is for work that runs commands. Its reads count until it ends, and then its replies.
	countsReplies
	// countsReads is for work whose result is all that it has read.
	countsReads
)

// meteredWork is [Work] that may count towards the quota.
type meteredWork interface{ quotaUse() quotaUse }

// quotaUse returns what the evaluation of the plan counts towards [Host.Memory].
func (p *Plan) quotaUse() quotaUse {
	work, isMetered := p.Work.(meteredWork)
	if !isMetered || p.Host.Memory == nil {
		return countsNothing
	}
	return work.quotaUse()
}

func (r *Request) quotaUse() quotaUse {
	if !r.MayGrow() {
		return countsNothing
	}
	return countsReplies
}

// add counts data that the evaluation reads. It returns [ErrOverQuota] if they do not fit.
func (m *usedMemory) add(bytes int) error {
	m.read += bytes
	return m.resize(m.read)
}

func (m *usedMemory) resize(bytes int) error {
	change := bytes - m.claimed
	if change >= 0 && change < claimStep {
		return nil
	}
	if !m.claim.TryAdd(change) {
		return ErrOverQuota
	}
	m.claimed = bytes
	return nil
}

// release gives back all that the evaluation has claimed.
func (m *usedMemory) release() {
	m.claim.Add(-m.claimed)
	*m = usedMemory{claim: m.claim}
}

// sourceItem reads a key from the source, and counts its value. It claims the memory of a long value before
// it reads that from the disk.
func (tx *Tx) sourceItem(key []byte, want Want) (Item, error) {
	want.Scratch = tx.host.Scratch
	if tx.memory.claim == nil || !want.Value {
		return tx.source.Item(key, want)
	}
	short := want
	short.MaxValue = admission.FreeBytes
	item, err := tx.source.Item(key, short)
	if err != nil || item.Unread > cmp.Or(want.MaxValue, math.MaxInt) {
		return item, err
	}
	if err := tx.memory.add(len(item.Data) + item.Unread); err != nil {
		return Item{}, err
	}
	if item.Unread > 0 {
		return tx.source.Item(key, want)
	}
	return item, nil
}

// keepResult ends an evaluation that has returned err, which may be nil. It changes the claim from what the
// evaluation has read to what outlives it. It returns err, or [ErrOverQuota] if the result does not fit.
func (tx *Tx) keepResult(use quotaUse, outcome *Outcome, err error) error {
	if err == nil {
		err = tx.memory.resize(tx.resultBytes(use, outcome))
	}
	if err != nil {
		tx.memory.release()
	}
	return err
}

// resultBytes returns the memory that outlives an evaluation: its replies, or what it has fetched.
// Data that it has read and written again count too, as those of a COPY, which stay until the commit.
func (tx *Tx) resultBytes(use quotaUse, outcome *Outcome) int {
	if use == countsReads {
		return tx.memory.read
	}
	rewritten := 0
	if outcome.Changes {
		rewritten = min(tx.written, tx.memory.read)
	}
	if outcome.Responses != nil {
		return rewritten + ResponseBytes(outcome.Responses)
	}
	return rewritten + message.Size(outcome.Replies...)
}

// ResponseBytes returns the memory of the replies in some responses.
func ResponseBytes(responses []Response) (bytes int) {
	for i := range responses {
		bytes += message.Size(responses[i].Replies...)
	}
	return bytes
}
