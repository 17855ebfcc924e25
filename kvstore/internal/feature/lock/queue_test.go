package lock

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// world is one lock with its queue. It records the turns and counts the reads of the lock.
type world struct {
	*queues
	t       *testing.T
	waiting sync.WaitGroup

	state   sync.Mutex
	expires time.Time
	turns   []Ticket
	reads   int
}

// inWorld runs a test with a lock that is held for a minute.
func inWorld(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{queues: newQueues(1000), t: t, expires: time.Now().Add(time.Minute)}
		t.Cleanup(w.waiting.Wait)
		test(t, w)
	})
}

// arrive adds a waiter in epoch 2. Its ticket may be zero.
func (w *world) arrive(ticket Ticket, wait time.Duration) Ticket {
	p, err := w.join("job", waiter{Ticket: ticket}, 2)
	if err != nil {
		w.t.Fatal(err)
	}
	w.waiting.Go(func() {
		if turn, _ := w.await(w.t.Context(), "job", p, wait, w.busy); turn {
			w.state.Lock()
			defer w.state.Unlock()
			w.turns = append(w.turns, p.ticket)
		}
	})
	synctest.Wait()
	return p.ticket
}

func (w *world) busy() (time.Duration, error) {
	w.state.Lock()
	defer w.state.Unlock()
	w.reads++
	return max(0, time.Until(w.expires)), nil
}

// set commits a write of the lock. 0 releases it.
func (w *world) set(ttl time.Duration) {
	w.state.Lock()
	w.expires = time.Now().Add(ttl)
	w.state.Unlock()
	w.written("job", ttl == 0)
	synctest.Wait()
}

func (w *world) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func (w *world) expect(turns ...Ticket) (reads int) {
	w.t.Helper()
	synctest.Wait()
	w.state.Lock()
	defer w.state.Unlock()
	if !slices.Equal(w.turns, turns) {
		w.t.Fatalf("the turns are %v, want %v", w.turns, turns)
	}
	return w.reads
}

func TestEachReleaseWakesOnlyTheNextOfAThousandWaiters(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var tickets []Ticket
		for range 1000 {
			tickets = append(tickets, w.arrive(Ticket{}, time.Hour))
		}
		if _, err := w.join("other", waiter{}, 2); !errors.Is(err, api.ErrUnavailable) || !isFinal(err) {
			t.Errorf("one waiter too many gets %v", err)
		}
		w.pass(time.Minute - time.Millisecond)
		if reads := w.expect(); reads != 1 {
			t.Errorf("idle waiters have read the lock %d times", reads)
		}
		for i := range tickets {
			w.set(0)
			w.expect(tickets[:i+1]...)
			w.set(time.Minute)
		}
		if reads := w.expect(tickets...); reads > 3*len(tickets) || w.places != 0 || !w.byName.IsEmpty() {
			t.Errorf("%d reads, and %d places remain in the queues %v", reads, w.places, w.byName)
		}
	})
}

func TestTurnComesWhenTheLastRenewalExpires(t *testing.T) {
	inWorld(t, func(_ *testing.T, w *world) {
		first := w.arrive(Ticket{}, time.Hour)
		w.set(time.Second)
		w.pass(time.Second - time.Millisecond)
		w.expect()
		w.pass(time.Millisecond)
		w.expect(first)
	})
}

func TestTicketsOfAnEarlierPrimaryGoFirst(t *testing.T) {
	inWorld(t, func(_ *testing.T, w *world) {
		third, second, first := w.arrive(Ticket{}, time.Hour), w.arrive(Ticket{1, 1 << 62}, time.Hour), w.arrive(Ticket{1, 7}, time.Hour)
		for range 3 {
			w.set(0)
			w.set(time.Minute)
		}
		w.expect(first, second, third)
	})
}

func TestPlaceOutlastsItsRequestOnlyForAMoment(t *testing.T) {
	inWorld(t, func(_ *testing.T, w *world) {
		returns, leaves, vanishes := w.arrive(Ticket{}, 0), w.arrive(Ticket{}, time.Hour), w.arrive(Ticket{}, time.Hour)
		last := w.arrive(Ticket{}, time.Hour)
		w.leave("job", waiter{Ticket: leaves})
		w.set(0)
		w.pass(keepPlace - time.Millisecond)
		w.expect()
		w.arrive(returns, time.Hour)
		w.set(time.Minute)
		w.set(0)
		w.pass(keepPlace - time.Millisecond) // this waiter does not use its turn
		w.expect(returns, vanishes)
		w.pass(time.Millisecond)
		w.expect(returns, vanishes, last)
	})
}

func TestRepeatedRequestFindsItsPlaceWithoutTheTicket(t *testing.T) {
	q, w := newQueues(10), waiter{ID: api.RequestID{Client: "c", Seq: 1}}
	first, _ := q.join("job", w, 1)
	again, _ := q.join("job", w, 1)
	if q.leave("job", w); first != again || q.length("job") != 0 {
		t.Errorf("the tickets are %v and %v, and %d places remain", first.ticket, again.ticket, q.length("job"))
	}
}

func TestOnlyANewPrimaryDelaysTurns(t *testing.T) {
	next := make(chan struct{})
	o := openings{byPartition: map[uint32]opening{}, changed: time.Now().Add(-time.Hour), next: next}
	before := time.Now()
	old := o.of(0, 1)
	close(next)
	if same, later := o.of(0, 1), o.of(0, 2); old.After(before) || !same.Equal(old) || later.Before(before.Add(rejoinTime)) {
		t.Errorf("at %v, the epoch opens at %v and %v, and the next at %v", before, old, same, later)
	}
}
