package collection

import (
	"cmp"
	"encoding/binary"
	"iter"
)

// Stream is a log of records with rising IDs. An entry has the ID, and the fields and values. Positions
// count from 0, and a range includes its beginning and not its end. Unlike other collections, a stream
// exists without elements.
type Stream struct{ *Collection }

// StreamID names a record.
type StreamID struct{ Millis, Seq uint64 }

// Compare returns -1, 0 or 1.
func (id StreamID) Compare(other StreamID) int {
	return cmp.Or(cmp.Compare(id.Millis, other.Millis), cmp.Compare(id.Seq, other.Seq))
}

const idBytes = 16

func (id StreamID) key() []byte {
	key := make([]byte, 0, idBytes)
	key = binary.BigEndian.AppendUint64(key, id.Millis)
	return binary.BigEndian.AppendUint64(key, id.Seq)
}

// Record is an element of a stream.
type Record struct {
	ID StreamID
	// Fields has names and values in turn.
	Fields [][]byte
}

func recordOf(e entry) (r Record) {
	if len(e.key) != idBytes {
		return r
	}
	r.ID = StreamID{Millis: binary.BigEndian.Uint64(e.key), Seq: binary.BigEndian.Uint64(e.key[8:])}
	words := 0
	for d := newDecoder(e.value); len(d.Rest) > 0; d.Bytes() {
		words++
	}
	r.Fields = make([][]byte, 0, words)
	for d := newDecoder(e.value); len(d.Rest) > 0; {
		r.Fields = append(r.Fields, d.Bytes())
	}
	return r
}

// StreamState is what a stream remembers beyond its records.
type StreamState struct {
	// LastID is the highest ID that it has had, and MaxDeletedID the highest that was deleted by name.
	LastID, MaxDeletedID StreamID
	// Added counts all records that it has had.
	Added uint64
}

// The counters of a stream.
const (
	lastMillis = iota
	lastSeq
	deletedMillis
	deletedSeq
	addedRecords
	streamCounters
)

// State returns the state of the stream.
func (s Stream) State() StreamState {
	return StreamState{
		LastID:       StreamID{Millis: s.counters[lastMillis], Seq: s.counters[lastSeq]},
		MaxDeletedID: StreamID{Millis: s.counters[deletedMillis], Seq: s.counters[deletedSeq]},
		Added:        s.counters[addedRecords],
	}
}

// SetState replaces the state.
func (s Stream) SetState(state StreamState) {
	s.changed = true
	s.counters[lastMillis] = state.LastID.Millis
	s.counters[lastSeq] = state.LastID.Seq
	s.counters[deletedMillis] = state.MaxDeletedID.Millis
	s.counters[deletedSeq] = state.MaxDeletedID.Seq
	s.counters[addedRecords] = state.Added
}

// freeLengthBytes is how much the lengths of a record's fields may take before they count towards its size.
// Without that bound, a million fields would make a page much larger than the largest element.
const freeLengthBytes = 512 << 10

// recordBytes returns the size of a record for [Limits.Element], and the length of its encoding.
func recordBytes(fields [][]byte) (size, encoded int) {
	for _, field := range fields {
		size += len(field)
		encoded += encodedLen(field)
	}
	return max(size, encoded-freeLengthBytes), encoded
}

// Append adds a record, whose ID must be above the last one.
func (s Stream) Append(r Record) {
	size, encoded := recordBytes(r.Fields)
	if !s.admit(size) {
		return
	}
	value := make([]byte, 0, encoded)
	for _, field := range r.Fields {
		value = appendBytes(value, field)
	}
	s.trees[0].put(entry{key: r.ID.key(), value: value})
	state := s.State()
	state.LastID = r.ID
	state.Added++
	s.SetState(state)
}

// Delete removes a record, and reports whether it was there.
func (s Stream) Delete(id StreamID) bool {
	_, found := s.trees[0].delete(id.key())
	if state := s.State(); found && id.Compare(state.MaxDeletedID) > 0 {
		state.MaxDeletedID = id
		s.SetState(state)
	}
	return found
}

// Trim removes the first records.
func (s Stream) Trim(count int) { s.trees[0].remove(0, count) }

// CountBelow returns the number of records with a lower ID, or also with the same one.
func (s Stream) CountBelow(id StreamID, orEqual bool) int {
	position, _, found := s.trees[0].find(id.key())
	if found && orEqual {
		return position + 1
	}
	return position
}

// Range yields the records of a range. The caller must not change the stream meanwhile.
func (s Stream) Range(from, to int, reverse bool) iter.Seq[Record] {
	return elements(s.trees[0].walk(from, to, reverse), recordOf)
}
