package kvtest_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// inBubble runs f on virtual time. The benchmark counts only the real time of what f passes to timed.
func inBubble(b *testing.B, f func(t *testing.T, timed func(func()))) {
	b.Helper()
	b.StopTimer()
	// Only a goroutine outside the bubble can read the real clock.
	steps, done := make(chan func()), make(chan struct{})
	defer close(steps)
	go func() {
		for step := range steps {
			step()
			done <- struct{}{}
		}
	}()
	timed := func(work func()) {
		steps <- b.StartTimer
		<-done
		work()
		steps <- b.StopTimer
		<-done
	}
	// A bubble needs a testing.T.
	test := func(t *testing.T) { synctest.Test(t, func(t *testing.T) { f(t, timed) }) }
	matchAll := func(_, _ string) (bool, error) { return true, nil }
	if !testing.RunTests(matchAll, []testing.InternalTest{{Name: "Bubble", F: test}}) {
		b.FailNow()
	}
}

func BenchmarkStart(b *testing.B) {
	for _, nodes := range []int{1, 3, 24} {
		b.Run(fmt.Sprint("nodes=", nodes), func(b *testing.B) {
			for range b.N {
				inBubble(b, func(t *testing.T, timed func(func())) {
					timed(func() { kvtest.New(t, kvtest.Config{Nodes: nodes}) })
				})
			}
		})
	}
}

func BenchmarkKillAndRestart(b *testing.B) {
	inBubble(b, func(t *testing.T, timed func(func())) {
		c := kvtest.New(t, kvtest.Config{})
		timed(func() {
			for range b.N {
				c.Kill("node-2")
				c.Restart("node-2")
				c.WaitHealthy()
			}
		})
	})
}

func BenchmarkIdleSecond(b *testing.B) {
	for _, nodes := range []int{3, 24} {
		b.Run(fmt.Sprint("nodes=", nodes), func(b *testing.B) {
			inBubble(b, func(t *testing.T, timed func(func())) {
				kvtest.New(t, kvtest.Config{Nodes: nodes})
				timed(func() { <-time.After(time.Duration(b.N) * time.Second) })
			})
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "virtual-s/s")
		})
	}
}
