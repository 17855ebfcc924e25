package wait

import (
	"context"
	"errors"
	"testing"
)

func TestWaitWithAnEndedContextReportsOnlyWhatRuns(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	var g Group
	if err := g.Wait(ended); err != nil {
		t.Errorf("nothing was started, and Wait returns: %v", err)
	}
	release := make(chan struct{})
	g.Go(func() { <-release })
	if err := g.Wait(ended); !errors.Is(err, context.Canceled) {
		t.Errorf("a goroutine runs, and Wait returns: %v", err)
	}
	close(release)
	if err := g.Wait(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := g.Wait(ended); err != nil {
		t.Errorf("everything has returned, and Wait returns: %v", err)
	}
}
