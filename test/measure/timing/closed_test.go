package timing

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestBatchesCoverEachNumberOnce(t *testing.T) {
	for _, count := range []int{0, 1, 10, 1003} {
		calls := make([]int, count)
		err := InBatches(t.Context(), 7, count, 10, func(_ context.Context, _, first, end int) error {
			for number := first; number < end; number++ {
				calls[number]++
			}
			return nil
		})
		if err != nil || !slices.Equal(calls, slices.Repeat([]int{1}, count)) {
			t.Errorf("%d numbers have the calls %v, error %v", count, calls, err)
		}
	}
}

func TestTheFirstErrorEndsAllClients(t *testing.T) {
	const clients = 4
	rejected := errors.New("rejected")
	err := Each(t.Context(), clients, 1000, func(ctx context.Context, _, number int) error {
		if number >= clients {
			t.Errorf("number %d begins after the error", number)
		}
		if number == clients-1 {
			return rejected
		}
		<-ctx.Done()
		return ctx.Err()
	})
	if !errors.Is(err, rejected) {
		t.Errorf("got %v, want %v", err, rejected)
	}
}

func TestRepeatWaitsForTheStepsInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		steps := make([]int, 2)
		Repeat(ctx, len(steps), func(client int) {
			virtualSleep(time.Second)
			steps[client]++
		})
		if !slices.Equal(steps, []int{3, 3}) {
			t.Errorf("the clients have made %v steps", steps)
		}
	})
}
