package route

import (
	"fmt"
	"runtime/debug"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Parsing and evaluating a request change no shared state, so a panic there fails only that
// request. Only a panic in the replication protocol stops the node.

// Recovered counts a panic of a request, logs it with its stack, and returns the error for the
// client. The deferred function that has recovered the value calls it. The outcome is
// unknown, because the request may have appended a write before.
func (rt *Router) Recovered(value any) error {
	rt.metrics.panics.Inc()
	rt.metrics.panicLog.Do(func() {
		rt.log.Error("a request has panicked: please report this bug", "panic", fmt.Sprint(value), "stack", string(debug.Stack()))
	})
	return api.Errorf(api.CodeOutcomeUnknown, "internal error, see the log of %s: the request may or may not have been executed", rt.id)
}

// Recover is deferred by the goroutines that a request starts. After a panic, it calls
// fail with the error for the client.
func (rt *Router) Recover(fail func(error)) {
	if value := recover(); value != nil {
		fail(rt.Recovered(value))
	}
}
