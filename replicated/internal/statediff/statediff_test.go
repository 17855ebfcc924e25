package statediff

import (
	"bytes"
	"container/list"
	"io"
	"log/slog"
	"math"
	"math/big"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

type box[T any] struct{ item T }

type link struct {
	next *link
	n    int
}

func ring(size, last int) *link {
	end := &link{n: last}
	first := end
	for range size {
		first = &link{next: first}
	}
	end.next = first
	return first
}

type surroundings struct {
	mu    sync.Mutex
	log   *slog.Logger
	out   any
	hook  func()
	wake  chan int
	cache map[string]int `replicated:"-"`
}

type holders struct {
	items   sync.Map
	count   atomic.Int64
	current atomic.Pointer[link]
	queue   list.List
}

func holding(item, count, current, queued int) *holders {
	h := &holders{}
	h.items.Store("key", item)
	h.count.Store(int64(count))
	h.current.Store(&link{n: current})
	h.queue.PushBack(queued)
	return h
}

func TestFind(t *testing.T) {
	type stamp time.Time
	type cycle map[int]any
	now := time.Now()
	same := now.Round(0).In(time.FixedZone("east", 3600))
	busy := &surroundings{log: slog.New(slog.NewTextHandler(io.Discard, nil)), out: slog.Default(), hook: func() {}, wake: make(chan int), cache: map[string]int{"a": 1}}
	busy.mu.Lock()
	read := bytes.NewBufferString("ab")
	read.Next(1)
	cycles := []cycle{{}, {}}
	cycles[0][0], cycles[1][0] = cycles[0], cycles[1]
	for name, tt := range map[string]struct {
		a, b any
		want string
	}{
		"nil and empty slice":  {a: box[[]int]{}, b: box[[]int]{[]int{}}},
		"nil and empty map":    {a: box[map[int]int]{}, b: box[map[int]int]{map[int]int{}}},
		"not a number":         {a: math.NaN(), b: math.NaN()},
		"same instant":         {a: box[time.Time]{now}, b: box[time.Time]{same}},
		"type based on a time": {a: stamp(now), b: stamp(same)},
		"times as keys":        {a: map[time.Time]int{now: 1}, b: map[time.Time]int{same: 1}},
		"pointers as keys":     {a: map[*link]int{{n: 1}: 1}, b: map[*link]int{{n: 1}: 1}},
		"surroundings":         {a: busy, b: &surroundings{}},
		"long cycle":           {a: ring(10_000, 1), b: ring(10_000, 1)},
		"cycle of maps":        {a: cycles[0], b: cycles[1]},
		"buffer":               {a: read, b: bytes.NewBufferString("b")},
		"holders":              {a: holding(1, 1, 1, 1), b: holding(1, 1, 1, 1)},

		"field within a map":  {map[int]link{1: {n: 1}}, map[int]link{1: {}}, "link.n"},
		"end of a cycle":      {ring(3, 1), ring(3, 2), "link.n"},
		"other key":           {cycle{1: 1}, cycle{2: 1}, "cycle"},
		"other time as key":   {map[time.Time]int{now: 1}, map[time.Time]int{now.Add(1): 1}, "map"},
		"other type":          {cycle{1: 1}, cycle{1: 1.0}, "cycle"},
		"pointer to zero":     {box[*int]{new(0)}, box[*int]{}, "box[*int].item"},
		"bytes":               {[]byte("a"), []byte("b"), "slice"},
		"big number":          {big.NewInt(1), big.NewInt(2), "Int"},
		"item of a sync.Map":  {holding(1, 1, 1, 1), holding(2, 1, 1, 1), "holders.items"},
		"atomic number":       {holding(1, 1, 1, 1), holding(1, 2, 1, 1), "holders.count"},
		"atomic pointer":      {holding(1, 1, 1, 1), holding(1, 1, 2, 1), "link.n"},
		"element of the list": {holding(1, 1, 1, 1), holding(1, 1, 1, 2), "holders.queue"},
	} {
		if got := Find(tt.a, tt.b); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
