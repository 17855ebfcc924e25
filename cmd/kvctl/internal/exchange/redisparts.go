package exchange

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// listAttempts is how often a list is read that changes meanwhile.
const listAttempts = 3

var (
	errListChanges = errors.New("the list changed while it was read in parts, so elements could be missed or repeated: stop the applications that use it, and rerun the command")
	// errGone ends the reading of a key that was deleted or has changed its type.
	errGone = errors.New("the collection is gone")
	// errSkipped ends the reading of a key that the cluster cannot take.
	errSkipped = errors.New("the collection is skipped")
)

// partReader reads one large collection. Each element that it has all the time arrives.
type partReader struct {
	*redisServer
	redisCollection
	// offset is the number of elements that the sink has received in this attempt. begun is set by the first one.
	offset int
	begun  bool
}

// readInParts passes a collection to the sink, or withdraws its parts if it does not reach its end.
func (s *redisServer) readInParts(ctx context.Context, c redisCollection) error {
	p := partReader{redisServer: s, redisCollection: c}
	var err error
	switch c.kind {
	case valuetype.List:
		err = p.readList(ctx)
	case valuetype.Stream:
		err = p.readStream(ctx)
	default:
		err = p.readByCursor(ctx)
	}
	if !errors.Is(err, errGone) && !errors.Is(err, errSkipped) {
		return err
	}
	if !p.begun {
		return nil
	}
	return s.sink.Add(bulk.Withdrawal(s.record(c.key, nil)))
}

// ask sends a command on the key. It returns the answer, and a record with the expiry that the key then has.
func (p *partReader) ask(ctx context.Context, command ...any) (any, bulk.Record, error) {
	r := p.record(p.key, nil)
	pipe := p.conn.Pipeline()
	answer := pipe.Do(ctx, command...)
	ttl := pipe.Do(ctx, "pttl", p.key)
	err := p.execute(ctx, pipe)
	if redis.HasErrorPrefix(err, "no such key") { // the answer to XINFO
		return nil, r, errGone
	}
	if err != nil {
		return nil, r, err
	}
	exists, err := p.setExpiry(&r, ttl)
	if err == nil && (!exists || answer.Err() != nil) {
		err = errGone
	}
	return answer.Val(), r, err
}

// pass gives the sink the next part.
func (p *partReader) pass(r bulk.Record, elements []collection.Element, state string) error {
	if len(elements) == 0 && state == "" {
		return nil
	}
	r.Part = &bulk.Part{Type: p.kind, Elements: elements, Offset: p.offset, Length: bulk.Unknown, State: state}
	if beyond := checkLimits(r); beyond != nil {
		p.sink.Skip(r, beyond.Error())
		return errSkipped
	}
	p.offset += len(elements)
	p.begun = true
	return p.sink.Add(r)
}

// readByCursor reads a hash, a set or a sorted set. A field or a member may arrive twice.
func (p *partReader) readByCursor(ctx context.Context) error {
	expiring := false
	for cursor := "0"; ; {
		answer, r, err := p.ask(ctx, redisCommands[p.kind].scan, p.key, cursor, "count", p.partLength())
		if err != nil {
			return err
		}
		next, page, errPair := pairOf(answer)
		elements, errPage := elementsOf(p.kind, page)
		if err := cmp.Or(errPair, errPage); err != nil {
			return err
		}
		r.Part = &bulk.Part{Type: p.kind, Elements: elements}
		sorted, err := p.sortFields(ctx, []bulk.Record{r})
		if err != nil {
			return err
		}
		if err := p.pass(r, sorted[0].wanted, ""); err != nil {
			return err
		}
		expiring = expiring || sorted[0].expiring
		if next == "0" {
			if expiring {
				p.reportExpiring(r, p.begun)
			}
			return nil
		}
		cursor = next
	}
}

// readList reads a list twice, because each pop shifts the positions of its elements. WATCH would be
// cheaper, but a user that may only read lacks it.
func (p *partReader) readList(ctx context.Context) error {
	for range listAttempts {
		p.offset = 0 // the sink starts over
		first, err := p.walkList(ctx, func(r bulk.Record, elements []collection.Element) error { return p.pass(r, elements, "") })
		if err != nil {
			return err
		}
		second, err := p.walkList(ctx, func(bulk.Record, []collection.Element) error { return nil })
		if err != nil || first == second {
			return err
		}
	}
	return errListChanges
}

func (p *partReader) walkList(ctx context.Context, use func(bulk.Record, []collection.Element) error) (collection.Digest, error) {
	digest := collection.Digest{Type: valuetype.List}
	for {
		from := int64(digest.Length)
		answer, r, err := p.ask(ctx, "lrange", p.key, from, from+p.partLength()-1)
		if err != nil {
			return digest, err
		}
		elements, err := elementsOf(p.kind, answer)
		if err == nil {
			err = use(r, elements)
		}
		for i := 0; i < len(elements) && err == nil; i++ {
			err = digest.Add(elements[i])
		}
		if err != nil || int64(len(elements)) < p.partLength() {
			return digest, err
		}
	}
}

// readStream reads the state first, and then the entries up to its last ID.
func (p *partReader) readStream(ctx context.Context) error {
	state, err := p.streamState(ctx)
	if err != nil {
		return err
	}
	for from := (collection.StreamID{}); ; {
		answer, r, err := p.ask(ctx, "xrange", p.key, from.Text(), state.LastID.Text(), "count", p.partLength())
		if err != nil {
			return err
		}
		entries, last, err := entriesOf(answer)
		if err != nil {
			return err
		}
		if int64(len(entries)) < p.partLength() || last == state.LastID {
			state.Added = max(state.Added, uint64(p.offset+len(entries))) // Redis 6 does not count them
			return p.pass(r, entries, state.Text())
		}
		if err := p.pass(r, entries, ""); err != nil {
			return err
		}
		from = collection.StreamID{Millis: last.Millis, Seq: last.Seq + 1}
		if last.Seq == math.MaxUint64 {
			from.Millis++
		}
	}
}

func (p *partReader) streamState(ctx context.Context) (state collection.StreamState, err error) {
	answer, r, err := p.ask(ctx, "xinfo", "stream", p.key)
	if err != nil {
		return state, err
	}
	items, _ := answer.([]any)
	info := map[string]any{"max-deleted-entry-id": "0-0"}
	for i := 0; i+1 < len(items); i += 2 {
		info[fmt.Sprint(items[i])] = items[i+1]
	}
	if groups, _ := info["groups"].(int64); groups > 0 {
		p.sink.Alter(r, "without their consumer groups, because the cluster has none")
	}
	added, _ := info["entries-added"].(int64)
	state.Added = uint64(added)
	var errLast, errDeleted error
	state.LastID, errLast = collection.ParseStreamID(fmt.Sprint(info["last-generated-id"]))
	state.MaxDeletedID, errDeleted = collection.ParseStreamID(fmt.Sprint(info["max-deleted-entry-id"]))
	return state, cmp.Or(errLast, errDeleted)
}

// entriesOf returns the entries in an answer to XRANGE, and the ID of the last one.
func entriesOf(answer any) (entries []collection.Element, last collection.StreamID, err error) {
	items, ok := answer.([]any)
	if !ok {
		return nil, last, errUnexpectedAnswer
	}
	for _, item := range items {
		id, fields, errPair := pairOf(item)
		words, errWords := wordsOf(fields)
		last, err = collection.ParseStreamID(id)
		if err := cmp.Or(errPair, errWords, err); err != nil {
			return nil, last, err
		}
		entries = append(entries, append(collection.Element{[]byte(id)}, words...))
	}
	return entries, last, nil
}
