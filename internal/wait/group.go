// Package wait contains ways to wait for goroutines, for events, and for the requests that run when a
// node stops.
package wait

import (
	"context"
	"sync"
)

// Group is a [sync.WaitGroup] whose wait a context can end. The zero value
// is ready to use.
type Group struct {
	mu      sync.Mutex
	running int
	// idle is closed when no goroutine runs. It is nil before the first.
	idle chan struct{}
	// tasks leads to the idle workers. It is nil without [Group.KeepWorkers].
	tasks chan func()
}

// Go runs f in a goroutine of the group.
func (g *Group) Go(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.running == 0 {
		g.idle = make(chan struct{})
	}
	g.running++
	select {
	case g.tasks <- f:
	default:
		go g.run(f)
	}
}

// KeepWorkers lets [Group.Go] reuse some goroutines until the context ends. A new goroutine has to
// grow its stack, which takes a tenth of the CPU time of a DB's write. Call it at most once.
func (g *Group) KeepWorkers(ctx context.Context, count int) {
	tasks := make(chan func())
	for range count {
		g.Go(func() {
			for f := range tasks {
				g.run(f)
			}
		})
	}
	g.setTasks(tasks)
	context.AfterFunc(ctx, func() {
		g.setTasks(nil)
		close(tasks)
	})
}

func (g *Group) setTasks(tasks chan func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tasks = tasks
}

func (g *Group) run(f func()) {
	defer g.ended()
	f()
}

func (g *Group) ended() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.running--; g.running == 0 {
		close(g.idle)
	}
}

// Wait waits until all goroutines have returned. It returns the context's error
// if one still runs when the context ends.
func (g *Group) Wait(ctx context.Context) error {
	g.mu.Lock()
	idle := g.idle
	g.mu.Unlock()
	if idle == nil {
		return nil
	}
	select {
	case <-idle:
	case <-ctx.Done():
	}
	// Both may be ready, and the select above then picks either.
	select {
	case <-idle:
		return nil
	default:
		return ctx.Err()
	}
}
