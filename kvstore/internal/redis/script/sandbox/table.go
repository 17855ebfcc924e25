package sandbox

import (
	"math"
	"math/bits"
	"slices"
)

// Table is a table of Lua. It divides its keys between a list and entries by the rule of Lua 5.1,
// because the length of a table with gaps depends on that.
type Table struct {
	// list has the values of the keys 1 to len(list), of which some may be nil.
	list []Value
	// entries have all other keys, in the order of their insertion. A deleted one stays with the value
	// nil until a new key needs its room, so that next can go on from it.
	entries []entry
	// positions has the index of each entry. It is nil if there is room for at most fewEntries.
	positions map[Value]int32
	metatable *Table
	// frozen is set if programs cannot change the table.
	frozen bool
}

type entry struct{ key, value Value }

const (
	// fewEntries is the number up to which a linear search is faster than a map.
	fewEntries = 8
	// scannedPerStep is the number of values that a step looks at or moves.
	scannedPerStep = 16
)

// Table returns a new table, with room for a list of this length and for other keys.
func (m *Machine) Table(length, others int) *Table {
	t := &Table{}
	m.chargeTable(t, tableBytes)
	m.resize(t, length, others)
	return t
}

// index returns a key that can be in a list, or 0 for other keys.
func index(key Value) int {
	if n, ok := key.(Number); ok && n >= 1 && n <= math.MaxInt32 && n == Number(int(n)) {
		return int(n)
	}
	return 0
}

// slot returns the place of a key's value, or nil if the table has none.
func (t *Table) slot(key Value) *Value {
	if i := index(key); i > 0 && i <= len(t.list) {
		return &t.list[i-1]
	}
	if i := t.position(key); i >= 0 {
		return &t.entries[i].value
	}
	return nil
}

// position returns the index of a key's entry, or -1.
func (t *Table) position(key Value) int {
	if t.positions == nil {
		return slices.IndexFunc(t.entries, func(e entry) bool { return e.key == key })
	}
	if i, ok := t.positions[key]; ok {
		return int(i)
	}
	return -1
}

// Get returns t[key] without metamethods.
func (t *Table) Get(key Value) Value {
	if slot := t.slot(key); slot != nil {
		return *slot
	}
	return nil
}

// Item returns t[i] without metamethods.
func (t *Table) Item(i int) Value {
	if i > 0 && i <= len(t.list) {
		return t.list[i-1]
	}
	return t.Get(Number(i))
}

// length returns an n for which t[n+1] is nil, and t[n] is not unless n is 0.
func (t *Table) length() int {
	present := 0
	absent := len(t.list)
	if absent == 0 || t.list[absent-1] != nil {
		present, absent = absent, absent+1
		for absent < 1<<53 && t.Item(absent) != nil {
			present = absent
			absent *= 2
		}
	}
	for absent-present > 1 {
		middle := (present + absent) / 2
		if t.Item(middle) == nil {
			absent = middle
		} else {
			present = middle
		}
	}
	return present
}

// Set sets t[key] without metamethods, also in a table that programs cannot change.
func (m *Machine) Set(t *Table, key, value Value) {
	if slot := t.slot(key); slot != nil {
		m.fill(t, slot, value)
		return
	}
	m.checkKey(key)
	if value == nil {
		return
	}
	if len(t.entries) == cap(t.entries) {
		m.makeRoom(t, key)
	}
	m.chargeTable(t, 2*boxBytes)
	t.place(key, value)
}

// SetItem is [Machine.Set] for t[i].
func (m *Machine) SetItem(t *Table, i int, value Value) {
	if i > 0 && i <= len(t.list) {
		m.fill(t, &t.list[i-1], value)
	} else {
		m.Set(t, Number(i), value)
	}
}

func (m *Machine) fill(t *Table, slot *Value, value Value) {
	if *slot == nil && value != nil {
		m.chargeTable(t, boxBytes)
	}
	*slot = value
}

func (m *Machine) checkKey(key Value) {
	if key == nil {
		m.fail("table index is nil")
	}
	if n, ok := key.(Number); ok && math.IsNaN(float64(n)) {
		m.fail("table index is NaN")
	}
}

// place adds a new key, for which the table has room.
func (t *Table) place(key, value Value) {
	if i := index(key); i > 0 && i <= len(t.list) {
		t.list[i-1] = value
		return
	}
	if t.positions != nil {
		t.positions[key] = int32(len(t.entries))
	}
	t.entries = append(t.entries, entry{key, value})
}

// makeRoom makes room for a new key. It drops the deleted entries. If there are none, the list gets
// the greatest power of two as its length of which it uses more than half.
func (m *Machine) makeRoom(t *Table, key Value) {
	// counts[b] is the number of keys above 2^(b-1), up to 2^b.
	var counts [32]int
	keys := 0
	count := func(i int) {
		keys++
		if i > 0 {
			counts[bits.Len(uint(i-1))]++
		}
	}
	for _, e := range t.entries {
		if e.value != nil {
			count(index(e.key))
		}
	}
	if keys < len(t.entries) { // with half of the room free, this is not needed again soon
		m.resize(t, len(t.list), max(cap(t.entries), 2*keys))
		return
	}
	count(index(key))
	m.Step(len(t.list) / scannedPerStep)
	for i, v := range t.list {
		if v != nil {
			count(i + 1)
		}
	}
	var length, listed, sum int
	for b, n := range counts {
		sum += n
		if n > 0 && sum > (1<<b)/2 {
			length = 1 << b
			listed = sum
		}
	}
	m.resize(t, length, keys-listed)
}

// resize gives the list a length, and makes room for at least this many entries.
func (m *Machine) resize(t *Table, length, room int) {
	if room > 0 {
		room = 1 << bits.Len(uint(room-1))
	}
	m.chargeTable(t, max(0, length-len(t.list))*slotBytes+max(0, room-cap(t.entries))*entryBytes)
	m.Step(len(t.entries))
	old := *t
	if length != len(old.list) {
		t.list = make([]Value, length)
		copy(t.list, old.list)
	}
	t.entries = make([]entry, 0, room)
	t.positions = nil
	if room > fewEntries {
		t.positions = make(map[Value]int32, room)
	}
	for i := length; i < len(old.list); i++ {
		if old.list[i] != nil {
			t.place(Number(i+1), old.list[i])
		}
	}
	for _, e := range old.entries {
		if e.value != nil {
			t.place(e.key, e.value)
		}
	}
}

// next returns the field after a key, or the first one after nil. Its key is nil at the end.
func (m *Machine) next(t *Table, key Value) entry {
	// passed counts the slots of the list, and then the entries.
	passed := index(key)
	if key != nil && (passed == 0 || passed > len(t.list)) {
		position := t.position(key)
		if position < 0 {
			m.fail("invalid key to 'next'")
		}
		passed = len(t.list) + position + 1
	}
	for i := passed; i < len(t.list)+len(t.entries); i++ {
		if i%scannedPerStep == 0 {
			m.Step(1)
		}
		if i < len(t.list) {
			if t.list[i] != nil {
				return entry{Number(i + 1), t.list[i]}
			}
		} else if e := t.entries[i-len(t.list)]; e.value != nil {
			return e
		}
	}
	return entry{}
}

// Each calls visit for the fields of a table, in the order of pairs.
func (m *Machine) Each(t *Table, visit func(key, value Value)) {
	for e := m.next(t, nil); e.key != nil; e = m.next(t, e.key) {
		m.Step(1)
		visit(e.key, e.value)
	}
}

// Shape returns the number of fields, and the highest key if all are positive integers, or else -1.
func (m *Machine) Shape(t *Table) (fields, highest int) {
	m.Each(t, func(key, _ Value) {
		fields++
		if index(key) == 0 || highest < 0 {
			highest = -1
		} else {
			highest = max(highest, index(key))
		}
	})
	return fields, highest
}
