package httpapi

import (
	"encoding/json"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// maxOutdatedReplies is the most JSON that the Go client of release 0.3.0 reads as the replies to commands.
const maxOutdatedReplies = 33 << 20

var errRepliesLost = api.Errorf(api.CodeOutcomeUnknown,
	"the commands were executed, but their replies are too large for this client: upgrade kvctl or the Go client")

// postForOutdated executes the commands of a Go client of release 0.3.0. On other routes, such a client
// makes no large requests. Here it must, because replies of 4 to 16 MiB, which it has always got, need one.
func (s commandServer) postForOutdated(w http.ResponseWriter, r *http.Request, client route.Client, request message.Request) {
	client.BeforeLarge = rest.TicketOf(r.Context()).AwaitTurn
	replies, err := s.execute(r.Context(), client, request)
	if err != nil {
		rest.Fail(w, err)
		return
	}
	encoded, _ := api.Marshal(api.Replies{Replies: replies}) // plain data can always be encoded
	switch {
	case len(encoded) < maxOutdatedReplies:
		rest.WriteJSON(w, json.RawMessage(encoded))
	case slices.ContainsFunc(request.Commands, mayWrite):
		rest.Fail(w, errRepliesLost)
	default:
		rest.Fail(w, rest.ErrOutdatedClient)
	}
}

func mayWrite(args message.Args) bool { return command.Lookup(args[0]).Writes() }
