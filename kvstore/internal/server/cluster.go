package server

import (
	"net/http"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// CheckCluster rejects requests whose [kvwire.HeaderCluster] names another cluster. It must come before
// the check of tokens, because the client's user may exist only in the cluster that it expects.
func CheckCluster(ck route.Cluster, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		values, isNamed := r.Header[kvwire.HeaderCluster]
		expected := strings.Join(values, ", ")
		m := ck.Map()
		if !isNamed || m == nil && expected == kvwire.AnyCluster {
			next.ServeHTTP(w, r)
			return
		}
		if m == nil {
			refuse(w, r, route.ErrNoMap(ck))
			return
		}
		w.Header().Set(kvwire.HeaderCluster, m.ClusterUUID)
		if expected == m.ClusterUUID || expected == kvwire.AnyCluster {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Connection", "close") // a load balancer may choose a better node for the next one
		err := api.Errorf(api.CodeConflict, "header %s: this node belongs to cluster %s, not %.40q: use the address of a node of that cluster",
			kvwire.HeaderCluster, m.ClusterUUID, expected)
		refuse(w, r, err.With("reason", api.ReasonOtherCluster))
	})
}
