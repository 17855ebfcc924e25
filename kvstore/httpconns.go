package kvstore

import (
	"context"
	"net"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// httpConns follows the connections of the HTTP port, for their limit and for the monitor of clients.
type httpConns struct {
	limit   *connlimit.Limit
	clients *clients.Monitor
}

func (h httpConns) connContext(ctx context.Context, conn net.Conn) context.Context {
	return h.clients.Open(conn).With(h.limit.ConnContext(ctx, conn))
}

func (h httpConns) connState(conn net.Conn, state http.ConnState) {
	h.limit.ConnState(conn, state)
	if state == http.StateClosed || state == http.StateHijacked {
		h.clients.Find(conn).Close()
	}
}

// senderOf implements [rest.SenderFunc].
func (n *Node) senderOf(r *http.Request) (sender clients.Identity, isClient bool) {
	if rest.NoForward(r) && n.ck.FromNode(r) {
		return clients.Identity{}, false
	}
	return access.SenderOf(r, api.APIHTTP), true
}
