package rest

import (
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
)

// SenderFunc returns the sender of a request. isClient is false if another node has sent it.
type SenderFunc func(r *http.Request) (sender clients.Identity, isClient bool)

// Guard returns routes whose requests each get a [Ticket] for a node's admission controller. It changes only
// those with a [ClientTimeout], because the others carry no values.
//
// The ticket also reports a client's request to the [clients.Conn] in its context. Only then does it call senderOf.
func Guard(controller *admission.Controller, senderOf SenderFunc, routes []Route) []Route {
	routes = slices.Clone(routes)
	for i := range routes {
		route := &routes[i]
		if route.Timeout != ClientTimeout {
			continue
		}
		route.Methods = slices.Clone(route.Methods)
		for k := range route.Methods {
			method := &route.Methods[k]
			g := &guarded{controller: controller, senderOf: senderOf, route: route, op: method.Name + " " + route.Path, handle: method.Handle}
			method.Handle = g.serve
		}
	}
	return routes
}

// guarded is one method of a route whose requests get tickets.
type guarded struct {
	controller *admission.Controller
	senderOf   SenderFunc
	route      *Route
	// op names the requests that do not reach the store.
	op     string
	handle http.HandlerFunc
}

func (g *guarded) serve(w http.ResponseWriter, r *http.Request) {
	t := &Ticket{limits: g.controller.Limits, writer: w, request: r, unread: r.ContentLength > smallBytes}
	g.observe(t)
	t.reservation = g.controller.ForRequest(t, NoForward(r))
	defer t.reservation.Release()
	t.context = ticketContext{Context: r.Context(), ticket: t}
	g.handle(answerWriter{t}, r.WithContext(&t.context))
	t.observed.End(g.op, t.failure)
	t.reservation.Release() // before the drain, which may take long
	t.drain()
}

// observe begins to observe a request, if a client has sent it.
func (g *guarded) observe(t *Ticket) {
	r := t.request
	conn := clients.From(r.Context())
	if conn == nil {
		return
	}
	sender, isClient := g.senderOf(r)
	if !isClient {
		return
	}
	t.observed.Begin(conn, sender)
	t.observed.Blocks = g.route.Lasts != nil && g.route.Lasts(r)
	t.observed.Transferred(len(r.RequestURI), 0)
}
