package overhttp

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// commandsTimeout limits a request of Redis commands, with all attempts of its scripts. A large request
// has more time, and so has one that waits for a large one.
const commandsTimeout = 5 * time.Second

// Commands runs the Redis commands of HTTP clients.
type Commands struct {
	feature.Base
	router *route.Router
	store  *script.Store
}

// NewCommands returns the runner of a node.
func NewCommands(router *route.Router, keys script.Keyspace, broker *pubsub.Broker) *Commands {
	store := script.NewStore(router)
	store.Limits = router.LargeLimits()
	store.Keyspace = keys
	store.Broker = broker
	return &Commands{router: router, store: store}
}

// Routes returns the route of [kvwire.PathCommands]. Every user may send the request, because the store
// checks the permissions for each key.
func (s *Commands) Routes() []rest.Route {
	return []rest.Route{{
		Path:    kvwire.PathCommands,
		Methods: []rest.Method{rest.Post(s.post, kvwire.QueryDatabase).With(httpkit.Idempotent)},
		Role:    api.RoleReadOnly,
	}}
}

func (s *Commands) post(w http.ResponseWriter, r *http.Request) {
	client, err := access.ClientOf(r)
	if err != nil {
		rest.Fail(w, err)
		return
	}
	request, err := readCommands(w, r)
	if err != nil {
		s.store.ReportRejection(client.Database, nil, err)
		rest.Fail(w, err)
		return
	}
	replies, err := s.execute(r.Context(), client, request)
	rest.Respond(w, api.Replies{Replies: replies}, err)
}

func (s *Commands) execute(ctx context.Context, client route.Client, request message.Request) ([]api.Reply, error) {
	caller := client.NewCaller(ctx)
	defer caller.Task.Close()
	slot := s.router.AdmitWrites(ctx, caller.Task, request)
	defer slot.Leave()
	client.Reservation.HoldSlot(slot)
	caller.Timeout = commandsTimeout // the attempts of a script share it
	if deadline, ok := ctx.Deadline(); ok {
		caller.Timeout = min(commandsTimeout, time.Until(deadline))
	}
	caller.Patient = true
	caller.ReportsRejections = true // not each attempt of a script counts

	replies, err := s.store.DoAndPublish(caller, request)
	s.store.ReportRejection(client.Database, request.Commands, err)
	return publicReplies(replies), err
}

// readCommands returns the request in the body, under an ID that only its user can repeat.
func readCommands(w http.ResponseWriter, r *http.Request) (message.Request, error) {
	var c api.Commands
	text, err := rest.ReadBody(w, r, api.MaxLargeCommandJSON)
	if err != nil {
		return message.Request{}, err
	}
	if err := admitItems(r, text); err != nil {
		return message.Request{}, err
	}
	if err := c.UnmarshalJSON(text); err != nil {
		return message.Request{}, rest.WithExample(err, `{"commands":[["HSET","user:1","name","Ann"]]}`)
	}
	if c.ID, err = rest.RequestIDWith(r.Header, c.ID); err != nil {
		return message.Request{}, err
	}
	commands, err := publicCommands(c.Commands)
	if err != nil {
		return message.Request{}, err
	}
	request := message.Request{ID: access.From(r.Context()).Scope(c.ID), Commands: commands}
	err = scriptKeyless(&request)
	return request, err
}

// admitItems returns nil when the lists in the JSON of the commands may be decoded. Long ones wait for a turn.
func admitItems(r *http.Request, text []byte) error {
	if err := httpkit.CheckLists(text, api.MaxLargeCommandItems); err != nil {
		return api.Errorf(api.CodeTooLarge, "%v", err)
	}
	if len(text) < limits.Small.Items || httpkit.CountElements(text) <= limits.Small.Items {
		return nil
	}
	return rest.TicketOf(r.Context()).AwaitTurn()
}

// publicCommands converts commands, and refuses those that are not for clients.
func publicCommands(commands [][]string) ([]message.Args, error) {
	if len(commands) == 0 {
		return nil, api.Errorf(api.CodeBadRequest, `there are no commands: send at least one, like ["GET","greeting"]`)
	}
	converted := make([]message.Args, len(commands))
	for i, words := range commands {
		args := make(message.Args, len(words))
		for k, word := range words {
			args[k] = []byte(word)
		}
		if err := checkPublic(args); err != nil {
			return nil, err.With("command", strconv.Itoa(i))
		}
		converted[i] = args
	}
	return converted, nil
}

// publicReplies converts replies to those of package api.
func publicReplies(replies []message.Reply) []api.Reply {
	converted := make([]api.Reply, len(replies))
	for i, r := range replies {
		converted[i] = publicReply(r)
	}
	return converted
}

func publicReply(r message.Reply) api.Reply {
	r = r.InVersion(true)
	switch r.Kind {
	case message.Nil, message.NilArray:
		return api.Reply{}
	case message.Status, message.Bulk, message.Text:
		return api.Reply{Kind: api.ReplyString, Text: string(r.Bytes)}
	case message.Integer:
		return api.Reply{Kind: api.ReplyNumber, Text: strconv.FormatInt(r.Int, 10)}
	case message.Double, message.BigNumber:
		return api.Reply{Kind: api.ReplyNumber, Text: string(r.Bytes)}
	case message.Boolean:
		return api.Reply{Kind: api.ReplyBoolean, Text: strconv.FormatBool(r.Int == 1)}
	case message.Error:
		return api.Reply{Kind: api.ReplyError, Text: string(r.Bytes)}
	case message.Map:
		return api.Reply{Kind: api.ReplyMap, Items: publicReplies(r.Items)}
	default:
		return api.Reply{Kind: api.ReplyList, Items: publicReplies(r.Items)}
	}
}
