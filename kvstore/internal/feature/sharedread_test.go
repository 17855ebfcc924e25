package feature

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
)

func TestRequestsShareOnlyAReadThatBeginsAfterThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var shared SharedRead[int]
		var callers sync.WaitGroup
		reads := 0
		proceed := make(chan struct{})
		read := func() (int, error) {
			reads++
			number := reads
			<-proceed
			return number, t.Context().Err()
		}
		for _, want := range []int{1, 2, 2, 2} {
			callers.Go(func() {
				if got, err := shared.Get(t.Context(), read); err != nil || got != want {
					t.Errorf("the result of read %d, %v, want that of read %d", got, err, want)
				}
			})
			synctest.Wait()
		}
		close(proceed)
		callers.Wait()
	})
}

func TestARequestThatGivesUpDoesNotFailTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var shared SharedRead[string]
		var callers sync.WaitGroup
		proceed := make(chan struct{})
		impatient, giveUp := context.WithCancel(t.Context())
		callers.Go(func() {
			_, _ = shared.Get(t.Context(), func() (string, error) { <-proceed; return "early", nil })
		})
		synctest.Wait()
		callers.Go(func() {
			_, _ = shared.Get(impatient, func() (string, error) { return "", impatient.Err() })
		})
		synctest.Wait()
		callers.Go(func() {
			if got, err := shared.Get(t.Context(), func() (string, error) { return "own", nil }); err != nil || got != "own" {
				t.Errorf("%q, %v", got, err)
			}
		})
		synctest.Wait()
		giveUp()
		synctest.Wait()
		close(proceed)
		callers.Wait()
	})
}
