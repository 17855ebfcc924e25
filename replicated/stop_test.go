package replicated

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A command that waits for a node that is cut off does not delay the end of its own node.
func TestCloseWhileACommandWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, onePartition, newLedger, Options{})
		c.WaitHealthy()
		id := c.WaitPrimary("key")
		s := c.store(id)
		c.Isolate(id)
		updated := make(chan error, 1)
		go func() {
			_, err := s.Update(context.Background(), "key", []byte("tag"))
			updated <- err
		}()
		synctest.Wait()
		closed := make(chan error, 2)
		for range 2 {
			go func() { closed <- s.Close() }()
		}
		began := time.Now()
		if err := <-updated; !errors.Is(err, ErrOutcomeUnknown) || time.Since(began) > 2*handOverTimeout {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
		for range 2 {
			if err := <-closed; err != nil {
				t.Error(err)
			}
		}
		if _, err := s.Update(context.Background(), "key", nil); !errors.Is(err, ErrUnavailable) {
			t.Errorf("an update after the end: %v", err)
		}
		if err := s.View(context.Background(), "key", func(*ledger) error { return nil }); !errors.Is(err, ErrUnavailable) {
			t.Errorf("a view after the end: %v", err)
		}
	})
}
