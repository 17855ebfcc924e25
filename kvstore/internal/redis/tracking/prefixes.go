package tracking

import (
	"fmt"
	"iter"
	"slices"
	"strings"
)

// maxPrefixes limits the prefixes of a client, and maxPrefixBytes their total size.
const (
	maxPrefixes    = 256
	maxPrefixBytes = 16 << 10
)

// prefixes finds the clients in broadcast mode that want a key. The zero value is empty.
type prefixes struct {
	clients map[string]map[*Client]struct{}
	// lengths counts the prefixes of each length.
	lengths map[int]int
}

func (p *prefixes) empty() bool { return len(p.clients) == 0 }

func (p *prefixes) add(prefix string, c *Client) {
	if p.empty() {
		p.clients = map[string]map[*Client]struct{}{}
		p.lengths = map[int]int{}
	}
	if p.clients[prefix] == nil {
		p.clients[prefix] = map[*Client]struct{}{}
		p.lengths[len(prefix)]++
	}
	p.clients[prefix][c] = struct{}{}
}

func (p *prefixes) remove(prefix string, c *Client) {
	delete(p.clients[prefix], c)
	if len(p.clients[prefix]) > 0 {
		return
	}
	delete(p.clients, prefix)
	p.lengths[len(prefix)]--
	if p.lengths[len(prefix)] == 0 {
		delete(p.lengths, len(prefix))
	}
}

// clientsOf returns the clients that have a prefix of the key.
func (p *prefixes) clientsOf(key []byte) iter.Seq[*Client] {
	return func(yield func(*Client) bool) {
		for n := range p.lengths {
			if n > len(key) {
				continue
			}
			for c := range p.clients[string(key[:n])] {
				if !yield(c) {
					return
				}
			}
		}
	}
}

// withPrefixes returns the sorted prefixes of a client after it has added some. Without any, it
// adds the empty prefix, which all keys have.
func withPrefixes(existing, added []string) ([]string, error) {
	all := slices.Concat(existing, added)
	size := 0
	for _, prefix := range all {
		size += len(prefix)
	}
	if len(all) > maxPrefixes || size > maxPrefixBytes {
		return nil, refuse("PREFIX: a client may have %d prefixes with %d bytes in total: use fewer or shorter ones",
			maxPrefixes, maxPrefixBytes)
	}
	for i, prefix := range added {
		overlaps := func(other string) bool {
			return strings.HasPrefix(prefix, other) || strings.HasPrefix(other, prefix)
		}
		if k := slices.IndexFunc(existing, overlaps); k >= 0 {
			return nil, errOverlap(prefix, fmt.Sprintf("an existing prefix '%s'", existing[k]))
		}
		if k := slices.IndexFunc(added[i+1:], overlaps); k >= 0 {
			return nil, errOverlap(prefix, fmt.Sprintf("another provided prefix '%s'", added[i+1+k]))
		}
	}
	if len(added) == 0 {
		all = append(all, "")
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

func errOverlap(prefix, other string) error {
	return refuse("Prefix '%s' overlaps with %s. Prefixes for a single client must not overlap.", prefix, other)
}

func hasPrefix(key []byte, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool {
		return len(key) >= len(p) && string(key[:len(p)]) == p
	})
}
