package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// opReserve is never run, because package txn answers such a request.
func opReserve(*Tx, api.Command, *api.Result) error {
	return refuse("op: reserve needs a primary with transactions")
}

// Reserved returns the replies to a request that [Request.Reserves].
func (r *Request) Reserved() []message.Reply {
	return message.FromResults(make([]api.Result, len(r.Commands)))
}

// Owner returns the name under which the request reserves keys and uses reservations, or "".
func (r *Request) Owner() string {
	switch {
	case r.ID != nil:
		return string(RememberedKey(*r.ID))
	case r.owner != nil:
		return string(RememberedKey(api.RequestID{Client: string(r.owner)}))
	default:
		return ""
	}
}
