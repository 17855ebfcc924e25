package session

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// NoticeDelay is how long kvctl waits before it says what it waits for.
	NoticeDelay = time.Second
	// NoticeEvery is the minimum time between two notices of one kind.
	NoticeEvery = 30 * time.Second
)

// Notices tells the user what kvctl waits for. It is safe for concurrent use.
type Notices struct {
	mu      sync.Mutex
	out     io.Writer
	printed map[string]time.Time // by format
}

func newNotices(out io.Writer) *Notices { return &Notices{out: out, printed: map[string]time.Time{}} }

// Printf prints a notice, unless one with the same format was printed recently.
func (n *Notices) Printf(format string, args ...any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.printed[format]) >= NoticeEvery {
		n.printed[format] = time.Now()
		fmt.Fprintln(n.out, "kvctl:", fmt.Sprintf(format, args...))
	}
}

// Quiet reports whether no notice was printed recently.
func (n *Notices) Quiet() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, at := range n.printed {
		if time.Since(at) < NoticeEvery {
			return false
		}
	}
	return true
}

// During repeats a notice until stop is called. Other notices come first, because they know a cause.
func (n *Notices) During(ctx context.Context, format string, args ...any) (stop func()) {
	return every(ctx, 2*NoticeDelay, func(context.Context) {
		if n.Quiet() {
			n.Printf(format, args...)
		}
	})
}

// every calls do in the background after each pause. stop ends that, and waits for do.
func every(ctx context.Context, pause time.Duration, do func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			if sleep.For(ctx, pause) != nil {
				return
			}
			do(ctx)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
