package wait

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCloseWaitsForARequestAndRefusesTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Gate
		if !g.Enter() {
			t.Fatal("a new gate is closed")
		}
		start := time.Now()
		time.AfterFunc(time.Hour, func() {
			if g.Enter() {
				t.Error("a request has entered while the gate closes")
			}
			g.Leave()
		})
		g.Close()
		if waited := time.Since(start); waited != time.Hour {
			t.Errorf("Close has waited %s", waited)
		}
	})
}
