package task

import (
	"testing"
	"testing/synctest"
)

func TestATaskThatRacesWithCloseStillRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRunner()
		r.Close()
		ran := false
		r.Go(func(*Task) { ran = true })
		synctest.Wait()
		if !ran {
			t.Error("the task never runs")
		}
	})
}
