package route

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// MethodRunner returns the function that runs the methods of an application's objects for one request.
// That function waits for each method on the request's task t, at most until the deadline. The methods run
// during the evaluation, under the latches of the request.
type MethodRunner func(ctx context.Context, t *task.Task, deadline time.Time) command.Methods

// HandleMethods sets the [MethodRunner]. Without one, calls of methods are rejected.
func (rt *Router) HandleMethods(run MethodRunner) { rt.methodRunner.Store(&run) }

// withMethods wraps the [work] of a request that calls a method, and gives it the [MethodRunner].
type withMethods struct {
	work
	request *request
}

func (w *withMethods) execute() error {
	r := w.request
	if run := r.router.methodRunner.Load(); run != nil {
		r.plan.Host.Methods = (*run)(r.caller.Context, r.caller.Task, r.deadline)
		defer func() { r.plan.Host.Methods = nil }() // the next attempt may go to another node
	}
	return w.work.execute()
}
