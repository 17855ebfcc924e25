package feature_test

import (
	"cmp"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
)

type waiter struct {
	ticket int
	woken  bool
}

func (w *waiter) Compare(other *waiter) int { return cmp.Compare(w.ticket, other.ticket) }

func TestAWaitQueueIsItsWaitersStablySortedByTicket(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var queues feature.WaitQueues[string, *waiter]
		var model []*waiter
		pick := func(t *rapid.T) *waiter {
			if len(model) == 0 {
				t.Skip("there is no waiter")
			}
			return rapid.SampledFrom(model).Draw(t, "waiter")
		}
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				w := &waiter{ticket: rapid.IntRange(0, 3).Draw(t, "ticket")}
				queues.Add("job", w)
				model = append(model, w)
				slices.SortStableFunc(model, (*waiter).Compare)
			},
			"remove": func(t *rapid.T) {
				w := pick(t)
				queues.Remove("job", w)
				model = slices.DeleteFunc(model, func(other *waiter) bool { return other == w })
			},
			"wake": func(t *rapid.T) {
				w := pick(t)
				isFirst := w == model[0]
				if got := queues.Wake("job", w); got != isFirst {
					t.Fatalf("Wake returned %v, want %v", got, isFirst)
				}
				w.woken = w.woken || isFirst
			},
			"end wakeup": func(t *rapid.T) {
				w := pick(t)
				queues.EndWakeup("job", w)
				w.woken = false
			},
			"": func(t *rapid.T) { checkQueue(t, &queues, model) },
		})
	})
}

func checkQueue(t *rapid.T, queues *feature.WaitQueues[string, *waiter], model []*waiter) {
	if got := queues.Of("job"); !slices.Equal(got, model) || queues.IsEmpty() != (len(model) == 0) {
		t.Fatalf("the queue is %v, want %v", got, model)
	}
	got := queues.Woken("job")
	slices.SortFunc(got, func(a, b *waiter) int { return slices.Index(model, a) - slices.Index(model, b) })
	want := slices.DeleteFunc(slices.Clone(model), func(w *waiter) bool { return !w.woken })
	if !slices.Equal(got, want) || queues.HasWakeup() != (len(want) > 0) {
		t.Fatalf("the woken waiters are %v, want %v", got, want)
	}
}
