package await

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestPollEndsSoonAfterTheConditionOrExactlyAtItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		True(t, "three seconds", func() bool { return time.Since(start) >= 3*time.Second })
		if took := time.Since(start); took > 3*time.Second+maxPause {
			t.Errorf("the wait took %s", took)
		}

		start = time.Now()
		never := errors.New("never")
		err := Poll(7*time.Second, func() error { return never })
		if !errors.Is(err, never) || time.Since(start) != 7*time.Second {
			t.Errorf("Poll returned %v after %s", err, time.Since(start))
		}
	})
}
