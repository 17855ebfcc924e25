package busy

import (
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// killWait limits the wait for the requests of closed connections, so that a node responds within a survey.
const killWait = 300 * time.Millisecond

// killEndpoint closes the matching connections of a node, and returns their number.
var killEndpoint = peer.Endpoint[api.ClientFilter, int]{
	Method:   http.MethodPost,
	Path:     engine.Path + "clients/kill",
	Question: peer.JSON[api.ClientFilter](),
	Answer:   peer.JSON[int](),
}

func (s *Service) deleteClients(w http.ResponseWriter, r *http.Request) {
	filter, err := filterOf(r.URL.Query())
	if err != nil {
		rest.Fail(w, err)
		return
	}
	m, err := s.core.Map()
	if err != nil {
		rest.Fail(w, err)
		return
	}
	counts, missing := feature.ByNode(s.kills.Run(r.Context(), s.core.Surveyor(), m.Nodes, filter))
	closed := api.ClosedClients{Missing: missing}
	for _, count := range counts {
		closed.Connections += count
	}
	s.core.Log.Info("closed client connections", "address", filter.Address, "user", filter.User, "name", filter.Name, "connections", closed.Connections)
	rest.WriteJSON(w, closed)
}

// killHere closes the matching connections of this node. It spares the one that has sent the request.
func (s *Service) killHere(ctx context.Context, filter api.ClientFilter) (int, error) {
	conns := s.core.Clients.Matching(filter, clients.From(ctx))
	ctx, cancel := context.WithTimeout(ctx, killWait)
	defer cancel()
	clients.Kill(ctx, conns)
	return len(conns), nil
}

// filterOf reads a filter. It rejects an empty parameter, which is probably an unset variable of a script, and
// would select more connections than intended.
func filterOf(query url.Values) (filter api.ClientFilter, err error) {
	if len(query) == 0 {
		return filter, api.Errorf(api.CodeBadRequest, "no connection is selected: give %s, %s or %s", kvwire.QueryAddress, kvwire.QueryUser, kvwire.QueryName)
	}
	for name := range query {
		if query.Get(name) == "" {
			return filter, api.Errorf(api.CodeBadRequest, "query %s is empty: give a value, or leave it out", name)
		}
	}
	filter.User = query.Get(kvwire.QueryUser)
	filter.Name = clients.ShownName(query.Get(kvwire.QueryName))
	if len(filter.User) > kvwire.MaxClientNameBytes {
		return filter, api.Errorf(api.CodeBadRequest, "query %s: no user has such a long name", kvwire.QueryUser)
	}
	if query.Has(kvwire.QueryAddress) {
		filter.Address, err = canonicalAddress(query.Get(kvwire.QueryAddress))
	}
	return filter, err
}

// canonicalAddress returns IP or IP:PORT in the form in which a node shows it.
func canonicalAddress(address string) (string, error) {
	if ip, err := netip.ParseAddr(address); err == nil {
		return ip.Unmap().String(), nil
	}
	if withPort, err := netip.ParseAddrPort(address); err == nil {
		return netip.AddrPortFrom(withPort.Addr().Unmap(), withPort.Port()).String(), nil
	}
	return "", api.Errorf(api.CodeBadRequest, "%s: %.100q is neither IP nor IP:PORT: copy it from kvctl busy or kvctl slow. For a name, use kvctl disconnect --name", kvwire.QueryAddress, address)
}
