package admission

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLongRequestsWaitForTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWindow()
		enter := func(what string, bytes int, timeout, want time.Duration) func() {
			t.Helper()
			began := time.Now()
			slot := w.Enter(t.Context(), bytes, timeout)
			if took := time.Since(began); took != want {
				t.Errorf("%s waits %v, want %v", what, took, want)
			}
			return slot.Leave
		}
		first := enter("the first request", windowBytes, time.Minute, 0)
		enter("a short request", Heavy-1, time.Minute, 0)()
		enter("a request with little time", Heavy, 10*time.Millisecond, 10*time.Millisecond)()
		time.AfterFunc(time.Millisecond, first)
		stalled := enter("the next request", windowBytes, time.Minute, time.Millisecond)
		enter("a request behind a stalled one", Heavy, time.Minute, slotTime)()
		stalled()
		enter("a request after all others", windowBytes, time.Minute, 0)()
	})
}
