package script

import (
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// maxAttempts limits how often a request runs while its scripts use new keys.
	maxAttempts = 64
	// freeAttempts is the number of attempts that keep no locks between them.
	freeAttempts = 2
)

// attempts executes one request until its scripts have all their keys, and their listings for KEYS.
type attempts struct {
	store  *Store
	caller *route.Caller
	send   sender
	// request has the commands of the client, and the listings so far. Once an attempt has been a large
	// request, it is one. commands also have the keys that the scripts have used outside a group.
	request  message.Request
	commands []message.Args
	// begun is set from the first attempt on. incomplete counts those that have lacked keys or a listing.
	begun      bool
	incomplete int
	// listed is the number of keys in the listings.
	listed int
	time   sharedTime

	// groupFailure is the error of the last attempt as a group. groupIsFutile is set if the next one
	// would have the same.
	groupFailure  error
	groupIsFutile bool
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
	usualPatient := caller.Patient
	defer func() {
		caller.Elsewhere = usualElsewhere
		caller.Timeout = usualTimeout
		caller.Patient = usualPatient
	}()
	caller.Timeout = timeout

	r, err := s.prepare(caller, r)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(r.Commands, hasKey) {
		caller.Elsewhere = route.Forward // MOVED needs a key
	}
	a := attempts{store: s, caller: caller, send: send, request: r, commands: r.Commands, time: newSharedTime(caller)}
	answer := a.run()
	if answer.Err != nil {
		return nil, s.explain(caller, answer.Err)
	}
	return answer.Replies, nil
}

func (a *attempts) run() command.Response {
	unstable := a.store.unstable
	firstScript := a.commands[slices.IndexFunc(a.commands, isScript)]
	hash := unstable.hash(firstScript[1])
	if !unstable.skipsAttempts(hash) {
		if answer, final := a.tryFreely(); final {
			unstable.remove(hash)
			return answer
		}
		unstable.add(hash)
	}
	if answer, final := a.tryGroup(); final {
		return answer
	}

	// The group has failed, for example because a partition has failed over.
	// A large request takes no turn: it holds memory for which the request with the turn may come to wait.
	if !a.request.Large {
		endTurn := unstable.takeTurn(a.caller, hash, &a.time)
		defer endTurn()
	}
	if a.time.left(a.request.Large) < a.time.timeout/8 { // the outcome of a write with so little time would be unknown
		return command.Response{Err: api.Errorf(api.CodeUnavailable, "the script was not executed: %v", a.groupFailure)}
	}
	for {
		if answer, final := a.tryFreely(); final {
			return answer
		}
		if a.groupIsFutile {
			continue
		}
		if answer, final := a.tryGroup(); final {
			return answer
		}
	}
}

var errNoTime = api.Errorf(api.CodeUnavailable,
	"the script was not executed, because no time was left to run it again with the keys that it has not declared: retry, or pass them in KEYS")

var errManyListings = api.Errorf(api.CodeBadRequest,
	"the script still needs new keys or new patterns of KEYS after %d runs, so it was not executed: list with one wider pattern", maxAttempts).
	With("reason", command.ErrUndeclaredKeys.Details["reason"])

// begin prepares the caller for the next attempt, or returns why there is none.
func (a *attempts) begin() error {
	a.caller.Delayed = false
	if !a.begun {
		a.begun = true
		return nil
	}
	if a.incomplete == maxAttempts && a.request.Listings != nil {
		return errManyListings
	}
	if a.incomplete == maxAttempts {
		return command.ErrUndeclaredKeys
	}
	a.caller.Elsewhere = route.Forward // a cluster client would return to the primary of the declared keys
	a.caller.Timeout = a.time.left(a.request.Large)
	if a.request.Large {
		a.caller.Patient = false // the router would give each attempt the whole time of a large request
	}
	if a.caller.Timeout <= 0 {
		return errNoTime
	}
	return nil
}

// end records how the last attempt has run.
func (a *attempts) end(large bool) {
	a.request.Large = large
	if large || a.caller.Delayed {
		a.time.renew()
	}
}

// tryFreely makes attempts that keep no locks between them, until [freeAttempts] of them have lacked
// keys. final is false in that case.
func (a *attempts) tryFreely() (answer command.Response, final bool) {
	for lacked := 0; lacked < freeAttempts; {
		if err := a.begin(); err != nil {
			return command.Response{Err: err}, true
		}
		r := a.request
		r.Commands = a.commands
		a.caller.Grown = false
		replies, err := a.send(r)
		a.end(r.Large || a.caller.Grown)
		if err == nil {
			return command.Response{Replies: replies}, true
		}

		a.incomplete++
		if database, patterns := unlistedIn(err); len(patterns) > 0 {
			err = a.list(database, patterns)
		} else {
			lacked++
			err = a.addKeys(err)
		}
		if err != nil {
			return command.Response{Err: err}, true
		}
	}
	return command.Response{}, false
}

// addKeys adds the undeclared keys that the error of an attempt names. It returns any other error.
func (a *attempts) addKeys(failure error) (err error) {
	r := a.request
	r.Commands = a.commands
	if r.Large {
		a.caller.Task.Leave()
		defer a.caller.Task.Return()
	}
	a.commands, err = command.Repeat(r, failure, a.caller.Permissions)
	return err
}

// tryGroup runs the request as a group, and again if it must be a large one or lacks a listing. final is
// false if nothing was executed, and attempts outside a group may succeed.
func (a *attempts) tryGroup() (answer command.Response, final bool) {
	for {
		if err := a.begin(); err != nil {
			return command.Response{Err: err}, true
		}
		answer, answered := a.sendGroup()
		if answered {
			return answer, true
		}

		err := answer.Err
		database, patterns := unlistedIn(err)
		switch {
		case len(patterns) > 0:
			a.incomplete++
			if err := a.list(database, patterns); err != nil {
				return command.Response{Err: err}, true
			}
		case command.Outgrown(err) && !a.request.Large:
			a.request.Large = true
		case command.Outgrown(err), txn.IsBehindLarge(err):
			return answer, true
		default:
			a.groupIsFutile = errors.As(err, new(*command.Incomplete))
			return command.Response{}, false
		}
	}
}

// sendGroup makes one attempt as a group. If that is not answered, nothing was executed, and the answer
// has the reason.
func (a *attempts) sendGroup() (answer command.Response, answered bool) {
	if a.request.Large {
		a.caller.Task.Leave()
		defer a.caller.Task.Return()
	}
	group := route.Pipeline{Requests: []message.Request{a.request}, Grouped: true}
	placed := a.store.Executor.Place(a.caller, &group, nil)
	a.end(a.request.Large)
	if len(placed) == 0 && group.Failure() == route.ErrNoCoordinator { //nolint:errorlint // errors.Is would only compare the codes
		return a.sendToCoordinator()
	}
	if len(placed) == 0 {
		a.groupFailure = group.Failure()
		return command.Response{Err: a.groupFailure}, false
	}
	answer.Replies, answer.Err = placed[0].Wait()
	return answer, true
}

// sendToCoordinator is like [attempts.sendGroup] on a node that is the primary of no partition. It sends
// the request with the client's rights, so that its primary can run it as a group.
func (a *attempts) sendToCoordinator() (answer command.Response, answered bool) {
	r := a.request
	r.Prefixes = []string{""} // all keys
	if rights, ok := a.caller.Permissions.(pubsub.Permissions); ok {
		if prefixes := rights.User().Prefixes; len(prefixes) > 0 {
			r.Prefixes = prefixes
		}
	}
	a.caller.Grown = false
	answer.Replies, answer.Err = a.send(r)
	a.end(r.Large || a.caller.Grown)
	a.groupFailure = answer.Err

	_, unlisted := unlistedIn(answer.Err)
	return answer, len(unlisted) == 0
}

func hasKey(a message.Args) bool { return command.Lookup(a[0]).FirstKey(a) != nil }
