package engine

import (
	"testing"
	"testing/synctest"
	"time"
)

// client appends an entry, and begins a batch if that is possible at once.
func (b *flushSchedule) client() (began bool) {
	b.Add(1)
	return b.Begin(time.Now())
}

func TestFewClientsNeverWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFlushSchedule()
		for range 100 {
			for range busyClients - 1 {
				if !b.client() {
					t.Fatal("the entry of a client waits")
				}
			}
			time.Sleep(time.Millisecond)
			b.Committed(time.Now())
		}
	})
}

const commitTime = 800 * time.Microsecond

// pausedAfter returns a schedule that has just committed a batch of some clients.
func pausedAfter(clients int) *flushSchedule {
	b := newFlushSchedule()
	b.Add(clients)
	b.Begin(time.Now())
	time.Sleep(commitTime)
	b.Committed(time.Now())
	return b
}

func TestTheNextBatchBeginsWhenAllClientsAreBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := pausedAfter(16)
		for range 15 {
			if b.client() {
				t.Fatal("a batch begins before the clients of the last one can return")
			}
		}
		if !b.client() {
			t.Fatal("the batch waits although all clients are back")
		}
		b.Add(100)
		if b.Begin(time.Now()) {
			t.Error("a batch begins before the last one is committed")
		}
	})
}

func TestHalfABatchSharesTheWriteOfAnotherPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for clients, want := range map[int]bool{7: false, 8: true} {
			b := pausedAfter(16)
			b.Add(clients)
			b.Add(0)
			if got := b.Begin(time.Now()); got != want {
				t.Errorf("with %d of 16 clients, Begin is %v", clients, got)
			}
		}
	})
}

func TestThePauseEndsIfClientsStayAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := pausedAfter(16)
		committed := time.Now()
		b.client()
		<-b.Due()
		if took := time.Since(committed); took != 2*commitTime {
			t.Errorf("the pause takes %v, want %v", took, 2*commitTime)
		}
		if !b.Begin(time.Now()) || !b.client() {
			t.Error("a few clients still wait")
		}
	})
}

func TestBatchesGoOnWithoutCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFlushSchedule()
		for range busyClients {
			b.client()
		}
		for range 3 {
			began := time.Now()
			if b.client() {
				t.Fatal("a batch begins too early")
			}
			<-b.due.C
			if took := time.Since(began); took != maxBatchDelay {
				t.Errorf("the next batch begins after %v, want %v", took, maxBatchDelay)
			}
			if !b.Begin(time.Now()) {
				t.Fatal("no batch begins when it is due")
			}
		}
		time.Sleep(2 * maxBatchDelay)
		b.Committed(time.Now())
		if !b.client() {
			t.Error("the first entry after a slow commit waits")
		}
	})
}
