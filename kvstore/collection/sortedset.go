package collection

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"
	"math"
	"slices"
)

// SortedSet is a collection of members in the order of their scores, and then of their bytes. A rank
// is a position in that order. It counts from 0, and a range includes its beginning and not its end.
//
// The keys of its first tree are a score and a member. The second has the member's [nameKey], and its score.
type SortedSet struct{ *Collection }

// Scored is an element of a sorted set. Its score is never NaN.
type Scored struct {
	Member []byte
	Score  float64
}

// Compare returns -1, 0 or 1, by the order of a sorted set.
func (s Scored) Compare(other Scored) int {
	switch {
	case s.Score < other.Score:
		return -1
	case s.Score > other.Score:
		return 1
	default:
		return bytes.Compare(s.Member, other.Member)
	}
}

const (
	scoreBytes = 8
	signBit    = 1 << 63
)

func (z SortedSet) byScore() *tree { return &z.trees[0] }

func (z SortedSet) byName() *tree { return &z.trees[1] }

// scoreKey returns a key whose bytes are in the order of the elements. Both zeros have the same one.
func scoreKey(score float64, member []byte) []byte {
	ordered := math.Float64bits(score) | signBit
	if score < 0 {
		ordered = ^math.Float64bits(score)
	}
	key := make([]byte, 0, scoreBytes+len(member))
	key = binary.BigEndian.AppendUint64(key, ordered)
	return append(key, member...)
}

// scoreEntry returns the entry of the first tree. Its value marks a negative zero.
func scoreEntry(score float64, member []byte) entry {
	e := entry{key: scoreKey(score, member)}
	if score == 0 && math.Signbit(score) {
		e.value = []byte{1}
	}
	return e
}

// fromScoreEntry is the inverse of scoreEntry.
func fromScoreEntry(e entry) Scored {
	if len(e.key) < scoreBytes {
		return Scored{}
	}
	ordered := binary.BigEndian.Uint64(e.key)
	bits := ordered &^ signBit
	if ordered&signBit == 0 {
		bits = ^ordered
	}
	if len(e.value) > 0 {
		bits |= signBit
	}
	return Scored{Member: e.key[scoreBytes:], Score: math.Float64frombits(bits)}
}

func fromNameEntry(e entry) Scored { return Scored{Member: nameOf(e.key), Score: decodeScore(e.value)} }

func decodeScore(value []byte) float64 {
	if len(value) < scoreBytes {
		return 0
	}
	return math.Float64frombits(binary.BigEndian.Uint64(value))
}

// Score returns the score of a member.
func (z SortedSet) Score(member []byte) (score float64, found bool) {
	_, value, found := z.byName().find(nameKey(member))
	return decodeScore(value), found
}

// LeastCost is like [Set.LeastCost].
func (SortedSet) LeastCost(member []byte) int {
	return leastCost(scoreBytes+len(member)) + leastCost(hashBytes+len(member)+scoreBytes)
}

// Put gives a member a score, and reports whether the member is new.
func (z SortedSet) Put(member []byte, score float64) (added bool) {
	if !z.admit(len(member)) {
		return false
	}
	key := nameKey(member)
	_, value, found := z.byName().find(key)
	old := decodeScore(value)
	if found && old == score {
		return false
	}
	added = z.byName().put(entry{key: key, value: binary.BigEndian.AppendUint64(nil, math.Float64bits(score))})
	if found {
		z.changeScores(scoreChange{Scored: Scored{Member: member, Score: old}, removes: true})
	}
	z.changeScores(scoreChange{Scored: Scored{Member: member, Score: score}})
	return added
}

// PutAll is like [SortedSet.Put] for many elements.
func (z SortedSet) PutAll(all []Scored) {
	for i := range z.InNameOrder(len(all), func(i int) []byte { return all[i].Member }) {
		z.Put(all[i].Member, all[i].Score)
	}
}

// Remove removes a member, and reports whether it was there.
func (z SortedSet) Remove(member []byte) bool {
	value, found := z.byName().delete(nameKey(member))
	if found {
		z.changeScores(scoreChange{Scored: Scored{Member: member, Score: decodeScore(value)}, removes: true})
	}
	return found
}

// scoreChange adds an element to the tree by score, or removes one. The two trees have different orders. So
// while [Collection.InNameOrder] goes through the tree by name, these changes wait to be sorted.
type scoreChange struct {
	Scored
	// turn keeps the changes of one element in their order.
	turn    int32
	removes bool
}

func (z SortedSet) changeScores(change scoreChange) {
	switch {
	case z.defersScores:
		change.turn = int32(len(z.scoreChanges))
		if len(z.scoreChanges) == cap(z.scoreChanges) {
			z.scoreChanges = slices.Grow(z.scoreChanges, len(z.scoreChanges)) // append would copy a million five times
		}
		z.scoreChanges = append(z.scoreChanges, change)
	case change.removes:
		z.byScore().delete(scoreKey(change.Score, change.Member))
	default:
		z.byScore().put(scoreEntry(change.Score, change.Member))
	}
}

// applyScoreChanges makes the changes that have waited. Other types have none.
func (z SortedSet) applyScoreChanges() {
	changes := z.scoreChanges
	z.scoreChanges = nil
	if z.err != nil {
		return
	}
	slices.SortFunc(changes, func(a, b scoreChange) int {
		if order := a.Compare(b.Scored); order != 0 {
			return order
		}
		return cmp.Compare(a.turn, b.turn)
	})
	path := func(k int) path {
		member := changes[k].Member
		return path{key: scoreKey(changes[k].Score, member[:min(len(member), maxLowBytes)])}
	}
	z.byScore().visitBatches(len(changes), path, func(k int) bool {
		z.changeScores(changes[k])
		return true
	})
}

// Rank returns the rank of a member.
func (z SortedSet) Rank(member []byte) (rank int, found bool) {
	score, found := z.Score(member)
	if !found {
		return 0, false
	}
	rank, _, found = z.byScore().find(scoreKey(score, member))
	return rank, found
}

// CountBelow returns the number of members with a lower score, or also with the same one.
func (z SortedSet) CountBelow(score float64, orEqual bool) int {
	if orEqual && math.IsInf(score, 1) {
		return z.Len()
	}
	if orEqual {
		score = math.Nextafter(score, math.Inf(1))
	}
	rank, _, _ := z.byScore().find(scoreKey(score, nil))
	return rank
}

// CountBefore returns the number of members that sort before one, or are equal to it too. All members
// must have the same score.
func (z SortedSet) CountBefore(member []byte, orEqual bool) int {
	if z.Len() == 0 {
		return 0
	}
	rank, _, found := z.byScore().find(scoreKey(z.At(0).Score, member))
	if found && orEqual {
		return rank + 1
	}
	return rank
}

// At returns the element with a rank below Len.
func (z SortedSet) At(rank int) Scored { return fromScoreEntry(z.byScore().at(rank)) }

// Range yields the elements of a range. The caller must not change the set meanwhile.
func (z SortedSet) Range(from, to int, reverse bool) iter.Seq[Scored] {
	return elements(z.byScore().walk(from, to, reverse), fromScoreEntry)
}

// All yields the elements in the order of [Set.All], in which lookups in other sets are fastest.
func (z SortedSet) All() iter.Seq[Scored] {
	return elements(z.byName().walk(0, z.Len(), false), fromNameEntry)
}

// Scan is like [Hash.Scan].
func (z SortedSet) Scan(cursor uint64, count int) (page []Scored, next uint64) {
	return scan(z.byName(), cursor, count, fromNameEntry)
}
