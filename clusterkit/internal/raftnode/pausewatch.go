package raftnode

import (
	"context"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// A leader that resumes after a pause may get a response to its heartbeat before Raft notices that its
// lease has expired. If that follower was restored from an older disk meanwhile, the two continue an
// outdated term, and a server with the later term undoes their entries when it returns. So a paused
// leader must win a new election, in which the [VoteGate] skips terms.

// maxLeaderPause is less time than an election, a restore and a restart take together.
const maxLeaderPause = 2 * time.Second

// pauseWatch records the last term in which the process was paused. The zero value is ready for use.
type pauseWatch struct {
	mu         sync.Mutex
	lastRan    time.Time
	pausedTerm uint64
}

// run observes the process until the context ends.
func (w *pauseWatch) run(ctx context.Context, term func() uint64) {
	for sleep.For(ctx, maxLeaderPause/8) == nil {
		w.observe(term())
	}
}

// observe records that the process runs now, and reports whether it was paused in this term.
func (w *pauseWatch) observe(term uint64) (wasPaused bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.lastRan.IsZero() && time.Since(w.lastRan) > maxLeaderPause {
		w.pausedTerm = term
	}
	w.lastRan = time.Now()
	return w.pausedTerm != 0 && term == w.pausedTerm
}
