package bulk

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// stepBytes limits the elements of one step, by [elementSize].
const stepBytes = 256 << 10

// stager writes a collection in several steps. The key keeps its old state until the last one, so
// an interrupted write leaves nothing that a client can see. See [kvwire.LoadStep].
type stager struct {
	*writer
	// existed is set if the key had a value at the first part. wanted is set if the elements are sent.
	// Otherwise they are only compared.
	existed, wanted bool
	// abandoned is set after a failure. The remaining parts of the collection are then skipped.
	abandoned bool
	// generation is 0 until the first step is done.
	generation uint64
	// stepElements is the most elements of a step. It falls if they change too many pages.
	stepElements int
	digest       collection.Digest
}

// stageLarge writes the collections that are too large for a batch, and returns the other records.
func (w *writer) stageLarge(ctx context.Context, records Records) Records {
	return func(yield func(Record, error) bool) {
		s := stager{writer: w}
		for r, err := range records {
			if err == nil && r.Part != nil && (!r.Part.IsWhole() || r.size() > batchBytes) {
				if err = s.add(ctx, r); err == nil {
					continue
				}
			}
			if !yield(r, err) || err != nil {
				return
			}
		}
	}
}

// add takes the next part of a collection, or the first one of the next.
func (s *stager) add(ctx context.Context, r Record) (err error) {
	if r.Part.Offset == 0 {
		err = s.begin(ctx, r)
	}
	if s.abandoned {
		return nil
	}
	if err == nil {
		err = s.take(ctx, r)
	}
	if err == nil && r.Part.IsLast() {
		err = s.end(ctx, r)
	}
	if err != nil {
		s.abandoned = true
		return s.failed.add(r, err)
	}
	return nil
}

func (s *stager) begin(ctx context.Context, r Record) error {
	*s = stager{writer: s.writer, stepElements: partElements, digest: collection.Digest{Type: r.Part.Type}}
	head, err := s.client.Database(r.Database).Do(ctx, api.Command{Op: api.OpHead, Key: []byte(r.Key)})
	s.existed = head.Found
	expired := !r.Expires.IsZero() && !r.Expires.After(s.Now())
	s.wanted = !s.DryRun && !expired && (!s.existed || s.Overwrite)
	return err
}

// take adds the elements of a part to the digest, and sends them if they are wanted.
func (s *stager) take(ctx context.Context, r Record) error {
	if r.Part.Offset != s.digest.Length {
		return fmt.Errorf("the elements from offset %d on are missing", s.digest.Length)
	}
	for _, e := range r.Part.Elements {
		if err := s.digest.Add(e); err != nil {
			return err
		}
	}
	for rest := r.Part.Elements; s.wanted && len(rest) > 0; {
		count := s.fitting(rest)
		err := s.step(ctx, r, rest[:count])
		switch {
		case err == nil:
			rest = rest[count:]
		case errors.Is(err, api.ErrTooLarge) && count > 1:
			s.stepElements = count * 2 / 3
		default:
			return err
		}
	}
	return nil
}

// fitting returns how many of the elements the next step takes.
func (s *stager) fitting(elements []collection.Element) int {
	size := 0
	for i, e := range elements {
		size += elementSize(e)
		if i == s.stepElements || i > 0 && size > stepBytes {
			return i
		}
	}
	return len(elements)
}

func (s *stager) step(ctx context.Context, r Record, elements []collection.Element) error {
	part := api.LoadPart{Key: []byte(r.Key), Type: r.Part.Type.String(), Elements: elements, Step: kvwire.LoadMore, Generation: s.generation}
	if s.generation == 0 {
		part.Step = kvwire.LoadBegin
		part.Generation = rand.Uint64() | 1
	}
	err := s.client.Database(r.Database).Load(ctx, part)
	if err == nil {
		s.generation = part.Generation
	}
	return err
}

// end makes the collection visible, or discards it if the key stays as it is. r is its last record.
func (s *stager) end(ctx context.Context, r Record) (err error) {
	if err := s.digest.End(r.Part.State); err != nil {
		return err
	}
	outcome := Created
	for attempt := range maxConflicts {
		if attempt > 0 || s.existed {
			if outcome, err = s.compare(ctx, r); err != nil {
				return err
			}
		}
		err = s.finish(ctx, r, &outcome)
		if err == nil {
			s.count([]Record{r}, []Outcome{outcome})
		}
		if !errors.Is(err, api.ErrConditionFailed) {
			return err
		}
	}
	return errContended
}

func (s *stager) compare(ctx context.Context, r Record) (Outcome, error) {
	answers, err := s.client.Database(r.Database).Digests(ctx, queryFor(r, s.digest.Length))
	if err != nil {
		return Kept, err
	}
	return s.decideCollection(ctx, r, s.digest, answers[0])
}

// finish sends the last step for an outcome, which it may change to [Expired] or [Kept].
func (s *stager) finish(ctx context.Context, r Record, outcome *Outcome) error {
	part, writes := finalPart(r, outcome, s.Now())
	part.Generation = s.generation
	switch {
	case s.DryRun, !writes && s.generation == 0:
		return nil
	case !writes:
		part = api.LoadPart{Key: part.Key, Type: part.Type, Step: kvwire.LoadDiscard, Generation: s.generation}
	case s.generation == 0:
		// The key existed at the first part, so nothing was sent. The write takes effect at that moment:
		// it has kept the key, and a client has deleted the key afterwards.
		*outcome = Kept
		return nil
	default:
		part.Step = kvwire.LoadEnd
	}
	return s.client.Database(r.Database).Load(ctx, part)
}
