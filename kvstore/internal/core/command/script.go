package command

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// OpScript is the operation of a script that may write.
const OpScript api.Op = "script"

// Scripts runs the scripts of a request.
type Scripts interface {
	// Run returns the reply of a script. An error undoes the request.
	Run(s *Script) (message.Reply, error)
	// Admit returns an error if the partition of a key has no room for the operation.
	Admit(op api.Op, key []byte) error
	// Overdue reports whether the evaluation has run for so long that a group should begin no further
	// script. Its members would otherwise all wait for the slow ones among them.
	Overdue() bool
}

// scriptRuns is what a transaction keeps from the scripts that have run in it.
type scriptRuns struct {
	// replyItems is how much of [message.MaxItems] the replies of the request have used or may use. The
	// next script gets the rest. It is 0 before the first script.
	replyItems int
	// undeclared has an error for each script that has used keys which the request lacks. It is only
	// filled for a request that [Request.Extends]. These keys have appeared absent, so the effects of the
	// transaction are only a guess at those of the next run.
	undeclared []error
}

// Script is a script in a transaction. Its commands run in a transaction of their own, whose
// effects pass to the request when the script has returned.
type Script struct {
	Source     []byte
	Keys, Args message.Args
	// Seed decides the random numbers. If it is 0, [Scripts.Run] sets it.
	Seed uint64
	// ReadOnly refuses commands that write. [Scripts.Run] may set it.
	ReadOnly bool
	// MaxItems limits the items of the reply, at all levels together.
	MaxItems int
	// Alone is set if the script is the only command of its request.
	Alone bool

	// outer is the transaction of the request, and inner that of the script.
	outer *Tx
	inner Tx
	keys  keyUse
	// published has the three words of each PUBLISH of the run.
	published      []reply
	publishedBytes int
}

// These values of the detail "reason" mark errors of scripts. The message of both begins with an
// error code of Redis.
const (
	ReasonScript = "script"
	// ReasonReadOnly is for a script that has failed after it tried to write and could not.
	ReasonReadOnly = "script_read_only"
)

// ScriptError returns the error of a script. The text begins with an error code of Redis.
func ScriptError(format string, args ...any) *api.Error {
	return refuse(format, args...).With("reason", ReasonScript)
}

// ErrNoScript is returned for a digest whose script the client's node does not know.
var ErrNoScript = ScriptError("NOSCRIPT No matching script. Please use EVAL.")

// ReadOnlyText is the error of a command that writes in a script that may not.
const ReadOnlyText = "ERR Write commands are not allowed from read-only scripts."

// noScript runs EVALSHA. The client's node replaces that with EVAL if it knows the script.
func noScript(*Tx, args) (reply, error) { return reply{}, ErrNoScript }

// FirstScript returns the source of the first script of a request, or nil.
func (r *Request) FirstScript() []byte {
	for _, a := range r.Commands {
		if Lookup(a[0]).Keys.Counted {
			return a[1]
		}
	}
	return nil
}

// eval implements EVAL source numkeys [key ...] [arg ...], and its variants.
func eval(tx *Tx, a args) (reply, error) {
	spec := lookup(a[0])
	keys, err := countedKeys(a)
	if err != nil {
		return reply{}, err
	}
	s := &Script{
		Source:   a[1],
		Keys:     keys,
		Args:     a[3+len(keys):],
		ReadOnly: !spec.Writes(),
		Alone:    len(tx.request.Commands) == 1,
		outer:    tx,
		keys:     keyUse{given: keys},
	}
	if isRepetition(spec) {
		valid := s.takeRepetition()
		if !valid {
			return reply{}, ErrSyntax
		}
	}
	if tx.host.Scripts == nil {
		return reply{}, refuse("this node runs no scripts")
	}
	if tx.scripts.replyItems == 0 { // room for the replies of the other commands
		for _, other := range tx.request.Commands {
			tx.scripts.replyItems += len(other)
		}
	}
	s.MaxItems = message.MaxItems - tx.scripts.replyItems
	tx.latest = true // two reads of one key must not see a commit between them
	r, err := tx.host.Scripts.Run(s)
	if tx.failure == nil && len(s.keys.missing) > 0 {
		isThis := func(other args) bool { return &other[0] == &a[0] }
		undeclared := s.errUndeclared(slices.IndexFunc(tx.request.Commands, isThis))
		if tx.request.Extends { // the later scripts run on these writes, and so find their keys too
			tx.scripts.undeclared = append(tx.scripts.undeclared, undeclared)
			s.keep()
			return reply{}, nil
		}
		tx.failure = undeclared
	}
	if tx.failure != nil || err != nil {
		return reply{}, err
	}
	r = s.withMessages(r)
	tx.scripts.replyItems += countItems(r)
	s.keep()
	return r, nil
}

// Begin begins a run of the script, and drops the effects of an earlier one.
func (s *Script) Begin() {
	s.published = nil
	s.publishedBytes = 0
	s.inner = s.outer.nested((*outerView)(s))
	s.inner.random = rand.NewPCG(s.Seed, 0)
}

// Written returns the memory of the effects and the messages so far.
func (s *Script) Written() int { return s.inner.written + s.publishedBytes }

// keep passes the last state of each written key to the request.
func (s *Script) keep() {
	for _, e := range s.inner.effects {
		if pagekey.Is(e.Key) {
			s.outer.writePage(e)
			continue
		}
		last := s.inner.storedEntry(e.Key)
		if !last.known {
			continue // an earlier effect has passed the key
		}
		if last.Found {
			s.outer.put(s.outer.storedEntry(e.Key), last.Type, last.Data, last.Expires)
		} else {
			s.outer.delete(s.outer.storedEntry(e.Key))
		}
		last.known = false
	}
}

// outerView is the [Source] of a script: the selected database, as the request sees it.
type outerView Script

func (s *outerView) Item(stored []byte, want Want) (item Item, err error) {
	key := stored[1:]
	switch {
	case s.keys.isMissing(key):
		item = Item{} // it appears absent, and the request is repeated with it
	case want.Value:
		item = s.outer.Get(key)
	default:
		item = s.outer.Metadata(key)
	}
	if s.outer.refusal != nil {
		return Item{}, s.outer.refusal
	}
	return item, s.outer.failure
}

func (*outerView) Absence([]byte) string { return "" }

func failed(text string) reply { return reply{Kind: message.Error, Bytes: []byte(text)} }

// Call executes a command for the script, which does not change the arguments afterwards. A command
// that fails replies with a [message.Error]. An error must end the script.
func (s *Script) Call(a args) (reply, error) {
	spec := lookup(a[0])
	switch {
	case spec == nil && (Is(a[0], "PUBLISH") || Is(a[0], "SPUBLISH")):
		return s.publish(a)
	case spec == nil:
		return s.callWithoutRow(a), nil
	case spec.Internal():
		return failed(unknownText), nil
	case !spec.Takes(len(a)):
		return failed(wrongArityText), nil
	case spec.Keys.Counted:
		return failed("ERR This Redis command is not allowed from script"), nil
	case leavesDatabase(spec, a):
		return failed(Unsupported + "This Redis command is not allowed from script: a script stays in its database"), nil
	case s.outer.host.BeforeCollections && spec.needsCollections():
		return failed(Wording(ErrBeforeCollections)), nil
	case spec.Writes() && s.ReadOnly:
		return failed(ReadOnlyText), nil
	}
	for key := range spec.KeysOf(a) {
		if err := CheckKey(key); err != nil {
			return failed(Wording(err)), nil
		}
		if err := s.keys.use(key); err != nil {
			return reply{}, err
		}
	}
	return s.run(spec, a)
}

const (
	unknownText    = "ERR Unknown Redis command called from script"
	wrongArityText = "ERR Wrong number of args calling Redis command from script"
)

// callWithoutRow replies to a command that is not in the table. A script has TIME, PING and ECHO too.
func (s *Script) callWithoutRow(a args) reply {
	name := a[0]
	switch {
	case len(a) == 1 && Is(name, "TIME"):
		now := s.inner.now
		date := int64(cmp.Or(s.outer.firstRun, now.Clock)) + now.DayOffset
		seconds := strconv.FormatInt(date/1000, 10)
		micros := strconv.FormatInt(date%1000*1000, 10)
		return message.List(message.Value(seconds), message.Value(micros))
	case len(a) == 1 && Is(name, "PING"):
		return message.Word("PONG")
	case len(a) == 2 && (Is(name, "ECHO") || Is(name, "PING")):
		return message.Value(a[1])
	case RedisHas(name):
		return failed(fmt.Sprintf(Unsupported+"Unknown Redis command called from script: scripts on this server have no '%s'", name))
	default:
		return failed(unknownText)
	}
}

// leavesDatabase reports whether a command names a database. Only the client's node knows the rights
// to it.
func leavesDatabase(spec *Spec, a args) bool {
	_, _, names := spec.Target(a)
	return names
}

// run runs a command that has passed the checks, and asks for disk space for what it stores.
func (s *Script) run(spec *Spec, a args) (reply, error) {
	tx := &s.inner
	earlier := len(tx.effects)
	r, err := tx.runCommand(spec, a)
	switch {
	case tx.failure != nil:
		return reply{}, tx.failure
	case tx.refusal != nil:
		return reply{}, tx.refusal
	case err != nil:
		return failed(Wording(err)), nil
	}
	for _, e := range tx.effects[earlier:] {
		if e.Kind != effect.Set {
			continue
		}
		s.outer.failure = s.outer.host.Scripts.Admit(spec.Op, NameOf(e.Key))
		if s.outer.failure != nil {
			return reply{}, s.outer.failure
		}
	}
	return r, nil
}
