package collection

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// This file reads and adds elements of any type in one form, for backups and imports.

// Element has the words of an element. Scores and IDs are text.
//
//	hash:       field, value
//	list, set:  value
//	sorted set: member, score
//	stream:     ID, field, value, field, value ...
type Element = [][]byte

// parsed is a valid element. words lack its score or ID.
type parsed struct {
	words [][]byte
	score float64
	id    StreamID
}

// CheckElement returns an error unless a collection of this type can have the element.
func CheckElement(kind valuetype.Type, e Element) error {
	_, err := parseElement(kind, e)
	return err
}

func parseElement(kind valuetype.Type, e Element) (p parsed, err error) {
	switch {
	case kind == valuetype.Hash && len(e) == 2, kind == valuetype.List && len(e) == 1, kind == valuetype.Set && len(e) == 1:
		p.words = e
	case kind == valuetype.SortedSet && len(e) == 2:
		p.words = e[:1]
		p.score, err = strconv.ParseFloat(string(e[1]), 64)
		if err != nil || math.IsNaN(p.score) {
			return p, fmt.Errorf("the score is %.40q: use a number like -1234.5, or inf", e[1])
		}
	case kind == valuetype.Stream && len(e) >= 3 && len(e)%2 == 1:
		p.words = e[1:]
		p.id, err = ParseStreamID(string(e[0]))
		if err != nil {
			return p, err
		}
	case kind == valuetype.Stream:
		return p, errors.New("an entry of a stream needs an ID, and one or more pairs of a field and its value")
	default:
		return p, fmt.Errorf("an element of a %s cannot have %d parts", kind, len(e))
	}
	if size, _ := recordBytes(p.words); size > MaxElementBytes {
		return p, fmt.Errorf("an element has more than %d bytes", MaxElementBytes)
	}
	return p, nil
}

// ElementBytes returns the size of the words of an element.
func ElementBytes(e Element) (size int) {
	for _, word := range e {
		size += len(word)
	}
	return size
}

// ParseStreamID parses a complete ID, like 1700000000000-0.
func ParseStreamID(text string) (StreamID, error) {
	first, second, _ := strings.Cut(text, "-")
	millis, errMillis := strconv.ParseUint(first, 10, 64)
	seq, errSeq := strconv.ParseUint(second, 10, 64)
	if errMillis != nil || errSeq != nil {
		return StreamID{}, fmt.Errorf("the ID is %.50q: use two whole numbers, like 1700000000000-0", text)
	}
	return StreamID{Millis: millis, Seq: seq}, nil
}

// Text is the inverse of [ParseStreamID].
func (id StreamID) Text() string { return string(id.Append(nil)) }

// Append appends the text of the ID.
func (id StreamID) Append(dst []byte) []byte {
	dst = strconv.AppendUint(dst, id.Millis, 10)
	dst = append(dst, '-')
	return strconv.AppendUint(dst, id.Seq, 10)
}

const stateFormat = "last_id=%s max_deleted_id=%s entries_added=%d"

// Text returns the state in one line.
func (s StreamState) Text() string {
	return fmt.Sprintf(stateFormat, s.LastID.Text(), s.MaxDeletedID.Text(), s.Added)
}

// parseState is the inverse of [StreamState.Text], for a stream with records up to an ID. Without a
// text, the stream has never lost a record.
func parseState(text string, top StreamID, length int) (StreamState, error) {
	state := StreamState{LastID: top, Added: uint64(length)}
	if text == "" {
		return state, nil
	}
	var last, deleted string
	_, err := fmt.Sscanf(text, stateFormat, &last, &deleted, &state.Added)
	var errLast, errDeleted error
	state.LastID, errLast = ParseStreamID(last)
	state.MaxDeletedID, errDeleted = ParseStreamID(deleted)
	switch {
	case cmp.Or(err, errLast, errDeleted) != nil:
		return state, fmt.Errorf("the state is %.150q: write it like %q, or leave it out", text, StreamState{}.Text())
	case state.LastID.Compare(top) < 0 || state.Added < uint64(length):
		return state, fmt.Errorf("the state %q is behind the entries of the stream: correct it, or leave it out", state.Text())
	}
	return state, nil
}

func checkRises(last, next StreamID) error {
	if next.Compare(last) <= 0 {
		return fmt.Errorf("the ID %s is not above %s: put the entries in the order of their IDs", next.Text(), last.Text())
	}
	return nil
}

// scoreText returns the shortest text of a score, without an exponent where people expect none.
func scoreText(score float64) []byte {
	switch size := math.Abs(score); {
	case math.IsInf(score, 1):
		return []byte("inf")
	case math.IsInf(score, -1):
		return []byte("-inf")
	case size != 0 && size < 1e-6, size >= 1e21:
		return strconv.AppendFloat(nil, score, 'e', -1, 64)
	default:
		return strconv.AppendFloat(nil, score, 'f', -1, 64)
	}
}

// AddElement adds an element, at the end of a list or a stream.
func (c *Collection) AddElement(e Element) error {
	p, err := parseElement(c.kind, e)
	if err != nil {
		return err
	}
	switch c.kind {
	case valuetype.Hash:
		Hash{c}.Set(e[0], e[1])
	case valuetype.List:
		List{c}.Insert(c.Len(), e[0])
	case valuetype.Set:
		Set{c}.Add(e[0])
	case valuetype.SortedSet:
		SortedSet{c}.Put(e[0], p.score)
	default:
		if err := checkRises(Stream{c}.State().LastID, p.id); err != nil {
			return err
		}
		Stream{c}.Append(Record{ID: p.id, Fields: p.words})
	}
	return nil
}

// StateText returns the state of a stream, or "" for another type.
func (c *Collection) StateText() string {
	if c.kind != valuetype.Stream {
		return ""
	}
	return Stream{c}.State().Text()
}

// SetStateText is the inverse of [Collection.StateText]. It follows the last [Collection.AddElement].
func (c *Collection) SetStateText(text string) error {
	if c.kind != valuetype.Stream {
		return nil
	}
	state, err := parseState(text, Stream{c}.State().LastID, c.Len())
	if err == nil {
		Stream{c}.SetState(state)
	}
	return err
}

func (c *Collection) elementOf(e entry) Element {
	switch c.kind {
	case valuetype.Hash:
		field := fieldOf(e)
		return Element{field.Name, field.Value}
	case valuetype.List:
		return Element{e.value}
	case valuetype.Set:
		return Element{memberOf(e)}
	case valuetype.SortedSet:
		scored := fromScoreEntry(e)
		return Element{scored.Member, scoreText(scored.Score)}
	default:
		record := recordOf(e)
		return append(Element{[]byte(record.ID.Text())}, record.Fields...)
	}
}

// ElementsFrom yields the elements from a position on. It keeps no pages in memory.
func (c *Collection) ElementsFrom(position int) iter.Seq[Element] {
	return elements(c.trees[0].walk(position, c.Len(), false), c.elementOf)
}

// maxOrderedFields is the size up to which Redis keeps the order of the fields of a hash.
const maxOrderedFields = 512

// Elements yields all elements, in the order in which a copy must add them.
func (c *Collection) Elements() iter.Seq[Element] {
	if c.kind != valuetype.Hash || c.Len() > maxOrderedFields {
		return c.ElementsFrom(0)
	}
	return func(yield func(Element) bool) {
		var positions []int
		var serials []uint64
		for field := range (Hash{c}).All() {
			positions = append(positions, len(serials))
			serials = append(serials, field.Serial)
		}
		slices.SortFunc(positions, func(a, b int) int { return cmp.Compare(serials[a], serials[b]) })
		for _, position := range positions {
			for _, e := range c.trees[0].walk(position, position+1, false) {
				if !yield(c.elementOf(e)) {
					return
				}
			}
		}
	}
}

// Digest checks the elements of a collection one after the other, and sums their hashes. Equal
// collections have equal digests, in whichever order they list their fields or members. The sums of
// the parts of a collection add up.
type Digest struct {
	Type valuetype.Type
	// Length is the position of the next element.
	Length int
	Sum    uint64
	lastID StreamID
}

// Add adds the next element. It returns an error if the collection cannot have it there.
func (d *Digest) Add(e Element) error {
	p, err := parseElement(d.Type, e)
	if err == nil && d.Type == valuetype.Stream {
		err = checkRises(d.lastID, p.id)
	}
	if err != nil {
		return err
	}
	data := binary.BigEndian.AppendUint64(p.id.key(), math.Float64bits(p.score))
	if d.Type == valuetype.List {
		data = binary.AppendUvarint(data, uint64(d.Length))
	}
	for _, word := range p.words {
		data = appendBytes(data, word)
	}
	d.Sum += xxhash.Sum64(data)
	d.Length++
	d.lastID = p.id
	return nil
}

// End follows the last element, and adds the [Collection.StateText].
func (d *Digest) End(stateText string) error {
	if d.Type != valuetype.Stream {
		return nil
	}
	state, err := parseState(stateText, d.lastID, d.Length)
	d.Sum += xxhash.Sum64String(state.Text())
	return err
}
