package watch

import (
	"errors"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

// Source answers the requests for changes on a primary. The zero value is ready to use.
type Source struct {
	mu sync.Mutex
	// filters has the last filter of each node. The map is replaced and never changed.
	filters atomic.Pointer[map[string]knownFilter]
}

type knownFilter struct {
	id uint64
	*prefixes
}

func (s *Source) known() map[string]knownFilter {
	if filters := s.filters.Load(); filters != nil {
		return *filters
	}
	return nil
}

// Watched returns the longest prefix of a key that a node has asked for.
func (s *Source) Watched(key []byte) (prefix string, ok bool) {
	for _, f := range s.known() {
		if i := f.longest(key); i >= 0 && len(f.sorted[i]) >= len(prefix) {
			prefix, ok = f.sorted[i], true
		}
	}
	return prefix, ok
}

// prefixesOf returns the prefixes that a request asks for, and remembers those of a feed.
func (s *Source) prefixesOf(req changesRequest, m *clusterkit.Map) (*prefixes, error) {
	if req.Feed == nil {
		return newPrefixes([]string{string(req.Prefix)}), nil
	}
	if f, ok := s.known()[req.Feed.Node]; ok && f.id == req.Feed.ID {
		return f.prefixes, nil
	}
	if len(req.Feed.Prefixes) == 0 && !req.Feed.Empty {
		return nil, errors.New("feed.prefixes: this node does not know them: send them again")
	}
	list := make([]string, len(req.Feed.Prefixes))
	for i, prefix := range req.Feed.Prefixes {
		list[i] = string(prefix)
	}
	set := newPrefixes(list)
	s.mu.Lock()
	defer s.mu.Unlock()
	filters := map[string]knownFilter{}
	maps.Copy(filters, s.known())
	filters[req.Feed.Node] = knownFilter{req.Feed.ID, set}
	maps.DeleteFunc(filters, func(id string, _ knownFilter) bool { return m == nil || m.Node(id) == nil })
	s.filters.Store(&filters)
	return set, nil
}

// filter is the immutable set of all prefixes at one time.
type filter struct {
	*prefixes
	version uint64
	// id and short are what the primaries get.
	id    uint64
	short [][]byte
}

func newFilter(version uint64, list []string) *filter {
	f := &filter{prefixes: newPrefixes(list), version: version, id: rand.Uint64()}
	for limit := maxPrefixBytes; f.short == nil || len(f.short) > maxPrefixes; limit /= 2 {
		f.short = [][]byte{}
		for _, prefix := range f.sorted {
			if prefix = prefix[:min(len(prefix), limit)]; len(f.short) == 0 || string(f.short[len(f.short)-1]) != prefix {
				f.short = append(f.short, []byte(prefix))
			}
		}
	}
	return f
}
