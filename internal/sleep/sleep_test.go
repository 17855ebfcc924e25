package sleep

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheContextCutsASleepShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := For(ctx, time.Second); err != nil || time.Since(began) != time.Second {
			t.Errorf("a short sleep: %v after %v", err, time.Since(began))
		}
		if err := For(ctx, time.Hour); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != time.Minute {
			t.Errorf("a long sleep: %v after %v", err, time.Since(began))
		}
	})
}

func TestASleepReportsWhyItsContextEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cause := errors.New("the node stops")
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, cause)
		defer cancel()
		if err := ForCause(ctx, time.Second); err != nil {
			t.Errorf("a short sleep: %v", err)
		}
		if err := ForCause(ctx, time.Hour); !errors.Is(err, cause) {
			t.Errorf("a long sleep: %v", err)
		}
	})
}
