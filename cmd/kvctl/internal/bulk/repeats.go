package bulk

import (
	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// maxRememberedNames bounds the memory of [Repeats].
const maxRememberedNames = 1 << 19

// Repeats finds a hash that gives one field two values, or a sorted set that gives one member two
// scores. It may miss them in a collection of more than maxRememberedNames. The zero value is ready.
type Repeats struct {
	// values has the hash of a value by the hash of its field or member, for the current collection.
	values map[uint64]uint64
	found  bool
}

// FindsFirst takes the next record, and reports whether it has the first such repetition of its collection.
func (s *Repeats) FindsFirst(r Record) bool {
	if r.Part == nil || r.Part.Type != valuetype.Hash && r.Part.Type != valuetype.SortedSet {
		return false
	}
	if r.BeginsKey() {
		s.found = false
	}
	if s.found {
		return false
	}
	if r.BeginsKey() || len(s.values) > maxRememberedNames {
		s.values = map[uint64]uint64{}
	}
	for _, e := range r.Part.Elements {
		name, value := xxhash.Sum64(e[0]), xxhash.Sum64(e[1])
		if earlier, seen := s.values[name]; seen && earlier != value {
			s.found = true
			break
		}
		s.values[name] = value
	}
	return s.found
}
