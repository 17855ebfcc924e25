package collection

// This file removes a range of ranks from a sorted set. The tree by score loses whole subtrees, which costs
// little. But the members are scattered over the tree by name. So the removal either deletes each of them
// there, or copies the other members into new trees.

const (
	// manyMembers is the number from which a removal may copy the rest instead.
	manyMembers = 1024
	// A copy may write copyPerRemoved bytes for each removed member, which is about what its deletion would
	// cost. It may always write cheapCopy bytes.
	copyPerRemoved = maxNodeBytes / 2
	cheapCopy      = 2 << 20
)

// RemoveRanks removes a range, which must be within the set. If little remains, it may have any length.
func (z SortedSet) RemoveRanks(from, to int) {
	if rest, isCheaper := z.restIfCheaper(from, to); isCheaper {
		z.rebuild(rest)
		return
	}
	z.removeNames(from, to)
	z.byScore().remove(from, to)
}

// restIfCheaper returns the elements outside a range, if copying them costs less than deleting the others.
func (z SortedSet) restIfCheaper(from, to int) (rest []Scored, isCheaper bool) {
	removed := to - from
	left := z.Len() - removed
	if removed < manyMembers || left >= removed/2 {
		return nil, false
	}
	worthwhile := max(int64(removed)*copyPerRemoved, cheapCopy)
	copied := Meter{Limit: min(worthwhile, int64(z.limits().Written))}
	if int64(left)*int64(z.LeastCost(nil)) > copied.Limit {
		return nil, false
	}
	for _, span := range []Span{{From: 0, To: from}, {From: to, To: z.Len()}} {
		for element := range z.Range(span.From, span.To, false) {
			if !copied.Add(z.LeastCost(element.Member)) {
				return nil, false
			}
			rest = append(rest, element)
		}
	}
	return rest, true
}

// rebuild begins new trees with some elements.
func (z SortedSet) rebuild(all []Scored) {
	z.replaced = true
	z.changed = true
	z.dropped = nil
	z.byScore().root = new(node)
	z.byName().root = new(node)
	z.PutAll(all)
}

// removeNames deletes the members of a range from the tree by name. It takes as many at a time as fit into
// [Limits.Cached].
func (z SortedSet) removeNames(from, to int) {
	limits := z.limits()
	// Each member is probably in another leaf, until the range has about as many as there are leaves.
	leaves := min(to-from, z.Len()/maxEntries)
	if limits.Guesses && leaves > limits.Written/maxNodeBytes {
		z.fail(ErrLargeChange)
	}
	read := Meter{Limit: limits.Read, Expected: to - from, Guesses: limits.Guesses}
	var members [][]byte
	memory := 0
	for element := range z.Range(from, to, false) {
		if !read.Add(2 * len(element.Member)) { // once in each tree
			z.fail(ErrLargeRead)
		}
		members = append(members, element.Member)
		memory += itemMemory + len(element.Member)
		if memory > limits.Cached {
			z.deleteNames(members)
			members = nil
			memory = 0
		}
	}
	z.deleteNames(members)
}

func (z SortedSet) deleteNames(members [][]byte) {
	for i := range z.InNameOrder(len(members), func(i int) []byte { return members[i] }) {
		z.byName().delete(nameKey(members[i]))
	}
}
