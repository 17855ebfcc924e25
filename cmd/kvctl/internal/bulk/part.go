package bulk

import (
	"iter"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// A collection may be larger than memory, so it travels as several records. Each has the key, the
// expiry and a [Part].

// A part ends after this many elements or bytes.
const (
	partElements = 1000
	partBytes    = 64 << 10
)

// Unknown is an offset or a length that the source of an import does not give.
const Unknown = -1

// Part has some elements of a collection.
//
// Invariant: the parts of a collection follow each other in order, and no number is [Unknown]. Only
// the records that are added to a [Spool] need not keep that.
type Part struct {
	Type     valuetype.Type
	Elements []collection.Element
	// Offset is the number of elements in earlier parts, and Length that in all parts.
	Offset, Length int
	// State is [collection.Collection.StateText], in the last part.
	State string
}

// IsLast reports whether the part completes its collection.
func (p *Part) IsLast() bool { return p.Offset+len(p.Elements) == p.Length }

// IsWhole reports whether the part is the only one.
func (p *Part) IsWhole() bool { return p.Offset == 0 && p.IsLast() }

func (p *Part) size() (size int) {
	for _, e := range p.Elements {
		size += elementSize(e)
	}
	return size
}

// elementSize estimates the room that an element takes in memory or in a request.
func elementSize(e collection.Element) int {
	const wordOverhead = 16
	return collection.ElementBytes(e) + wordOverhead*len(e)
}

// inParts returns the records of a collection. The part of whole has all but the elements. A failure
// of their source is reported by failure, and ends the records before the last part.
func inParts(whole Record, elements iter.Seq[collection.Element], failure func() error) Records {
	return func(yield func(Record, error) bool) {
		r := whole
		r.Part = &Part{Type: whole.Part.Type, Length: whole.Part.Length}
		size := 0
		for e := range elements {
			count := len(r.Part.Elements)
			if count == partElements || count > 0 && size+elementSize(e) > partBytes {
				if !yield(r, nil) {
					return
				}
				r.Part = &Part{Type: r.Part.Type, Offset: r.Part.Offset + count, Length: r.Part.Length}
				size = 0
			}
			r.Part.Elements = append(r.Part.Elements, e)
			size += elementSize(e)
		}
		if err := failure(); err != nil {
			yield(Record{}, err)
			return
		}
		r.Part.State = whole.Part.State
		yield(r, nil)
	}
}
