package route

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file reports the requests that exceed a limit, so that an operator learns of them. Only a rejection
// that reaches a client counts, and only on the node of that client.

// OnRejection sets a function that is called for each request of a client of this node that has exceeded a
// limit. It must not block, and must not keep the key.
func (rt *Router) OnRejection(f func(command.Refusal)) { rt.metrics.onRejection.Store(&f) }

// ReportRejection reports that a client gets err as the response to some commands, which begin in a database. It
// ignores an error that is not about a limit: see [command.RefusalOf].
//
// The router calls it for the requests that it rejects, unless their caller has [Caller.ReportsRejections].
// An API server calls it for those that it rejects itself.
func (rt *Router) ReportRejection(database int, commands []message.Args, err error) {
	onRejection := rt.metrics.onRejection.Load()
	if err == nil || onRejection == nil || IsRetryAsLarge(err) {
		return
	}
	if refusal, ok := command.RefusalOf(database, commands, err); ok {
		(*onRejection)(refusal)
	}
}

// reportRejection passes the error of a request that has ended to [Router.ReportRejection], if a client will get it.
func (c *call) reportRejection(request *command.Request, err error) {
	if !c.caller.Forwarded && !c.caller.ReportsRejections {
		c.router.ReportRejection(request.Database, request.Commands, err)
	}
}
