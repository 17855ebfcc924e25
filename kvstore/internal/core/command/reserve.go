package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// opReserve is never run, because package txn answers such a request.
func opReserve(*Tx, api.Command, *api.Result) error {
	return refuse("op: reserve needs a primary with transactions")
}

// Reserved returns the replies to a request that [Plan.Reserves].
func (p *Plan) Reserved() []message.Reply {
	return message.FromResults(make([]api.Result, len(p.Commands)))
}

// Owner returns the name under which the request reserves keys and uses reservations, or "".
func (p *Plan) Owner() string {
	switch {
	case p.ID != nil:
		return string(RememberedKey(*p.ID))
	case p.owner != nil:
		return string(RememberedKey(api.RequestID{Client: string(p.owner)}))
	default:
		return ""
	}
}
