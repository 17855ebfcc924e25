package bulk

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// Piece is the head or a page of a collection, as the nodes store it.
type Piece struct {
	api.Piece
	// Type is that of a head.
	Type valuetype.Type `json:"type,omitempty"`
	// Note is set in place of all other fields for data that could not be read: see [Record.Note].
	Note string `json:"note,omitempty"`
}

// NewPiece returns the piece of an item or a change, or nil if that has none.
func NewPiece(piece *api.Piece, typeName string) (*Piece, error) {
	kind, known := valuetype.Parse(typeName)
	switch {
	case typeName != "" && !known:
		return nil, fmt.Errorf("the cluster has a key of the type %s, which this kvctl does not know: use a newer one", Quote(typeName))
	case typeName != "" && piece == nil:
		return nil, errors.New("the cluster's first collections were created during the read: rerun the command")
	case piece == nil:
		return nil, nil
	}
	return &Piece{Piece: *piece, Type: kind}, nil
}

// IsPage reports whether the piece is a page. It may be nil.
func (p *Piece) IsPage() bool { return p != nil && p.Generation != 0 }

// hasPages reports whether the piece is a head whose elements are in pages. It may be nil.
func (p *Piece) hasPages() bool { return p != nil && !p.IsPage() && collection.Generation(p.Data) != 0 }

// Assemble replaces the pieces among the records of one partition by the parts of their collections.
// The pieces may be in any order, so the collections with pages come last, and wait in a [scratch].
// A collection that lacks pages gives a note, and then the elements that are left.
func Assemble(records Records) Records {
	return func(yield func(Record, error) bool) {
		var a assembly
		defer a.pieces.close()
		for r, err := range withSmallCollections(records) {
			if err == nil && r.Piece != nil && r.Note() == "" {
				err = a.keep(r)
			} else if err == nil && !yield(r, nil) {
				return
			}
			if err != nil {
				yield(Record{}, err)
				return
			}
		}
		for i := range a.heads {
			head, err := a.head(i)
			if err != nil {
				yield(Record{}, err)
				return
			}
			if !forward(partsOf(head, pagesOf{&a.pieces, head}), yield) {
				return
			}
		}
	}
}

// withSmallCollections replaces the heads that have no pages by their elements.
func withSmallCollections(records Records) Records {
	return func(yield func(Record, error) bool) {
		for r, err := range records {
			if err != nil || r.Piece == nil || r.Note() != "" || r.Piece.IsPage() || r.Piece.hasPages() {
				if !yield(r, err) {
					return
				}
			} else if !forward(partsOf(r, nil), yield) {
				return
			}
		}
	}
}

// forward yields records, and reports whether the sequence continues after them.
func forward(records Records, yield func(Record, error) bool) bool {
	for r, err := range records {
		if !yield(r, err) || err != nil {
			return false
		}
	}
	return true
}

// partsOf returns the records of the collection that has a head.
func partsOf(head Record, pages collection.Pages) Records {
	explain := func(err error) error {
		if err == nil {
			return nil
		}
		return fmt.Errorf("key %v: %w", head, err)
	}
	return func(yield func(Record, error) bool) {
		c, err := collection.Open(head.Piece.Type, head.Piece.Data, pages)
		if err != nil {
			yield(noteFor(head, "the %s is damaged, and is left out", head.Piece.Type), nil)
			return
		}
		health, err := c.Check()
		if err != nil {
			yield(Record{}, explain(err))
			return
		}
		if lost := c.Len() - health.Readable; lost > 0 {
			note := noteFor(head, "the %s has lost %d of its %d elements", c.Type(), lost, c.Len())
			if !yield(note, nil) || health.Readable == 0 {
				return
			}
		}
		whole := head
		whole.Piece = nil
		whole.Part = &Part{Type: c.Type(), Length: health.Readable, State: c.StateText()}
		inParts(whole, c.ReadableElements(health), func() error { return explain(c.Err()) })(yield)
	}
}

// assembly has the pages of a partition, and the heads that need them.
type assembly struct {
	pieces scratch
	heads  int
}

func (a *assembly) keep(r Record) error {
	if r.Piece.IsPage() {
		return a.pieces.put(pageKey(r, collection.PageID{Generation: r.Piece.Generation, Number: r.Piece.Number}), r.Piece.Data)
	}
	line, err := json.Marshal(r.JSON())
	if err != nil {
		return err
	}
	a.heads++
	return a.pieces.put(headKey(a.heads-1), line)
}

func (a *assembly) head(i int) (Record, error) {
	line, err := a.pieces.get(headKey(i))
	if err != nil {
		return Record{}, err
	}
	var j JSON
	err = json.Unmarshal(line, &j)
	return j.Record(), err
}

func headKey(i int) string { return string(binary.BigEndian.AppendUint64([]byte("head"), uint64(i))) }

// pageKey has the number as a varint, because the nodes send the pages of a key in that order.
func pageKey(r Record, id collection.PageID) string {
	digest := r.digest()
	key := binary.BigEndian.AppendUint64(digest[:], id.Generation)
	return string(binary.AppendUvarint(key, id.Number))
}

// pagesOf implements [collection.Pages].
type pagesOf struct {
	pieces *scratch
	head   Record
}

func (p pagesOf) Page(id collection.PageID, _ *collection.Hint) ([]byte, error) {
	return p.pieces.get(pageKey(p.head, id))
}
