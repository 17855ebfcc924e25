package replica

import (
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// pacer keeps one request from stalling the others that share its goroutine: see package task.
type pacer struct {
	task     *task.Task
	deadline time.Time
	// reads counts the keys that the request has read.
	reads int
}

// readsPerRound is the number of keys after which a request lets the other requests on its
// goroutine run. Even one command can read that many, because a large collection is stored under
// many keys.
const readsPerRound = 512

// countRead comes before each read of a key, and yields after [readsPerRound] of them. It returns false
// if it then finds that the deadline has passed.
func (p *pacer) countRead() bool {
	p.reads++
	if p.reads%readsPerRound != 0 {
		return true
	}
	p.task.Yield()
	return !time.Now().After(p.deadline)
}

// Leave and Return enclose a call that may block: see [execute.Task].
func (p *pacer) Leave() { p.task.Leave() }

func (p *pacer) Return() { p.task.Return() }
