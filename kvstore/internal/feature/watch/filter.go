package watch

import (
	"errors"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit"
)

// filter is the immutable set of all prefixes that the watches of this node have at one time.
type filter struct {
	*prefixes
	// version rises with each filter of a hub.
	version uint64
	// id and short are what the primaries get. Each prefix begins with one of short.
	id    uint64
	short [][]byte
}

func newFilter(version uint64, list []string) *filter {
	f := &filter{prefixes: newPrefixes(list), version: version, id: rand.Uint64()}
	for limit := maxPrefixBytes; ; limit /= 2 {
		f.short = shorten(f.sorted, limit)
		if len(f.short) <= maxPrefixes {
			return f
		}
	}
}

// shorten cuts sorted prefixes to a length, and drops the duplicates.
func shorten(sorted []string, limit int) [][]byte {
	var short [][]byte
	for _, prefix := range sorted {
		prefix = prefix[:min(len(prefix), limit)]
		duplicate := len(short) > 0 && string(short[len(short)-1]) == prefix
		if !duplicate {
			short = append(short, []byte(prefix))
		}
	}
	return short
}

// source remembers on a primary which prefixes the feed of each node asks for, so that a node sends
// them only once. The zero value is ready to use.
//
// Invariant: it has at most one filter for each node of the map. Forgetting one is safe, because
// the node then gets an error and sends its prefixes again.
type source struct {
	// replacing is held to replace the map. The map itself never changes, so readers need no lock.
	replacing sync.Mutex
	byNode    atomic.Pointer[map[string]knownFilter]
}

// knownFilter is the last filter that a node has sent.
type knownFilter struct {
	*prefixes
	id uint64
}

func (s *source) known() map[string]knownFilter {
	if byNode := s.byNode.Load(); byNode != nil {
		return *byNode
	}
	return nil
}

// longestWatched returns the longest prefix of a key that a node has asked for.
func (s *source) longestWatched(key []byte) (prefix string, ok bool) {
	for _, f := range s.known() {
		i := f.longest(key)
		if i >= 0 && len(f.sorted[i]) >= len(prefix) {
			prefix = f.sorted[i]
			ok = true
		}
	}
	return prefix, ok
}

// prefixesOf returns the prefixes that a question asks for, and remembers those of a feed.
func (s *source) prefixesOf(q changesQuestion, m *clusterkit.Map) (*prefixes, error) {
	if q.Feed == nil {
		return newPrefixes([]string{string(q.Prefix)}), nil
	}
	if f, ok := s.known()[q.Feed.Node]; ok && f.id == q.Feed.ID {
		return f.prefixes, nil
	}
	if len(q.Feed.Prefixes) == 0 && !q.Feed.Empty {
		return nil, errors.New("feed.prefixes: this node does not know them: send them again")
	}
	list := make([]string, len(q.Feed.Prefixes))
	for i, prefix := range q.Feed.Prefixes {
		list[i] = string(prefix)
	}
	set := newPrefixes(list)
	s.remember(q.Feed.Node, knownFilter{prefixes: set, id: q.Feed.ID}, m)
	return set, nil
}

// remember replaces the filter of a node, and forgets the nodes that the map lacks.
func (s *source) remember(node string, f knownFilter, m *clusterkit.Map) {
	s.replacing.Lock()
	defer s.replacing.Unlock()
	byNode := map[string]knownFilter{}
	maps.Copy(byNode, s.known())
	byNode[node] = f
	maps.DeleteFunc(byNode, func(id string, _ knownFilter) bool { return m == nil || m.Node(id) == nil })
	s.byNode.Store(&byNode)
}
