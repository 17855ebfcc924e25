package access

import (
	"net/http"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// ClientOf describes the sender of an HTTP request that reads or writes keys: its rights, its
// database, and whether the request may be forwarded to another node. The handler passes the result
// to the router. ClientOf checks no rights itself: the router does that when it executes the
// request, which is after the body has arrived.
//
// The database is 0 unless the query has [kvwire.QueryDatabase]. A route that allows other databases
// must declare that parameter.
func ClientOf(r *http.Request) (route.Client, error) {
	ticket := rest.TicketOf(r.Context())
	client := route.Client{
		NoForward:   rest.NoForward(r),
		Permissions: From(r.Context()),
		BeforeLarge: ticket.AdmitLarge,
		Memory:      ticket.Memory(),
		Reservation: ticket.Reservation(),
	}
	if r.URL.RawQuery == "" {
		return client, nil
	}
	var err error
	client.Database, err = rest.Database(r.URL.Query())
	return client, err
}

// SenderOf identifies the client of an HTTP request, or of the binary connection that it opens.
func SenderOf(r *http.Request, apiName string) clients.Identity {
	return clients.Identity{API: apiName, User: From(r.Context()).User().Name, Name: r.UserAgent()}
}
