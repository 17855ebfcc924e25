package route

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Refused is [route.Router.ReportRejection] for an operation that never reaches the router, such as a "set"
// whose value is too large to read. key is nil if it is unknown.
func (r *Runner) Refused(client Client, operation string, key []byte, err error) {
	a := message.Args{[]byte(operation)}
	if key != nil {
		a = append(a, key)
	}
	r.router.ReportRejection(client.Database, []message.Args{a}, err)
}
