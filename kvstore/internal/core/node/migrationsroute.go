package node

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// migrationsTimeout is how long to wait for another node's migrations.
const migrationsTimeout = 3 * time.Second

// MigrationsOf returns [Node.Migrations] of the node with this ID, or of this node for "". It
// lets a client see nodes that it cannot reach. The error is of package api.
func (rt *Router) MigrationsOf(ctx context.Context, id string) (of api.Migrations, err error) {
	if id == "" || id == rt.node.id {
		return rt.node.Migrations(), nil
	}
	m := rt.node.cluster.Map()
	if m == nil {
		return of, ErrNoMap(rt.node.cluster)
	}
	n := m.Node(id)
	if n == nil {
		return of, api.Errorf(api.CodeNotFound, "query %s: there is no node %q: GET /nodes lists them", api.QueryNode, id)
	}
	ctx, cancel := context.WithTimeout(ctx, migrationsTimeout)
	defer cancel()
	body, err := rt.forward.do(ctx, http.MethodGet, n.IP, api.PathMigrations, nil)
	if err != nil || json.Unmarshal(body, &of) != nil || of.Node != id {
		return api.Migrations{}, api.Errorf(api.CodeUnavailable, "%s gets no answer from %s at %s", rt.node.id, id, n.IP)
	}
	return of, nil
}
