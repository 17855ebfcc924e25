package rest

import (
	"context"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/admission"
)

// Guard returns routes whose requests each get a [Ticket] for a node's admission controller. It changes only
// those with a [ClientTimeout], because the others carry no values.
func Guard(controller *admission.Controller, routes []Route) []Route {
	routes = slices.Clone(routes)
	for i := range routes {
		route := &routes[i]
		if route.Timeout != ClientTimeout {
			continue
		}
		route.Methods = slices.Clone(route.Methods)
		for k := range route.Methods {
			route.Methods[k].Handle = withTicket(controller, route.Methods[k].Handle)
		}
	}
	return routes
}

func withTicket(controller *admission.Controller, handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		t := &Ticket{limits: controller.Limits, writer: w, request: r, unread: r.ContentLength > smallBytes}
		t.reservation = controller.ForRequest(t, NoForward(r))
		defer t.reservation.Release()
		handle(answerWriter{t}, r.WithContext(context.WithValue(r.Context(), ticketKey{}, t)))
		t.reservation.Release() // before the drain, which may take long
		t.drain()
	}
}
