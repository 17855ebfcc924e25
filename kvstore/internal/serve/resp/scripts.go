package resp

import (
	"cmp"
	"errors"
	"hash/maphash"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/script"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

var scriptSubcommands = map[string]*int{"load": new(3), "exists": new(-3), "flush": new(-2), "kill": new(2), "help": new(2)}

// script implements SCRIPT, for the scripts that this node knows.
func (c *client) script(a args) (reply, error) {
	sources := c.server.scripts.sources
	switch strings.ToLower(string(a[1])) {
	case "load":
		digest, err := sources.Load(c.caller.Task, time.Now().Add(c.server.opts.Timeout), a[2])
		return message.Value(digest), err
	case "exists":
		known := message.List()
		for _, digest := range a[2:] {
			_, ok := sources.Find(digest)
			known.Items = append(known.Items, message.Flag(ok))
		}
		return known, nil
	case "flush":
		if !validFlushOptions(a[2:]) {
			return reply{}, refusal("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
		}
		if err := mayWrite(&c.caller); err != nil {
			return reply{}, err
		}
		sources.Flush()
		return message.OK, nil
	case "kill": // scripts end by their limits
		return reply{}, refusal("NOTBUSY No scripts in execution right now.")
	default:
		return message.List(message.Word("SCRIPT LOAD <script> | EXISTS <sha1> [<sha1> ...] | FLUSH [ASYNC|SYNC] | KILL | HELP")), nil
	}
}

// loadEarly loads the script of a SCRIPT LOAD in a transaction, so that later commands of the
// transaction can use it. EXEC reports the error.
func (c *client) loadEarly(cmd *row, a args) {
	if cmd.Name == "script" && command.Is(a[1], "LOAD") {
		_, _ = c.script(a)
	}
}

func mayWrite(caller *route.Caller) error {
	if caller.Rights == nil {
		return nil
	}
	return caller.Rights.Check(api.RoleReadWrite)
}

const (
	// maxAttempts limits how often a request runs while its scripts use new keys.
	maxAttempts = 64
	// freeAttempts is the number of attempts that keep no locks between them.
	freeAttempts = 2
	// unstableFor is how long a script that has needed more skips these attempts.
	unstableFor = 2 * time.Second
)

// scripts is a [Store] that prepares the scripts in requests, and repeats a request whose script has
// used undeclared keys. Only this node knows the client's rights and the scripts that it has loaded.
type scripts struct {
	Store
	sources *script.Sources
	// unstable has the scripts whose keys change from run to run, by their hashes. One that names a
	// key by a counter is such a script, if several clients run it.
	unstable [64]atomic.Pointer[unstableScript]
	seed     maphash.Seed
}

type unstableScript struct {
	hash  uint64
	until time.Time
}

func withScripts(store Store) *scripts {
	return &scripts{Store: store, sources: script.NewSources(), seed: maphash.MakeSeed()}
}

func isScript(a args) bool {
	return len(a) > 2 && len(a[0]) >= len("eval") && command.Is(a[0][:len("eval")], "eval")
}

func (s *scripts) Do(caller *route.Caller, r message.Request) ([]reply, error) {
	if !slices.ContainsFunc(r.Commands, isScript) {
		return s.Store.Do(caller, r)
	}
	return s.execute(caller, r, func(r message.Request) ([]reply, error) { return s.Store.Do(caller, r) })
}

// Place relies on the store to report undeclared keys before it places a request.
func (s *scripts) Place(caller *route.Caller, r message.Request) route.Placed {
	if !slices.ContainsFunc(r.Commands, isScript) {
		return s.Store.Place(caller, r)
	}
	var pending route.Placed
	replies, err := s.execute(caller, r, func(r message.Request) ([]reply, error) {
		placed := s.Store.Place(caller, r)
		if placed.Done() {
			return placed.Wait()
		}
		pending = placed
		return nil, nil
	})
	if pending != nil {
		return placedScript{Placed: pending, caller: caller}
	}
	return ended{replies: replies, err: err}
}

// DoTogether ends before a request whose script is unknown.
func (s *scripts) DoTogether(caller *route.Caller, requests []message.Request) ([]route.Answer, error) {
	for i := range requests {
		if !slices.ContainsFunc(requests[i].Commands, isScript) {
			continue
		}
		commands, err := s.prepare(caller, requests[i].Commands)
		if err != nil && i == 0 {
			return []route.Answer{{Err: err}}, nil
		}
		if err != nil {
			requests = requests[:i]
			break
		}
		requests[i].Commands = commands
	}
	answers, err := s.Store.DoTogether(caller, requests)
	for i := range answers {
		answers[i].Err = explain(caller, answers[i].Err)
	}
	return answers, err
}

// execute makes attempts until the scripts have all their keys. If these keep changing, one attempt
// locks the keys, and adds the others to its locks.
func (s *scripts) execute(caller *route.Caller, r message.Request, attempt func(message.Request) ([]reply, error)) ([]reply, error) {
	// The attempts change these fields of the caller.
	elsewhere := caller.Elsewhere
	timeout := caller.Timeout
	defer func() {
		caller.Elsewhere = elsewhere
		caller.Timeout = timeout
	}()
	commands, err := s.prepare(caller, r.Commands)
	if err != nil {
		return nil, err
	}
	r.Commands = commands
	if !slices.ContainsFunc(commands, hasKey) {
		caller.Elsewhere = route.Forward // MOVED needs a key
	}
	deadline := time.Now().Add(timeout)
	firstScript := commands[slices.IndexFunc(commands, isScript)]
	hash := maphash.Bytes(s.seed, firstScript[1])
	slot := &s.unstable[hash%uint64(len(s.unstable))]
	lockedAttempt := freeAttempts + 1
	if isUnstable(slot, hash) {
		lockedAttempt = 1
	}
	for n := 1; ; n++ {
		if n == lockedAttempt {
			// The keys of the earlier attempts are outdated, so this one begins with the declared ones.
			answers, err := s.Store.DoTogether(caller, []message.Request{{Commands: commands}})
			if len(answers) > 0 {
				return answers[0].Replies, explain(caller, answers[0].Err)
			}
			caller.Timeout = time.Until(deadline)
			if caller.Timeout < timeout/8 {
				return nil, api.Errorf(api.CodeUnavailable, "the script was not executed: %v", err)
			}
		}
		replies, err := attempt(r)
		if err == nil {
			if known := slot.Load(); known != nil && known.hash == hash && n < lockedAttempt {
				slot.Store(nil)
			}
			return replies, nil
		}
		next, final := command.Repeat(r.Commands, err, caller.Rights)
		if final != nil {
			return nil, explain(caller, final)
		}
		if n == freeAttempts {
			slot.Store(markUnstable(hash))
		}
		r.Commands = next
		caller.Elsewhere = route.Forward // a cluster client would return to the primary of the declared keys
		caller.Timeout = time.Until(deadline)
		if n == maxAttempts || caller.Timeout <= 0 {
			return nil, err
		}
	}
}

// isUnstable reports whether a script skips the free attempts. Now and then one request does not,
// to find out whether that is still needed.
func isUnstable(slot *atomic.Pointer[unstableScript], hash uint64) bool {
	known := slot.Load()
	if known == nil || known.hash != hash {
		return false
	}
	if time.Now().Before(known.until) {
		return true
	}
	return !slot.CompareAndSwap(known, markUnstable(hash))
}

func markUnstable(hash uint64) *unstableScript {
	return &unstableScript{hash: hash, until: time.Now().Add(unstableFor)}
}

func hasKey(a args) bool { return command.Lookup(a[0]).FirstKey(a) != nil }

// prepare returns commands in which each script has its source. The scripts of a client that may
// not write become read-only.
func (s *scripts) prepare(caller *route.Caller, commands []args) ([]args, error) {
	commands = slices.Clone(commands)
	for i, a := range commands {
		if !isScript(a) {
			continue
		}
		spec := command.Lookup(a[0])
		a = slices.Clone(a)
		if strings.HasPrefix(spec.Name, "evalsha") {
			source, found := s.sources.Find(a[1])
			if !found {
				return nil, command.ErrNoScript
			}
			a[1] = source
		} else {
			s.sources.Remember(a[1])
		}
		a[0] = eval
		if !spec.Writes() || errors.Is(mayWrite(caller), api.ErrForbidden) {
			a[0] = evalReadOnly
		}
		commands[i] = a
	}
	return commands, nil
}

var (
	eval         = []byte("eval")
	evalReadOnly = []byte("eval_ro")
)

// explain names the client's role as the reason, if that has made a script read-only.
func explain(caller *route.Caller, err error) error {
	if e, ok := errors.AsType[*api.Error](err); ok && e.Details["reason"] == command.ReasonReadOnly {
		return cmp.Or(mayWrite(caller), err)
	}
	return err
}

// placedScript is a request with scripts that has its place.
type placedScript struct {
	route.Placed
	caller *route.Caller
}

func (p placedScript) Wait() ([]reply, error) {
	replies, err := p.Placed.Wait()
	return replies, explain(p.caller, err)
}

// ended is a request of a pipeline that has its answer.
type ended struct {
	replies []reply
	err     error
}

func (e ended) Done() bool             { return true }
func (e ended) Size() int              { return message.Size(e.replies...) }
func (e ended) Wait() ([]reply, error) { return e.replies, e.err }
