package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// opReserve stands in the command table for [api.OpReserve], and always fails. It is not meant to run:
// a reservation changes no key, so package txn handles such a request without evaluating it.
func opReserve(*Tx, api.Command, *api.Result) error {
	return reject("op: reserve needs a primary with transactions")
}

// Reserved returns the replies to a request that has reserved its keys ([Request.Reserves]): an empty
// result for each command.
func (r *Request) Reserved() []message.Reply {
	return message.FromResults(make([]api.Result, len(r.Commands)))
}

// Owner returns the name that ties the request to a reservation, or "" if it has none. A reservation
// makes other writers of some keys wait for about a second, so that a client which keeps losing
// conflicts can commit. A request with the same name as the one that has reserved the keys does not
// wait.
//
// The name comes from the request ID, or else from the command [Owner].
func (r *Request) Owner() string {
	switch {
	case r.ID != nil:
		return string(IdempotencyKey(*r.ID))
	case r.owner != nil:
		return string(IdempotencyKey(api.RequestID{Client: string(r.owner)}))
	default:
		return ""
	}
}
