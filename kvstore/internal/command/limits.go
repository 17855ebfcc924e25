package command

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file checks a request against its size limits: first its arguments, and then what it reads, writes
// and returns. A request that exceeds one is rejected with [api.ErrTooLarge]. The client's node may then
// retry it with higher limits, as a large request: see package limits.

// checkItems returns an error if the request has too many commands and arguments. It comes before the
// checks of each command, which take long for a million arguments.
func (r *Request) checkItems() error {
	items := 0
	for _, args := range r.Commands {
		items += 1 + len(args)
	}
	if items > r.limits.Items {
		return api.Errorf(api.CodeTooLarge, "commands: there are %d arguments, at most %d are allowed", items, r.limits.Items)
	}
	return nil
}

// checkSize returns an error if the request has too many operations or bytes.
func (r *Request) checkSize() error {
	size := len(r.Listings)
	for _, args := range r.Commands {
		if isOperation(args) {
			args = args[1:3] // of an operation, only the key and the value count
		}
		for _, arg := range args {
			size += len(arg)
		}
	}
	limit := r.sizeLimit(r.limits)
	switch {
	case r.Operations && len(r.Commands) == 0:
		return reject("there are 0 commands: use 1 to %d", api.MaxLargeBatchCommands)
	case r.Operations && len(r.Commands) > r.limits.Batch.Commands:
		return api.Errorf(api.CodeTooLarge, "commands: there are %d, at most %d are allowed", len(r.Commands), r.limits.Batch.Commands)
	case size > limit:
		e := api.Errorf(api.CodeTooLarge, "commands: the keys and values have %d bytes, at most %d are allowed", size, limit)
		return message.ExplainLimit(r.limits, e, size, r.sizeLimit(&limits.Large))
	default:
		return nil
	}
}

// sizeLimit returns which of some limits applies to the bytes of the request.
func (r *Request) sizeLimit(l *limits.Request) int {
	switch {
	case !r.Operations:
		return l.Arguments
	case len(r.Commands) == 1:
		return l.Batch.Single
	default:
		return l.Batch.Bytes
	}
}

// checkBeforeRun returns an error if the metadata of the keys show that the request will read too much.
// Only with the higher limits does that save enough work to be worth a second lookup of each key.
func (tx *Tx) checkBeforeRun() error {
	if tx.request.Large && tx.willLoadTooMuch() {
		return tx.errLoaded()
	}
	return nil
}

// responseSize is the total size of the replies to a request so far.
type responseSize struct{ bytes, items int }

// add counts a reply. Of the result of one of the [Operations], only the bytes of the value count.
func (s *responseSize) add(r *reply) {
	if r.Result != nil {
		s.bytes += len(r.Result.Value)
	} else {
		s.bytes += message.Size(*r)
	}
	s.items += 1 + countItems(*r)
}

// countItems returns the number of items in a reply, including those of nested lists.
func countItems(r reply) int {
	n := len(r.Items)
	for i := range r.Items {
		if r.Items[i].Items != nil {
			n += countItems(r.Items[i])
		}
	}
	return n
}

// checkLimits returns an error if the writes or the response have become too large.
func (tx *Tx) checkLimits(response responseSize) error {
	if tx.changes && tx.written > tx.limits.Written {
		return tx.errWritten()
	}
	if response.items > tx.limits.Items {
		return tx.ErrManyItems()
	}
	limit, usual := tx.limits.Answer, limits.Large.Answer
	if tx.request.Operations {
		limit, usual = tx.limits.Batch.Answer, limits.Large.Batch.Answer
	}
	if response.bytes > limit {
		e := api.Errorf(api.CodeTooLarge, "commands: the answer would have at least %d bytes, at most %d are allowed: use smaller batches", response.bytes, limit)
		return message.ExplainLimit(tx.limits, e, response.bytes, usual)
	}
	return nil
}

func (tx *Tx) errWritten() error {
	e := api.Errorf(api.CodeTooLarge, "commands: the batch would write at least %d bytes, at most %d are allowed: "+
		"use smaller batches, or change a collection in parts", tx.written, tx.limits.Written)
	return message.ExplainLimit(tx.limits, e, tx.written, limits.Large.Written)
}

func (tx *Tx) errLoaded() *api.Error {
	e := api.Errorf(api.CodeTooLarge, "commands: the current values of the keys have more than %d bytes in total: use smaller batches", tx.limits.Loaded)
	if !tx.limits.Lowered {
		return e
	}
	return message.ExplainLimit(tx.limits, e, tx.valueBytes(), limits.Large.Loaded)
}

// ErrValue returns the error for a value whose size exceeds the limit.
func ErrValue(size, limit int) *api.Error {
	return api.Errorf(api.CodeTooLarge, "value: %d bytes, at most %d are allowed", size, limit)
}

// Outgrown reports whether a request that has failed with err may succeed as a large request.
func Outgrown(err error) bool { return errors.Is(err, api.ErrTooLarge) }

// MayGrow reports whether the request can be retried as a large one. That is a transaction, in which
// no method of an object can run, and no key can be reserved.
func (r *Request) MayGrow() bool { return !r.Large && !r.Calls && !r.Reserves }

// maxSmallResponse limits the response of a small request in a cluster that has large requests.
const maxSmallResponse = 4 << 20

// smallResponseLimits are the small limits with that lower limit for the response.
var smallResponseLimits = func() limits.Request {
	lower := limits.Small
	lower.Answer = maxSmallResponse
	return lower
}()

// errLongValue ends a request with these limits before it has read a longer value from the disk. Many such
// reads at once would use up the time of their requests.
var errLongValue = api.Errorf(api.CodeTooLarge, "value: it has more than %d bytes, so only a large request may read it", maxSmallResponse)

// LimitResponseSize makes a small request exceed its limits if its response is longer than
// [maxSmallResponse]. Any number of small requests run at once, so a hundred GETs of 15 MiB would take 1.5
// GiB. Admission control runs only a few large requests at a time. The method does nothing to a request
// that cannot become a large one.
func (r *Request) LimitResponseSize() {
	if r.MayGrow() && r.rejection == nil {
		r.limits = &smallResponseLimits
	}
}

// maxReadValue returns the [Want.MaxValue] for the limits of the request.
func (tx *Tx) maxReadValue() int {
	if tx.limits == &smallResponseLimits {
		return maxSmallResponse
	}
	return 0
}

// ErrManyItems returns the error for a reply with more items than the request may have.
func (tx *Tx) ErrManyItems() error {
	return api.Errorf(api.CodeTooLarge, "the reply would have more than %d items: read the collection in parts, by ranges or with a scan", tx.limits.Items)
}

// ErrLargeChange returns the error for a command that would write more pages than the request may.
func (tx *Tx) ErrLargeChange() *api.Error {
	e := api.Errorf(api.CodeTooLarge, "commands: the command would write more than %d bytes of a collection: do it in parts", tx.limits.Written)
	return message.ExplainLimit(tx.limits, e, tx.limits.Written+1, limits.Large.Written)
}

// ErrLargeRead returns the error for a request that would read more pages than it may.
func (tx *Tx) ErrLargeRead() *api.Error {
	return api.Errorf(api.CodeTooLarge, "commands: the request would read more than %d bytes of collections: "+
		"read them in parts, by ranges or with a scan", tx.limits.Pages)
}
