package collection

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestABatchIsLikeItsStepsOneAfterTheOther(t *testing.T) {
	s := newShelf(t, valuetype.SortedSet)
	model := map[string]float64{}
	for step := range 24 {
		s.alternateMemory(step)
		batch := make([]Scored, s.random.IntN(1200))
		for i := range batch {
			// A negative score stands for a removal. Many members come several times.
			batch[i] = Scored{Member: s.word(1500), Score: float64(s.random.IntN(6) - step%4)}
			model[string(batch[i].Member)] = batch[i].Score
		}
		maps.DeleteFunc(model, func(_ string, score float64) bool { return score < 0 })
		s.do(func(c *Collection) {
			for i := range c.InNameOrder(len(batch), func(i int) []byte { return batch[i].Member }) {
				if batch[i].Score < 0 {
					SortedSet{c}.Remove(batch[i].Member)
				} else {
					SortedSet{c}.Put(batch[i].Member, batch[i].Score)
				}
			}
		})

		s.check()
		z := SortedSet{s.openWith(s)}
		byScore := slices.Collect(z.Range(0, z.Len(), false))
		byName := slices.SortedFunc(z.All(), Scored.Compare)
		isWrong := func(e Scored) bool { score, found := model[string(e.Member)]; return !found || score != e.Score }
		if len(byScore) != len(model) || slices.ContainsFunc(byScore, isWrong) || slices.CompareFunc(byScore, byName, Scored.Compare) != 0 {
			t.Fatalf("step %d: the trees have %d and %d elements, which differ from the %d of the model", step, len(byScore), len(byName), len(model))
		}
	}
}

// decodedItems returns the number of entries and children in the nodes that are in memory.
func decodedItems(n *node) int {
	items := n.items()
	for _, child := range n.children {
		if child.node != nil {
			items += decodedItems(child.node)
		}
	}
	return items
}

func TestLookupsKeepLittleInMemoryAndEndWhenTheChangesAreTooLarge(t *testing.T) {
	s := newShelf(t, valuetype.Set)
	const members = 20_000
	s.do(func(c *Collection) {
		for i := range members {
			Set{c}.Add(fmt.Append(nil, i))
		}
	})
	budget := Budget{Limits: Limits{Element: 100, Written: 100_000, Cached: 50_000}}
	set := Set{s.openWith(s)}
	set.LimitTo(&budget)
	for i := range members / 10 {
		if found, items := set.Has(fmt.Append(nil, i)), decodedItems(set.trees[0].root); !found || items*itemMemory > 2*budget.Cached {
			t.Fatalf("lookup %d: found is %t, and %d items are in memory", i, found, items)
		}
	}
	added := 0
	for added < members && set.Add(fmt.Append(nil, "new", added)) {
		added++
	}
	if err := budget.End(); !errors.Is(err, ErrLargeChange) || added < 200 || added > 500 {
		t.Errorf("after %d additions, the error is %v", added, err)
	}
}

func TestNoPageIsMuchLargerThanTheLargestElement(t *testing.T) {
	need.FullSpeed(t)
	fields := slices.Repeat([][]byte{make([]byte, 16)}, 1<<20)
	stream := Stream{New(valuetype.Stream)}
	stream.Append(Record{ID: StreamID{Seq: 1}, Fields: fields})
	if !errors.Is(stream.Err(), ErrLargeElement) {
		t.Errorf("a record whose lengths take another MiB: %v", stream.Err())
	}

	huge := make([]byte, MaxElementBytes)
	for kind, add := range map[valuetype.Type]func(c *Collection, i int){
		valuetype.Hash:      func(c *Collection, i int) { Hash{c}.Set(huge[:i], huge[i:]) },
		valuetype.SortedSet: func(c *Collection, i int) { SortedSet{c}.Put(huge[i:], 0) },
		valuetype.Stream: func(c *Collection, i int) {
			Stream{c}.Append(Record{ID: StreamID{Seq: uint64(i)}, Fields: [][]byte{huge[:i], huge[i:]}})
		},
	} {
		s := newShelf(t, kind)
		s.do(func(c *Collection) {
			add(c, 1)
			add(c, 2)
		})
		for _, page := range s.pages {
			if len(page) > MaxElementBytes+100 || len(s.head) > 1000 {
				t.Errorf("a %s has a page of %d bytes, and a head of %d", kind, len(page), len(s.head))
			}
		}
	}
}
