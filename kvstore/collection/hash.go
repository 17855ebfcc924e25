package collection

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math/bits"
)

// Hash is a collection of fields with values. An entry has the field's [nameKey], and its serial and value.
type Hash struct{ *Collection }

// Field is an element of a hash.
type Field struct {
	Name, Value []byte
	// Serial rises in the order in which the fields were added.
	Serial uint64
}

func fieldOf(e entry) Field {
	serial, size := binary.Uvarint(e.value)
	return Field{Name: nameOf(e.key), Value: e.value[max(size, 0):], Serial: serial}
}

// SortFields gives fields the order in which they were added.
func SortFields(fields []Field) {
	var allSerials uint64
	for i := range fields {
		allSerials |= fields[i].Serial
	}
	unusedBits := bits.LeadingZeros64(allSerials)
	order := sortIndexes(len(fields), func(i int) uint64 { return fields[i].Serial << unusedBits })

	// Follow each cycle of the permutation, so that a field moves only once.
	for start := range fields {
		first := fields[start]
		at := start
		for order[at] != start {
			from := order[at]
			fields[at] = fields[from]
			order[at] = at
			at = from
		}
		fields[at] = first
		order[at] = at
	}
}

// Get returns the value of a field.
func (h Hash) Get(name []byte) (value []byte, found bool) {
	_, stored, found := h.trees[0].find(nameKey(name))
	return fieldOf(entry{value: stored}).Value, found
}

// Set gives a field a value, and reports whether the field is new.
func (h Hash) Set(name, value []byte) (added bool) { return h.set(name, value, h.counters[0]) }

// SetAll is like [Hash.Set] for names and values in turn. It returns the number of new fields.
func (h Hash) SetAll(pairs [][]byte) (added int) {
	firstSerial := h.counters[0]
	for i := range h.InNameOrder(len(pairs)/2, func(i int) []byte { return pairs[2*i] }) {
		if h.set(pairs[2*i], pairs[2*i+1], firstSerial+uint64(i)) {
			added++
		}
	}
	return added
}

// set gives a field a value, and also the serial if the field is new.
func (h Hash) set(name, value []byte, serial uint64) (added bool) {
	if !h.admit(len(name) + len(value)) {
		return false
	}
	key := nameKey(name)
	_, stored, found := h.trees[0].find(key)
	old := fieldOf(entry{value: stored})
	if found && bytes.Equal(old.Value, value) {
		h.changed = true // Redis counts it as a write
		return false
	}
	if found {
		serial = old.Serial
	}
	h.counters[0] = max(h.counters[0], serial+1)
	data := make([]byte, 0, binary.MaxVarintLen32+len(value))
	data = binary.AppendUvarint(data, serial)
	data = append(data, value...)
	return h.trees[0].put(entry{key: key, value: data})
}

// Delete removes a field, and reports whether it was there.
func (h Hash) Delete(name []byte) bool {
	_, found := h.trees[0].delete(nameKey(name))
	return found
}

// All yields the fields, in an order that depends only on their names.
func (h Hash) All() iter.Seq[Field] { return elements(h.trees[0].walk(0, h.Len(), false), fieldOf) }

// At returns the field at a position in that order. It must be below Len.
func (h Hash) At(position int) Field { return fieldOf(h.trees[0].at(position)) }

// Scan returns about count fields from a cursor on, and the next cursor. The first and the last are 0.
// A scan returns each field exactly once that exists all the time.
func (h Hash) Scan(cursor uint64, count int) (page []Field, next uint64) {
	return scan(&h.trees[0], cursor, count, fieldOf)
}
