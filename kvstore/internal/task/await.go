package task

import (
	"context"
	"time"
)

// pollInterval is how often a task in [Task.Await] wakes up without an event.
const pollInterval = 100 * time.Millisecond

// Await sleeps until the next event, and returns false at once if the deadline has passed or the
// context has ended. It wakes up ten times a second, so that the caller notices the end of the
// context, and other changes that wake no task.
func (t *Task) Await(ctx context.Context, deadline time.Time) bool {
	left := time.Until(deadline)
	if left <= 0 || ctx.Err() != nil {
		return false
	}
	if left > pollInterval {
		deadline = deadline.Add(pollInterval - left)
	}
	t.Sleep(deadline)
	return true
}
