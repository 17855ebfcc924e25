package collection

import "iter"

// Set is a collection of different members. An entry has the member's [nameKey], and no value.
type Set struct{ *Collection }

func memberOf(e entry) []byte { return nameOf(e.key) }

// LeastCost returns a lower bound for what a new member adds to the pages that are written.
func (Set) LeastCost(member []byte) int { return leastCost(hashBytes + len(member)) }

// Has reports whether the set has a member.
func (s Set) Has(member []byte) bool {
	_, _, found := s.trees[0].find(nameKey(member))
	return found
}

// Add adds a member, and reports whether it is new.
func (s Set) Add(member []byte) bool {
	if !s.admit(len(member)) {
		return false
	}
	key := nameKey(member)
	if _, _, found := s.trees[0].find(key); found {
		return false
	}
	return s.trees[0].put(entry{key: key})
}

// Remove removes a member, and reports whether it was there.
func (s Set) Remove(member []byte) bool {
	_, found := s.trees[0].delete(nameKey(member))
	return found
}

// All yields the members, in an order that depends only on them.
func (s Set) All() iter.Seq[[]byte] { return elements(s.trees[0].walk(0, s.Len(), false), memberOf) }

// At returns the member at a position in that order. It must be below Len.
func (s Set) At(position int) []byte { return memberOf(s.trees[0].at(position)) }

// Scan is like [Hash.Scan].
func (s Set) Scan(cursor uint64, count int) (page [][]byte, next uint64) {
	return scan(&s.trees[0], cursor, count, memberOf)
}
