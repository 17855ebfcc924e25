package scripting

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// maxAttempts limits how often a request runs while its scripts use new keys.
	maxAttempts = 64
	// freeAttempts is the number of attempts that keep no locks between them.
	freeAttempts = 2
)

// attempts executes one request until its scripts have all their keys.
type attempts struct {
	store  *Store
	caller *route.Caller
	send   sender
	// request has the keys that the scripts have used so far.
	request  message.Request
	deadline time.Time
}

// sender makes one attempt of a request.
type sender func(message.Request) ([]message.Reply, error)

// execute executes a request with scripts, and repeats it while they use keys that it lacks.
// All attempts share the timeout. If the keys keep changing, the request runs as a group, which locks the
// declared keys and adds the others to its locks.
func (s *Store) execute(caller *route.Caller, r message.Request, timeout time.Duration, send sender) ([]message.Reply, error) {
	// The attempts change these fields of the caller.
	usualElsewhere := caller.Elsewhere
	usualTimeout := caller.Timeout
	defer func() {
		caller.Elsewhere = usualElsewhere
		caller.Timeout = usualTimeout
	}()
	caller.Timeout = timeout

	r, err := s.prepare(caller, r)
	if err != nil {
		return nil, err
	}
	commands := r.Commands
	if !slices.ContainsFunc(commands, hasKey) {
		caller.Elsewhere = route.Forward // MOVED needs a key
	}
	a := attempts{store: s, caller: caller, send: send, request: r, deadline: time.Now().Add(timeout)}

	firstScript := commands[slices.IndexFunc(commands, isScript)]
	hash := s.unstable.hash(firstScript[1])
	if !s.unstable.skipsAttempts(hash) {
		answer, final := a.try(freeAttempts)
		if final {
			s.unstable.remove(hash)
			return answer.Replies, answer.Err
		}
		s.unstable.add(hash)
	}

	group := route.Pipeline{Requests: []message.Request{r}, Grouped: true}
	if placed := s.Executor.Place(caller, &group, nil); len(placed) > 0 {
		replies, err := placed[0].Wait()
		return replies, s.explain(caller, err)
	}

	// This node may be no primary, or the cluster may have no groups yet.
	release := s.unstable.takeTurn(caller, hash, a.deadline)
	defer release()
	caller.Timeout = time.Until(a.deadline)
	if caller.Timeout < timeout/8 { // the outcome of a write with so little time would be unknown
		return nil, api.Errorf(api.CodeUnavailable, "the script was not executed: %v", group.Failure())
	}
	answer, _ := a.try(maxAttempts - freeAttempts)
	return answer.Replies, answer.Err
}

var errNoTime = api.Errorf(api.CodeUnavailable,
	"the script was not executed, because no time was left to run it again with the keys that it has not declared: retry, or pass them in KEYS")

// try makes some attempts. final is false if the last one has still lacked keys, and time is left.
func (a *attempts) try(count int) (answer command.Answer, final bool) {
	for range count {
		answer.Replies, answer.Err = a.send(a.request)
		if answer.Err == nil {
			return answer, true
		}
		next, err := command.Repeat(a.request.Commands, answer.Err, a.caller.Rights)
		if err != nil {
			return command.Answer{Err: a.store.explain(a.caller, err)}, true
		}
		a.request.Commands = next
		a.caller.Elsewhere = route.Forward // a cluster client would return to the primary of the declared keys
		a.caller.Timeout = time.Until(a.deadline)
		if a.caller.Timeout <= 0 {
			return command.Answer{Err: errNoTime}, true
		}
	}
	return answer, false
}

func hasKey(a message.Args) bool { return command.Lookup(a[0]).FirstKey(a) != nil }
