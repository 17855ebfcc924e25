package backup

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// One large request follows the other. The client of the cut has so short a timeout that it gives up on
// some requests while they wait. It must still get its cut as soon as the running large request has ended.
func TestAClientThatTimesOutGetsItsCutAfterOneLargeRequest(t *testing.T) {
	for _, timeout := range []time.Duration{700 * time.Millisecond, 2200 * time.Millisecond, 4 * time.Second} {
		for duration := 6 * time.Second; duration < 10*time.Second; duration += 500 * time.Millisecond {
			synctest.Test(t, func(t *testing.T) {
				a := storetest.Start(t, storetest.NewControl(t, 1, "a"), "a")["a"]
				stop := repeatLargeRequests(a, duration)
				defer stop()
				<-time.After(time.Second)

				service := New(a.Core)
				began := time.Now()
				for {
					ctx, cancel := context.WithTimeout(t.Context(), timeout)
					_, err := service.Cut(ctx)
					cancel()
					if waited := time.Since(began); waited > duration {
						t.Fatalf("requests of %v, timeout %v: no cut after %v: %v", duration, timeout, waited, err)
					}
					if err == nil {
						return
					}
				}
			})
		}
	}
}

// repeatLargeRequests sends large requests that each take the duration, until stop is called.
func repeatLargeRequests(n *storetest.Node, duration time.Duration) (stop func()) {
	n.Router.HandleScripts(func(_ *task.Task, _ time.Time, s *command.Script) (message.Reply, error) {
		if s.Limits().Piece == 0 {
			return message.Reply{}, api.ErrTooLarge
		}
		<-time.After(duration)
		s.Begin()
		return s.Call(command.Lookup([]byte("SET")), message.Args{[]byte("SET"), s.Keys[0], []byte("large")})
	})
	r := n.Redis()
	r.Patient = true
	var stopped atomic.Bool
	var client sync.WaitGroup
	client.Go(func() {
		for !stopped.Load() {
			r.Want("OK", "EVAL slow 1 key")
		}
	})
	return func() {
		stopped.Store(true)
		client.Wait()
	}
}
