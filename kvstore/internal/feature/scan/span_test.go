package scan

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// words returns all strings of up to n bytes from the edges of the alphabet.
func words(n int) [][]byte {
	all := [][]byte{{}}
	for i := 0; len(all[i]) < n; i++ {
		for _, b := range []byte{0, 1, 0xfe, 0xff} {
			all = append(all, append(bytes.Clone(all[i]), b))
		}
	}
	return all
}

// Rights are checked against the prefix of a request. So no key of its range may lack that prefix.
func TestSpanHasTheKeysOfItsRequest(t *testing.T) {
	keys := words(3)
	for _, prefix := range words(2) {
		for _, start := range words(2) {
			for _, end := range words(2) {
				query := Query{Prefix: prefix, Start: start, End: end, Sorted: true, Partition: -1}
				s, err := query.span()
				if swapped := len(end) > 0 && bytes.Compare(start, end) > 0; swapped != (err != nil) {
					t.Fatalf("%+v: %v", query, err)
				} else if swapped {
					continue
				}
				common, _ := query.KeyPrefix()
				if !bytes.HasPrefix(common, prefix) {
					t.Fatalf("%+v needs the right to %q", query, common)
				}
				for _, key := range keys {
					want := bytes.HasPrefix(key, prefix) && bytes.Compare(key, start) >= 0 && (len(end) == 0 || bytes.Compare(key, end) < 0)
					got := bytes.Compare(key, s.lo) >= 0 && (len(s.hi) == 0 || bytes.Compare(key, s.hi) < 0)
					if got != want || got && !bytes.HasPrefix(key, common) {
						t.Fatalf("%+v has the span %+v and the prefix %q; key %q", query, s, common, key)
					}
				}
			}
		}
	}
}

func TestSortedCursor(t *testing.T) {
	longest := bytes.Repeat([]byte{1}, api.MaxKeyBytes)
	text := span{lo: []byte("a1"), hi: []byte("a5"), partition: -1}.encode()
	unsorted := (&cursor{prefix: []byte("a"), from: []byte("a")}).encode()
	for name, tc := range map[string]struct {
		query Query
		ok    bool
	}{
		"alone":             {Query{Cursor: text}, true},
		"with its query":    {Query{Cursor: text, Prefix: []byte("a"), End: []byte("a5")}, true},
		"the longest":       {Query{Cursor: span{lo: longest, hi: longest}.after(longest).encode()}, true},
		"another prefix":    {Query{Cursor: text, Prefix: []byte("b")}, false},
		"a lower end":       {Query{Cursor: text, End: []byte("a4")}, false},
		"another direction": {Query{Cursor: text, Reverse: true}, false},
		"truncated":         {Query{Cursor: text[:len(text)-4]}, false},
		"not sorted":        {Query{Cursor: unsorted, Sorted: true}, false},
		"too long":          {Query{Cursor: text + strings.Repeat("A", 2*maxSpan)}, false},
	} {
		tc.query.Partition = -1
		if _, err := tc.query.span(); !tc.query.IsSorted() || tc.ok != (err == nil) || !tc.ok && !errors.Is(err, api.ErrBadRequest) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if IsSorted(unsorted) {
		t.Error("an old cursor counts as sorted")
	}
}

// Nodes may end their runs anywhere, and the time for a page may be over at once. The pages still
// have each key once, and no more than they may hold.
func TestPagesOfShortRuns(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		s, late := span{reverse: seed%2 == 0, partition: -1}, seed%3 == 0
		var held [3][]api.ScanItem // those without a value are deleted
		var want, got []string
		for i := range 60 {
			if s.reverse {
				i = 59 - i
			}
			item, node := api.ScanItem{Key: fmt.Appendf(nil, "%02d", i)}, rng.IntN(len(held))
			if rng.IntN(2) == 0 {
				item.Value, want = make([]byte, rng.IntN(60)), append(want, string(item.Key))
			}
			held[node] = append(held[node], item)
		}
		read := func(p *server, s span, r room) error {
			p.run, p.asked = run{}, r.items
			steps := 1 + rng.IntN(5)
			for _, item := range held[p.partitions[0]] {
				if bytes.Compare(item.Key, s.lo) < 0 || len(s.hi) > 0 && bytes.Compare(item.Key, s.hi) >= 0 {
					continue
				}
				if steps--; steps < 0 || item.Value != nil && !r.take(len(item.Key)+len(item.Value)) {
					p.Next = item.Key
					break
				} else if item.Value != nil {
					p.Items = append(p.Items, item)
				}
			}
			return nil
		}
		for {
			q := runQuery{span: s, room: room{1 + rng.IntN(8), 50, true}}
			var nodes []*server
			for i := range held {
				nodes = append(nodes, &server{partitions: []int{i}})
				_ = read(nodes[i], s, q.room.share(1, len(held)))
			}
			page, _ := mergeRuns(q, nodes, func() bool { return late }, read)
			size := 0
			for _, item := range page.Items {
				got, size = append(got, string(item.Key)), size+len(item.Key)+len(item.Value)
			}
			if len(page.Items) > q.room.items || len(page.Items) > 1 && size > q.room.bytes || page.Cursor == s.encode() || !late && page.Cursor != "" && size == 0 {
				t.Fatalf("seed %d: %d items, %d bytes, and the cursor %q after %q", seed, len(page.Items), size, page.Cursor, s.encode())
			}
			if page.Cursor == "" {
				break
			}
			s, _ = decodeSpan(page.Cursor)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d: %q, want %q", seed, got, want)
		}
	}
}
