package bulk

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// gathered says where a bucket has the parts of one collection. They may be in any order, because a
// spreadsheet may have sorted its rows.
type gathered struct {
	// whole has the key, the type, and the last expiry, length and state that a part has named.
	whole Record
	runs  []run
	// hasBeginning is set if a part has the offset 0.
	hasBeginning bool
	// withdrawn is set if the only part is a [Withdrawal].
	withdrawn bool
}

// run is some parts that follow each other, both in their collection and in the bucket.
type run struct {
	// from and to are positions in the bucket.
	from, to int64
	// offset may be [Unknown].
	offset, elements int
}

func newGathered(first Record) *gathered {
	part := &Part{Type: first.Part.Type, Length: Unknown}
	whole := Record{Database: first.Database, Key: first.Key, Line: first.Line, NeedsOneExpiry: first.NeedsOneExpiry, Part: part}
	return &gathered{whole: whole, withdrawn: first.IsWithdrawal()}
}

// takes reports whether a later record of the key belongs to this collection. Otherwise it replaces it.
func (g *gathered) takes(r Record) bool {
	return r.Part != nil && r.Part.Type == g.whole.Part.Type && (r.Part.Offset != 0 || !g.hasBeginning)
}

func (g *gathered) add(s spooled) {
	if len(g.runs) > 0 && (!s.Expires.Equal(g.whole.Expires) || s.TTL != g.whole.TTL) {
		g.whole.MixedExpiries = true
	}
	if !s.Expires.IsZero() || s.TTL != 0 {
		g.whole.Expires = s.Expires
		g.whole.TTL = s.TTL
	}
	if s.Part.Length != Unknown {
		g.whole.Part.Length = s.Part.Length
	}
	g.whole.Part.State = cmp.Or(s.Part.State, g.whole.Part.State)
	g.hasBeginning = g.hasBeginning || s.Part.Offset == 0

	next := run{from: s.from, to: s.to, offset: s.Part.Offset, elements: len(s.Part.Elements)}
	if last := len(g.runs) - 1; last >= 0 && g.runs[last].precedes(next) {
		g.runs[last].to = next.to
		g.runs[last].elements += next.elements
	} else {
		g.runs = append(g.runs, next)
	}
}

func (r run) precedes(next run) bool {
	if r.offset == Unknown {
		return r.to == next.from && next.offset == Unknown
	}
	return r.to == next.from && next.offset == r.offset+r.elements
}

const renumberAdvice = "the file may be truncated; if you have changed its rows, remove offset and length from them. An index is an offset: count from 0 in each list, or remove it"

// order sorts the runs by their offsets, with those that have none at the end. It returns the number
// of all elements, or an error if the offsets and the length show that some are missing.
func (g *gathered) order() (total int, err error) {
	slices.SortStableFunc(g.runs, func(a, b run) int { return cmp.Compare(uint(a.offset), uint(b.offset)) })
	numbered := 0
	for _, r := range g.runs {
		total += r.elements
		switch r.offset {
		case Unknown:
		case numbered:
			numbered += r.elements
		default:
			return 0, fmt.Errorf("the next offset should be %d, and is %d: %s", numbered, r.offset, renumberAdvice)
		}
	}
	if length := g.whole.Part.Length; length != Unknown && length != numbered && length != total {
		return 0, fmt.Errorf("it has %d elements, and its length is %d: %s", total, length, renumberAdvice)
	}
	return total, nil
}

// Withdrawal returns a record that makes a [Spool] forget the earlier records of a key.
func Withdrawal(r Record) Record {
	return Record{Database: r.Database, Key: r.Key, Part: &Part{Type: valuetype.List}} // no list is empty
}

// IsWithdrawal reports whether the record is from [Withdrawal].
func (r Record) IsWithdrawal() bool {
	return r.Part != nil && r.Part.Type == valuetype.List && len(r.Part.Elements) == 0
}

// records returns the parts of the collection in order, or an error if they do not make one.
func (g *gathered) records(b *bucket) Records {
	total, failure := g.order()
	if g.whole.MixedExpiries && g.whole.NeedsOneExpiry {
		failure = errors.New("its rows have different expiration times, but only whole keys can expire: give all its rows the same expiry, or none")
	}
	g.whole.Part.Length = total
	digest := collection.Digest{Type: g.whole.Part.Type}
	elements := func(yield func(collection.Element) bool) {
		for _, r := range g.runs {
			for s, err := range b.between(r.from, r.to) {
				if failure = cmp.Or(failure, err); failure != nil {
					return
				}
				for _, e := range s.Part.Elements {
					if failure = digest.Add(e); failure != nil || !yield(e) {
						return
					}
				}
			}
		}
	}
	return inParts(g.whole, elements, func() error {
		if err := cmp.Or(failure, digest.End(g.whole.Part.State)); err != nil {
			return fmt.Errorf("key %v: %w", g.whole, err)
		}
		return nil
	})
}
