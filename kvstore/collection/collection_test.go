package collection

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// shelf stores one collection between operations, as the store does.
type shelf struct {
	t      *testing.T
	kind   valuetype.Type
	random *rand.Rand
	head   []byte
	pages  map[PageID][]byte
	// reads counts pages, and written has the bytes of the last operation.
	reads, written int
	// budget is that of the next operation, or nil. Operations that share one reuse their nodes.
	budget *Budget
}

// tightMemory makes a collection drop or pack its nodes at nearly every step.
var tightMemory = Limits{Element: MaxElementBytes, Written: math.MaxInt, Read: math.MaxInt64, Cached: 3000}

// alternateMemory lets some steps share a budget with [tightMemory], some one with plenty, and gives others none.
func (s *shelf) alternateMemory(step int) {
	switch step % 12 {
	case 0:
		s.budget = &Budget{Limits: tightMemory}
	case 5:
		s.budget = &Budget{Limits: unlimited}
	case 10:
		s.budget = nil
	}
}

func newShelf(t *testing.T, kind valuetype.Type) *shelf {
	return &shelf{t: t, kind: kind, random: rand.New(rand.NewPCG(1, uint64(kind))), pages: map[PageID][]byte{}}
}

func (s *shelf) Page(id PageID, _ *Hint) ([]byte, error) {
	s.reads++
	return s.pages[id], nil
}

func (s *shelf) openWith(pages Pages) *Collection {
	s.t.Helper()
	if s.head == nil {
		return New(s.kind)
	}
	c, err := Open(s.kind, s.head, pages)
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

// do runs an operation and stores its changes.
func (s *shelf) do(operation func(*Collection)) {
	s.t.Helper()
	c := s.openWith(s)
	if s.budget != nil && s.head != nil {
		c, _ = s.budget.Open(s.kind, s.head, s)
		defer func() { _ = s.budget.End() }() // the failure is checked below
	}
	operation(c)
	if err := c.Err(); err != nil {
		s.t.Fatal(err)
	}
	if !c.Changed() {
		return
	}
	before := Generation(s.head)
	changes := c.Flush(s.random.Uint64)
	s.head = changes.Head
	s.written = len(changes.Head)
	for _, page := range changes.Pages {
		s.written += len(page.Data)
		if page.Data == nil {
			delete(s.pages, page.ID)
		} else {
			s.pages[page.ID] = page.Data
		}
	}
	for _, root := range changes.Subtrees {
		at := func(number uint64) PageID { return PageID{Generation: root.Generation, Number: number} }
		read := func(number uint64) ([]byte, error) { return s.pages[at(number)], nil }
		if err := WalkSubtree(root.Number, read, func(number uint64) error { delete(s.pages, at(number)); return nil }); err != nil {
			s.t.Fatal(err)
		}
	}
	if before != Generation(s.head) && before != changes.Emptied {
		maps.DeleteFunc(s.pages, func(id PageID, _ []byte) bool { return id.Generation == before })
	}
}

// check fails if a stored page belongs to no tree.
func (s *shelf) check() {
	s.t.Helper()
	c := s.openWith(s)
	s.reads = 0
	for i := range c.trees {
		for range c.trees[i].walk(0, math.MaxInt, false) {
			continue
		}
	}
	if c.Err() != nil || s.reads != len(s.pages) {
		s.t.Fatalf("the trees have %d of %d pages: %v", s.reads, len(s.pages), c.Err())
	}
}

// word returns one of some words. A few are long and begin alike, so that they make long separators.
func (s *shelf) word(among int) []byte {
	n := s.random.IntN(among)
	switch {
	case n%97 == 0:
		return fmt.Appendf(nil, "%s%d", strings.Repeat("x", 5000), n)
	case n%3 == 0:
		return fmt.Appendf(nil, "%0300d", n)
	default:
		return fmt.Append(nil, n)
	}
}

// span returns a random range, which is mostly short.
func (s *shelf) span(length int) (from, to int) {
	from = s.random.IntN(length + 1)
	if s.random.IntN(30) == 0 {
		return from, from + s.random.IntN(length-from+1)
	}
	return from, min(length, from+s.random.IntN(4))
}

func TestAListIsLikeASlice(t *testing.T) {
	s := newShelf(t, valuetype.List)
	var model [][]byte
	for step := range 1500 {
		s.alternateMemory(step)
		s.do(func(c *Collection) {
			list := List{c}
			from, to := s.span(len(model))
			switch choice := s.random.IntN(200); {
			case choice < 100:
				position := []int{0, from, len(model)}[choice%3]
				for range s.random.IntN(30) {
					word := s.word(1000)
					list.Insert(position, word)
					model = slices.Insert(model, position, word)
					position += choice % 2
				}
			case choice < 130 && from < len(model):
				model[from] = s.word(1000)
				list.Replace(from, model[from])
			case choice == 199:
				list.Keep(from, to)
				model = model[from:to]
			case choice == 198 && len(model) < 2000:
				c.Detach()
			default:
				list.Remove(from, to)
				model = slices.Delete(model, from, to)
			}

			from, to = s.span(len(model))
			seen := 0
			for position, element := range list.Range(from, to, step%2 == 0) {
				seen++
				if !bytes.Equal(element, model[position]) || !bytes.Equal(list.At(position), element) {
					t.Fatalf("step %d: position %d has %.20q, want %.20q", step, position, element, model[position])
				}
			}
			if seen != to-from || list.Len() != len(model) {
				t.Fatalf("step %d: %d of %d elements, and the length %d of %d", step, seen, to-from, list.Len(), len(model))
			}
		})
		if step%100 == 0 {
			s.check()
		}
	}
	s.do(func(c *Collection) { List{c}.Remove(0, c.Len()) })
	s.check()
}

func TestASortedSetIsLikeASortedSlice(t *testing.T) {
	s := newShelf(t, valuetype.SortedSet)
	scores := []float64{math.Inf(-1), -1.5, math.Copysign(0, -1), 0, math.SmallestNonzeroFloat64, 1, 2, math.Inf(1)}
	compare := func(a, b Scored) int { return cmp.Or(cmp.Compare(a.Score, b.Score), bytes.Compare(a.Member, b.Member)) }
	var model []Scored
	for step := range 600 {
		s.alternateMemory(step)
		s.do(func(c *Collection) {
			z := SortedSet{c}
			for range 10 {
				next := Scored{Member: s.word(4000), Score: scores[s.random.IntN(len(scores))]}
				i := slices.IndexFunc(model, func(e Scored) bool { return bytes.Equal(e.Member, next.Member) })
				if rank, found := z.Rank(next.Member); found != (i >= 0) || found && rank != i {
					t.Fatalf("step %d: the rank is %d, want %d", step, rank, i)
				}
				if i >= 0 {
					model = slices.Delete(model, i, i+1)
				}
				if s.random.IntN(5) == 0 {
					z.Remove(next.Member)
					continue
				}
				z.Put(next.Member, next.Score)
				i, _ = slices.BinarySearchFunc(model, next, compare)
				model = slices.Insert(model, i, next)
			}
			from, to := s.span(len(model))
			if step == 500 {
				from, to = 10, len(model)-10
			}
			if step > 300 || to-from < 5 {
				z.RemoveRanks(from, to)
				model = slices.Delete(model, from, to)
			}

			score := scores[step%len(scores)]
			below, _ := slices.BinarySearchFunc(model, Scored{Score: score}, compare)
			through, _ := slices.BinarySearchFunc(model, Scored{Score: score, Member: []byte{0xff}}, compare)
			if z.CountBelow(score, false) != below || z.CountBelow(score, true) != through {
				t.Fatalf("step %d: the counts for %v are wrong", step, score)
			}
		})
		if step%50 == 0 {
			s.check()
			got := slices.Collect(SortedSet{s.openWith(s)}.Range(0, len(model)+1, false))
			if slices.CompareFunc(got, model, compare) != 0 {
				t.Fatalf("step %d: the %d elements differ from the %d of the model", step, len(got), len(model))
			}
		}
	}
}

func TestAScanReturnsEachLastingFieldOnce(t *testing.T) {
	s := newShelf(t, valuetype.Hash)
	const lasting = 2000
	s.do(func(c *Collection) {
		for i := range lasting {
			Hash{c}.Set(fmt.Append(nil, "lasting", i), fmt.Append(nil, i))
		}
	})
	seen := map[string]int{}
	for cursor, more := uint64(0), true; more; more = cursor != 0 {
		s.do(func(c *Collection) {
			var page []Field
			page, cursor = Hash{c}.Scan(cursor, 25)
			for _, field := range page {
				seen[string(field.Name)]++
				if name, ok := bytes.CutPrefix(field.Name, []byte("lasting")); ok && fmt.Sprint(field.Serial) != string(name) {
					t.Fatalf("%s has the serial %d", field.Name, field.Serial)
				}
			}
			for range 20 {
				Hash{c}.Set(s.word(500), s.word(500))
				Hash{c}.Delete(s.word(500))
			}
		})
	}
	for i := range lasting {
		if n := seen[fmt.Sprint("lasting", i)]; n != 1 {
			t.Fatalf("field %d was returned %d times", i, n)
		}
	}
	s.check()
}

func TestAQueueCostsLittleAtAnyLength(t *testing.T) {
	s := newShelf(t, valuetype.List)
	job := bytes.Repeat([]byte("j"), 100)
	s.do(func(c *Collection) {
		for range 100_000 {
			List{c}.Insert(0, job)
		}
	})
	full := len(s.pages)
	for range 3000 {
		s.reads = 0
		s.do(func(c *Collection) {
			List{c}.Insert(0, job)
			List{c}.Remove(c.Len()-1, c.Len())
		})
		if s.reads > 10 || s.written > 4000 {
			t.Fatalf("a push and a pop read %d pages and write %d bytes", s.reads, s.written)
		}
	}
	if len(s.pages) > full+10 || full > 100_000/4 {
		t.Errorf("the queue had %d pages, and has %d", full, len(s.pages))
	}
	s.reads = 0
	s.do(func(c *Collection) { List{c}.Keep(20_000, 70_000) })
	if s.reads > 20 {
		t.Errorf("a trim reads %d pages", s.reads)
	}
	s.check()
	s.do(func(c *Collection) { List{c}.Keep(5, 8) })
	if len(s.pages) > 0 {
		t.Errorf("%d pages are left for three jobs", len(s.pages))
	}
}

func TestALargeElementIsWrittenOnce(t *testing.T) {
	s := newShelf(t, valuetype.List)
	large := make([]byte, MaxElementBytes, MaxElementBytes+1)
	for i := range 3 {
		s.do(func(c *Collection) { List{c}.Insert(i%2*c.Len(), large) })
		if s.written > MaxElementBytes+1000 || len(s.head) > 1000 {
			t.Fatalf("push %d writes %d bytes, and the head has %d", i, s.written, len(s.head))
		}
	}
	c := s.openWith(s)
	List{c}.Insert(0, append(large, 0))
	if !errors.Is(c.Err(), ErrLargeElement) {
		t.Errorf("a larger element: %v", c.Err())
	}
	c = s.openWith(s)
	c.LimitTo(&Budget{Limits: Limits{Written: 2 * MaxElementBytes}})
	c.Detach()
	if !errors.Is(c.Err(), ErrLargeChange) {
		t.Errorf("a copy: %v", c.Err())
	}
}

func TestLargeMembersThatBeginAlikeKeepTheirOrder(t *testing.T) {
	s := newShelf(t, valuetype.SortedSet)
	const memberBytes = 1_000_000
	member := func(i int) []byte { return append(make([]byte, memberBytes-1), byte(i)) }
	for _, i := range s.random.Perm(10) {
		s.do(func(c *Collection) { SortedSet{c}.Put(member(i), 1) })
		if s.written > 2*memberBytes+5000 {
			t.Fatalf("member %d writes %d bytes", i, s.written)
		}
	}
	for i := range 10 {
		if rank, found := (SortedSet{s.openWith(s)}).Rank(member(i)); !found || rank != i {
			t.Errorf("member %d has the rank %d", i, rank)
		}
	}
}

// remote reads pages as another node does, and counts its round trips.
type remote struct {
	*shelf
	fetched map[uint64][]byte
	trips   int
}

func (r *remote) Page(id PageID, hint *Hint) ([]byte, error) {
	if data, ok := r.fetched[id.Number]; ok {
		return data, nil
	}
	r.trips++
	err := Follow(hint.Append(nil), func(number uint64) []byte {
		r.fetched[number] = r.pages[PageID{Generation: id.Generation, Number: number}]
		return r.fetched[number]
	})
	return r.fetched[id.Number], err
}

func TestHintsSaveRoundTrips(t *testing.T) {
	s := newShelf(t, valuetype.SortedSet)
	s.do(func(c *Collection) {
		for i := range 20_000 {
			SortedSet{c}.Put(fmt.Append(nil, i), float64(i))
		}
	})
	var scattered []Scored
	for i := range 500 {
		scattered = append(scattered, Scored{Member: fmt.Append(nil, 40*i), Score: float64(37 * i)})
	}
	for name, tc := range map[string]struct {
		use   func(SortedSet)
		trips int
	}{
		"score":    {func(z SortedSet) { z.Score([]byte("77")) }, 1},
		"rank":     {func(z SortedSet) { z.At(12_345) }, 1},
		"add":      {func(z SortedSet) { z.Put([]byte("new"), 7) }, 2},
		"add many": {func(z SortedSet) { z.PutAll(scattered) }, 14},
		"trim":     {func(z SortedSet) { z.RemoveRanks(0, 1000) }, 20},
		"forward":  {func(z SortedSet) { _ = slices.Collect(z.Range(0, 20_000, false)) }, 14},
		"backward": {func(z SortedSet) { _ = slices.Collect(z.Range(0, 20_000, true)) }, 14},
	} {
		r := &remote{shelf: s, fetched: map[uint64][]byte{}}
		c := s.openWith(r)
		tc.use(SortedSet{c})
		if c.Err() != nil || r.trips > tc.trips {
			t.Errorf("%s takes %d round trips, want at most %d: %v", name, r.trips, tc.trips, c.Err())
		}
	}
}

func TestAMissingPageIsAnError(t *testing.T) {
	s := newShelf(t, valuetype.Set)
	s.do(func(c *Collection) {
		for i := range 5000 {
			Set{c}.Add(fmt.Append(nil, i))
		}
	})
	for id, data := range maps.Clone(s.pages) {
		delete(s.pages, id)
		c := s.openWith(s)
		_ = slices.Collect(Set{c}.All())
		if !errors.Is(c.Err(), ErrDamaged) || c.Len() != 0 {
			t.Fatalf("without page %d: %v", id.Number, c.Err())
		}
		s.pages[id] = data
	}
}

// samePage answers each read with the same data.
type samePage []byte

func (p samePage) Page(PageID, *Hint) ([]byte, error) { return p, nil }

func FuzzOpen(f *testing.F) {
	f.Add([]byte{1, 1, 1, 1, 1, 1, 0, 1, 1, 1, 1, 0}, []byte{0, 1, 1, 'k', 0})
	f.Fuzz(func(t *testing.T, head, page []byte) {
		_ = Follow(head, func(uint64) []byte { return page[:len(page)/2] })
		c, err := Open(valuetype.SortedSet, head, samePage(page))
		if err != nil {
			return
		}
		z := SortedSet{c}
		z.Put([]byte("member"), 1)
		z.Scan(0, 10)
		z.RemoveRanks(0, min(z.Len(), 2))
		if c.Err() != nil {
			return
		}
		if _, err := Open(valuetype.SortedSet, c.Flush(rand.Uint64).Head, nil); err != nil && c.Len() < maxCount {
			t.Fatal(err)
		}
	})
}
