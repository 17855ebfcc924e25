package command

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// OpScript is the [Spec.Op] of the commands that run a script which may write, such as EVAL.
const OpScript api.Op = "script"

// Scripts runs the scripts of a request. The node that evaluates the request provides it, because this
// package has no interpreter and no clock.
type Scripts interface {
	// Run runs a script, and returns its reply. An error undoes the request.
	Run(s *Script) (message.Reply, error)
	// Admit returns an error if the disks of a key's partition are too full for a write of the kind
	// op. A script asks for each value that it stores, because its writes are not known beforehand.
	Admit(op api.Op, key []byte) error
	// SameDisks reports whether the same nodes store all these keys.
	SameDisks(keys [][]byte) bool
	// Overdue reports whether the evaluation has run for so long that a [Group] should start no
	// further script. The group then fails, and its members run in smaller groups, so that fast ones
	// need not wait for slow ones.
	Overdue() bool
	// Replicas returns how many replicas beside the primary have each acknowledged write, at least.
	Replicas() int
}

// scriptRuns is what a [Tx] records about the scripts that have run in it.
type scriptRuns struct {
	// replyItems is how many items the replies to the request have so far, with an estimate for those
	// of the commands that are no scripts. All replies together may have [limits.Request.Items], so the
	// next script may return the difference. It is 0 before the first script.
	replyItems int
	// undeclared has an error for each script that has used keys which its command does not name.
	// These keys were not locked, so the effects of the Tx must not be committed. It is
	// only filled if the request has [Request.Extends]. Any other request fails at the first such
	// script.
	undeclared []error
	// missingBytes is the memory of the keys in these errors. nextCommand is the index in the request
	// after the last of these scripts.
	missingBytes, nextCommand int
	// shared is the result of [SharedBy].
	shared any
}

// Script is a program that a request runs, as its interpreter sees it. The interpreter calls
// [Script.Begin], and then [Script.Call] for each command of the program. These run in a nested [Tx],
// whose writes pass to the request only when the script has returned without an error.
type Script struct {
	Source     []byte
	Keys, Args message.Args
	// Seed seeds the random numbers, so that a script which is run again draws the same ones. If it is 0,
	// [Scripts.Run] chooses it.
	Seed uint64
	// ReadOnly tells the interpreter to refuse commands that write, as in EVAL_RO. [Scripts.Run] also sets
	// it if the script declares itself read-only.
	ReadOnly bool
	// MaxItems limits the number of items in the script's reply, including those of nested lists.
	MaxItems int
	// Alone is set if the script is the only command of its request. Otherwise [Scripts.Run] first lets
	// other clients run, so that a MULTI with many scripts does not delay them.
	Alone bool
	// Lacks is set by the interpreter if the script needs something other than keys that the client's node
	// can add to the request. It returns the error that asks for that: see [ErrUndeclaredKeys].
	Lacks func() error

	// outer is the Tx of the request, and inner the nested one of the script.
	outer *Tx
	inner Tx
	keys  keyUse
}

// These values of an error's detail "reason" mark it as that of a script. Its message then already
// begins with an error code of Redis, such as ERR, so [Wording] adds none.
const (
	ReasonScript = "script"
	// ReasonReadOnly is for a read-only script that has failed after it tried to write. If a client has
	// no right to write, its node sends each EVAL on as EVAL_RO. That node recognizes this reason, and
	// tells the client about the missing right instead.
	ReasonReadOnly = "script_read_only"
)

// ScriptError returns the error of a script. The text begins with an error code of Redis.
func ScriptError(format string, args ...any) *api.Error {
	return reject(format, args...).With("reason", ReasonScript)
}

// ErrNoScript is the response to EVALSHA if the node to which the client is connected does not know the
// script.
var ErrNoScript = ScriptError("NOSCRIPT No matching script. Please use EVAL.")

// noScript implements EVALSHA, and always fails. A primary keeps no scripts: the client's node
// replaces EVALSHA with EVAL, or rejects it. So only a request that was not prepared there gets here.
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
	spec := Lookup(a[0])
	keys, err := countedKeys(a)
	if err != nil {
		return reply{}, err
	}
	if tx.scripts == nil {
		tx.scripts = new(scriptRuns)
	}
	s := &Script{
		Source:   tx.request.sourceOf(a),
		Keys:     keys,
		Args:     a[3+len(keys):],
		Seed:     tx.dryRuns().scriptSeed(),
		ReadOnly: !spec.Writes(),
		Alone:    len(tx.request.Commands) == 1,
		outer:    tx,
	}
	if isRepetition(spec) {
		valid := s.takeRepetition()
		if !valid {
			return reply{}, ErrSyntax
		}
	}
	s.keys = keyUse{
		given:     keys,
		keysLeft:  tx.limits.Undeclared - (len(keys) - len(s.Keys)),
		bytesLeft: tx.limits.Arguments - tx.scripts.missingBytes,
	}
	if tx.host.Scripts == nil {
		return reply{}, reject("this node runs no scripts")
	}
	if tx.scripts.replyItems == 0 {
		tx.scripts.replyItems = estimateItems(tx.request.Commands)
	}
	s.MaxItems = tx.limits.Items - tx.scripts.replyItems
	// Make the script see writes that are not committed yet, even if it only reads one key: see
	// [Want.Latest]. It may read that key twice, first the metadata and then the value. If it saw only
	// committed writes, a commit between the two reads could show it two different states.
	tx.latest = true
	r, err := tx.host.Scripts.Run(s)
	s.inner.pages.budget.Close()
	if len(s.keys.missing) > 0 && errors.Is(tx.failure, errBadGuess) {
		tx.fail(nil)
	}
	if tx.failure == nil && s.Incomplete() {
		s.drop(a, err)
		return reply{}, nil
	}
	if tx.failure != nil || err != nil {
		return reply{}, err
	}
	tx.scripts.replyItems += countItems(r)
	s.keep()
	return r, nil
}

// estimateItems returns how many items the replies to some commands may need, without the lists of scripts.
// One limit counts the items of all replies to a request, so a script must leave room for the others.
// The estimate is one item for each argument, as MGET needs.
func estimateItems(commands []args) (items int) {
	for _, a := range commands {
		if Lookup(a[0]).Keys.Counted {
			items++
		} else {
			items += len(a)
		}
	}
	return items
}

// Incomplete reports whether the script has used a key that its command does not name, or [Script.Lacks]
// something else. The request will then run again, so the reply of this run does not matter.
func (s *Script) Incomplete() bool {
	return len(s.keys.missing) > 0 || s.keys.overflow != nil || s.Lacks != nil
}

// drop ends a run that is [Script.Incomplete], and makes sure that its writes are not committed. a is the
// script's command, and err the error of the run, or nil.
func (s *Script) drop(a args, err error) {
	tx := s.outer
	var failure error
	switch {
	case s.keys.overflow != nil:
		failure = s.keys.overflow
	case tx.willGrow(err):
		failure = err
	case len(s.keys.missing) == 0: // otherwise what it lacks may follow from wrong data
		failure = s.Lacks()
	case !tx.request.Extends:
		failure = s.errUndeclared(tx.indexOf(a))
	default:
		// The request's [Group] will run it again with the missing keys. Still keep this script's writes
		// and go on, so that the later scripts reveal now which undeclared keys they need.
		tx.scripts.undeclared = append(tx.scripts.undeclared, s.errUndeclared(tx.indexOf(a)))
		tx.scripts.missingBytes = tx.limits.Arguments - s.keys.bytesLeft
		s.keep()
		return
	}
	// A request that may gain keys can be part of a pipeline, whose later requests must not overtake its
	// repetition. So its whole group fails.
	if tx.request.Extends {
		tx.fail(failure)
	} else {
		tx.failure = failure
	}
}

// indexOf returns the index in the request of the command that is running.
func (tx *Tx) indexOf(a args) int {
	isThis := func(other args) bool { return &other[0] == &a[0] }
	first := tx.scripts.nextCommand
	i := first + slices.IndexFunc(tx.request.Commands[first:], isThis)
	tx.scripts.nextCommand = i + 1
	return i
}

// Begin starts a run of the script, and drops the writes of any earlier one. The
// interpreter may need several runs, for example a second one with higher limits.
func (s *Script) Begin() {
	s.inner = s.outer.nested((*outerView)(s))
	s.inner.random = rand.NewPCG(s.Seed, 0)
}

// keep passes the writes of the script to the [Tx] of its request. For each key, it passes only the
// last state. So a script that increments a counter a thousand times logs one write.
func (s *Script) keep() {
	for _, e := range s.inner.effects {
		if pagekey.Is(e.Key) {
			s.outer.writePage(e)
			continue
		}
		last := s.inner.storedEntry(e.Key)
		// A key may have several effects. The first one passes on its final state, and clears known
		// below, so that the others are skipped.
		if !last.known {
			continue
		}
		switch before := s.outer.storedEntry(e.Key); {
		case last.Type.IsCollection() && before.Found && before.Type == last.Type:
			s.outer.edit(before, last.Data, last.Expires) // the scripts of a MULTI log the head of a queue once
		case last.Found:
			s.outer.put(s.outer.storedEntry(e.Key), last.Type, last.Data, last.Expires)
		default:
			s.outer.delete(s.outer.storedEntry(e.Key))
		}
		last.known = false
	}
}

// outerView is the [Source] from which a script reads. It has the keys of the selected database, with
// the writes of the request's earlier commands.
type outerView Script

func (s *outerView) Item(stored []byte, want Want) (item Item, err error) {
	key := stored[1:]
	switch {
	case s.keys.isMissing(key) && !(*Script)(s).guess(stored, want):
		item = Item{} // an undeclared key appears absent, and the script will run again with it
	case want.Value:
		item = s.outer.Get(key)
	default:
		item = s.outer.Metadata(key)
	}
	if s.outer.rejection != nil {
		return Item{}, s.outer.rejection
	}
	return item, s.outer.failure
}

// Absence implements [Source]. Only WATCH needs its result, and scripts cannot watch keys.
func (*outerView) Absence([]byte) string { return "" }

// Call executes a command of the script. The caller has checked the number of arguments with [Spec.Takes], and
// must not change them afterwards. If the command fails, as with WRONGTYPE, the reply is a [message.Error],
// which the script may handle. If Call returns an error, the interpreter must end the script.
func (s *Script) Call(spec *Spec, a args) (reply, error) {
	for key := range spec.KeysOf(a) {
		if err := CheckKey(key); err != nil {
			return errorReply(err), nil
		}
		s.keys.use(key, s.Limits())
		if s.keys.overflow != nil {
			return reply{}, s.keys.overflow
		}
	}
	r, err := s.dispatch(spec, a)
	switch {
	case s.inner.failure != nil:
		return reply{}, s.inner.failure
	case s.inner.rejection != nil:
		return reply{}, s.inner.rejection
	case err != nil:
		return s.Rejected(err)
	default:
		return r, nil
	}
}

// dispatch is like [Tx.dispatch] for a command of the script.
func (s *Script) dispatch(spec *Spec, a args) (reply, error) {
	tx := &s.inner
	if tx.transaction != nil {
		return tx.transaction.runCall(tx, spec, a)
	}
	return tx.runCommand(spec, a)
}

// Rejected returns the result of [Script.Call] for a command that has failed. The script may catch the
// error, unless the request will be retried as a large one, in which the command may succeed.
func (s *Script) Rejected(err error) (reply, error) {
	if s.outer.willGrow(err) {
		return reply{}, err
	}
	return errorReply(err), nil
}

func errorReply(err error) reply { return reply{Kind: message.Error, Bytes: []byte(Wording(err))} }

// Fail ends the evaluation of the script's request without an outcome, unless it has failed already.
func (s *Script) Fail(err error) { s.outer.failure = cmp.Or(s.outer.failure, err) }
