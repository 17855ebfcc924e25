package message

import (
	"cmp"
	"fmt"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// ExplainLimit returns e, the error of a request that has exceeded a limit of r. It adds the advice to
// raise the memory budget if that can help. needed is the least that the request needs, and usual is the
// same limit on a node with enough memory.
//
// For example, a batch of 20 MiB gets the advice. One of 100 MiB does not, because no node accepts it.
func ExplainLimit(r *limits.Request, e *api.Error, needed, usual int) *api.Error {
	if !r.Lowered || needed > usual {
		return e
	}
	e = e.With("limited_by", "memory")
	e.Message += fmt.Sprintf("; %s has lower limits than usual because it has little memory: raise its MEMORY_BUDGET", cmp.Or(r.Node, "this node"))
	return e
}
