package batch

import (
	"testing"
	"testing/synctest"
	"time"
)

// client appends an entry, and begins a batch if that is possible at once.
func (b *Schedule) client() (began bool) {
	b.Add(1)
	return b.Begin(time.Now())
}

func TestFewClientsNeverWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewSchedule()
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

func TestManyClientsShareBatches(t *testing.T) {
	const commit = 800 * time.Microsecond
	synctest.Test(t, func(t *testing.T) {
		b := NewSchedule()
		for range busyClients {
			b.client()
		}
		for range 3 {
			began := time.Now()
			time.Sleep(commit)
			b.Committed(time.Now())
			for range 2 * busyClients {
				if b.client() {
					t.Fatal("a batch begins before the clients of the last one can return")
				}
			}
			<-b.due.C
			if took := time.Since(began); took != 2*commit {
				t.Errorf("the next batch begins after %v, want %v", took, 2*commit)
			}
			if !b.Begin(time.Now()) {
				t.Fatal("no batch begins when it is due")
			}
		}
	})
}

func TestBatchesGoOnWithoutCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewSchedule()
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
