package script

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A [Store] prepares the scripts of Redis and HTTP clients on their node. Only that node
// knows the client's rights and the scripts that it has loaded.

// Store is a [route.Executor] that prepares the scripts in requests, and repeats a request whose
// script has used undeclared keys.
type Store struct {
	route.Executor
	// Broker is nil if scripts cannot publish. The owner that sets it publishes the messages in the
	// replies, or calls [Store.DoAndPublish].
	Broker *pubsub.Broker
	// Keyspace is nil if scripts cannot call KEYS.
	Keyspace Keyspace
	// Limits are those of a large request on this node. The default is [limits.Large].
	Limits *limits.Request

	sources  *Sources
	unstable *unstableScripts
}

// NewStore returns a store that passes its requests on to another.
func NewStore(next route.Executor) *Store {
	return &Store{Executor: next, Limits: &limits.Large, sources: NewSources(), unstable: newUnstableScripts()}
}

func isScript(a message.Args) bool {
	return len(a) > 2 && len(a[0]) >= len("eval") && command.Is(a[0][:len("eval")], "eval")
}

// hasScripts reports whether one of the commands is EVAL, EVALSHA or a variant of them.
func hasScripts(commands []message.Args) bool { return slices.ContainsFunc(commands, isScript) }

// Do implements [route.Executor].
func (s *Store) Do(caller *route.Caller, r message.Request) ([]message.Reply, error) {
	if !hasScripts(r.Commands) {
		return s.Executor.Do(caller, r)
	}
	send := func(r message.Request) ([]message.Reply, error) { return s.Executor.Do(caller, r) }
	return s.execute(caller, r, caller.Timeout, send)
}

// ReadHere implements [route.Executor]. A script may need its source and repetitions, so it takes the usual way.
func (s *Store) ReadHere(caller *route.Caller, r message.Request) (command.Response, bool) {
	if hasScripts(r.Commands) {
		return command.Response{}, false
	}
	return s.Executor.ReadHere(caller, r)
}

// Place implements [route.Executor].
func (s *Store) Place(caller *route.Caller, p *route.Pipeline, dst []route.Placed) []route.Placed {
	switch {
	case !p.OneByOne():
		return s.placeGroup(caller, p, dst)
	case hasScripts(p.Requests[0].Commands):
		return append(dst, s.placeScripts(caller, p))
	default:
		return s.Executor.Place(caller, p, dst)
	}
}

// placeGroup lets the router try a group. That adds the undeclared keys of its scripts itself, so they
// need no repetitions here.
func (s *Store) placeGroup(caller *route.Caller, p *route.Pipeline, dst []route.Placed) []route.Placed {
	requests := p.Requests
	first := len(dst)
	p.Prepare = s.prepareAll
	dst = s.Executor.Place(caller, p, dst)
	for i, placed := range dst[first:] {
		if hasScripts(requests[i].Commands) {
			dst[first+i] = placedScript{Placed: placed, store: s, caller: caller}
		}
	}
	return dst
}

// prepareAll implements [route.Pipeline.Prepare]. It ends before a request whose script is unknown, or
// that is large. Such a request starts alone.
func (s *Store) prepareAll(caller *route.Caller, requests []message.Request) []message.Request {
	var prepared []message.Request // the requests up to the last one with scripts
	for i, request := range requests {
		if !hasScripts(request.Commands) {
			continue
		}
		request, err := s.prepare(caller, request)
		if err != nil || request.Large {
			requests = requests[:i]
			break
		}
		prepared = append(prepared, requests[len(prepared):i]...)
		prepared = append(prepared, request)
	}
	if prepared == nil {
		return requests
	}
	return append(prepared, requests[len(prepared):]...)
}

// placeScripts starts the first request of a pipeline, which has scripts. A run that lacks keys ends
// without a place in the log. So all repetitions are over before the next request starts.
func (s *Store) placeScripts(caller *route.Caller, p *route.Pipeline) route.Placed {
	var pending route.Placed
	send := func(r message.Request) ([]message.Reply, error) {
		placed := route.PlaceOne(s.Executor, caller, r)
		if placed.Done() {
			return placed.Wait()
		}
		pending = placed
		return nil, nil
	}
	replies, err := s.execute(caller, p.Take(), p.Timeout(caller), send)
	if pending != nil {
		return placedScript{Placed: pending, store: s, caller: caller}
	}
	return route.Ended{Replies: replies, Err: err}
}

// prepare returns a request in which each script has its source, so that a primary never answers
// NOSCRIPT. The scripts of a client that may not write become read-only.
func (s *Store) prepare(caller *route.Caller, r message.Request) (message.Request, error) {
	if len(r.Commands) > manyCommands {
		caller.Task.Leave()
		defer caller.Task.Return()
	}
	commands := slices.Clone(r.Commands)
	publishes, writes := false, false
	for i, a := range commands {
		if !isScript(a) {
			spec := command.Lookup(a[0])
			writes = writes || spec == nil || spec.Writes()
			continue
		}
		spec := command.Lookup(a[0])
		a = slices.Clone(a)
		var source Source
		if strings.HasPrefix(spec.Name, "evalsha") {
			var found bool
			source, found = s.sources.Find(a[1])
			if !found {
				return r, command.ErrNoScript
			}
			a[1] = source.Text
		} else {
			source = s.sources.Remember(a[1])
		}
		a[0] = eval
		if !spec.Writes() || errors.Is(mayWrite(caller), api.ErrForbidden) {
			a[0] = evalReadOnly
		} else {
			publishes = publishes || source.MayPublish
			writes = writes || source.MayWrite
		}
		commands[i] = a
	}
	r.Commands = commands
	r.ProbablyReads = !writes
	shareSources(&r)
	if publishes {
		r.Channels = s.announcedChannels(caller)
	}
	return r, nil
}

// manyCommands is the number of commands above which a request is prepared outside of its round.
const manyCommands = 64

// shareSources makes a request a large one in which each source occurs once, if the sources of its scripts
// alone exceed the limits of a small one. Equal sources are the same memory, because they come from
// [script.Sources].
func shareSources(r *message.Request) {
	bytes := 0
	for _, a := range r.Commands {
		if isScript(a) {
			bytes += len(a[1])
		}
	}
	if bytes <= limits.Small.Arguments {
		return
	}
	r.Large = true
	references := map[*byte][]byte{}
	for i, a := range r.Commands {
		if !isScript(a) || len(a[1]) == 0 {
			continue
		}
		source := &a[1][0]
		if reference, seen := references[source]; seen {
			a[1] = reference
		} else {
			references[source] = command.SourceReference(i)
		}
	}
}

var (
	eval         = []byte("eval")
	evalReadOnly = []byte("eval_ro")
)

var errCouldNotPublish = api.Errorf(api.CodeUnavailable, "the script was not executed, because this node could not publish for a moment: retry")

// explain names the reasons that only the client's node knows: why a script was read-only, or could
// not publish.
func (s *Store) explain(caller *route.Caller, err error) error {
	if s.Broker != nil && lacksChannels(err) {
		if _, reason := s.channels(caller); reason != nil {
			return reason
		}
		return errCouldNotPublish
	}
	if e, ok := errors.AsType[*api.Error](err); ok && e.Details["reason"] == command.ReasonReadOnly {
		return cmp.Or(mayWrite(caller), err)
	}
	return err
}

// placedScript is a request with scripts that has started. It adds [Store.explain] to its error.
type placedScript struct {
	route.Placed
	store  *Store
	caller *route.Caller
}

func (p placedScript) Wait() ([]message.Reply, error) {
	replies, err := p.Placed.Wait()
	return replies, p.store.explain(p.caller, err)
}

func mayWrite(caller *route.Caller) error {
	if caller.Permissions == nil {
		return nil
	}
	return caller.Permissions.Check(api.RoleReadWrite)
}
