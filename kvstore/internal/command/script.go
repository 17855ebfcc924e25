package command

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// OpScript is the [Spec.Op] of the commands that run a script which may write, such as EVAL.
const OpScript api.Op = "script"

// Scripts runs Lua scripts for the commands of a request. The node that evaluates the request provides
// it, because this package has no interpreter and no clock.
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
	// Need not wait for slow ones.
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
	// work is that of the scripts that have ended.
	work scriptWork
	// listings has the decoded [message.Request.Listings], once a script has called KEYS.
	listings map[listingName]args
	// receivers is the result of [Script.Receivers].
	receivers map[Channel]int
}

// Script is one Lua script that a request runs, as the interpreter sees it. The interpreter calls
// [Script.Begin], and then [Script.Call] for each redis.call. These commands run in a nested [Tx],
// whose writes pass to the request only when the script has returned without an error.
type Script struct {
	Source     []byte
	Keys, Args message.Args
	// Seed seeds the random numbers, so that a script which is run again draws the same ones. If it is 0,
	// [Scripts.Run] chooses it.
	Seed uint64
	// ReadOnly makes commands that write fail, as in EVAL_RO. [Scripts.Run] also sets it if the script
	// declares itself read-only.
	ReadOnly bool
	// MaxItems limits the number of items in the script's reply, including those of nested lists.
	MaxItems int
	// Alone is set if the script is the only command of its request. Otherwise [Scripts.Run] first lets
	// other clients run, so that a MULTI with many scripts does not delay them.
	Alone bool

	// outer is the Tx of the request, and inner the nested one of the script.
	outer *Tx
	inner Tx
	keys  keyUse
	// unlisted has the patterns of KEYS for which the request has no listing: see listing.go.
	// unlistedBytes is their size.
	unlisted      map[string]bool
	unlistedBytes int
	work          scriptWork
	room          scriptRoom
	// published has the name, the channel and the message of each PUBLISH or SPUBLISH in this run.
	// publishedBytes is their size.
	published      []reply
	publishedBytes int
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

// ReadOnlyText is the error that a read-only script gets for a command that writes.
const ReadOnlyText = "ERR Write commands are not allowed from read-only scripts."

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
	tx.failure = s.checkRoom()
	if tx.failure != nil {
		return reply{}, nil //nolint:nilerr // a failure of the Tx ends the whole evaluation
	}
	r = s.withMessages(r)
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

// Incomplete reports whether the script has used a key that its command does not name, or called KEYS
// without a listing. The request will then run again, so the reply of this run does not matter.
func (s *Script) Incomplete() bool {
	return len(s.keys.missing) > 0 || s.keys.overflow != nil || len(s.unlisted) > 0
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
	case len(s.keys.missing) == 0: // otherwise the patterns may come from wrong data
		failure = s.errUnlisted()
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

// Begin starts a run of the script, and drops the writes and messages of any earlier one. The
// interpreter may need several runs, for example a second one with higher limits.
func (s *Script) Begin() {
	s.published = nil
	s.publishedBytes = 0
	s.work = scriptWork{}
	s.room = scriptRoom{}
	s.inner = s.outer.nested((*outerView)(s))
	s.inner.random = rand.NewPCG(s.Seed, 0)
}

// Written returns about how many bytes the script's writes and published messages take so far. The
// interpreter counts them against the script's memory limit.
func (s *Script) Written() int { return s.inner.written + s.publishedBytes }

// keep passes the writes of the script to the [Tx] of its request. For each key, it passes only the
// last state. So a script that increments a counter a thousand times logs one write.
func (s *Script) keep() {
	s.outer.scripts.work = s.outer.scripts.work.plus(s.work)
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

func failed(text string) reply { return reply{Kind: message.Error, Bytes: []byte(text)} }

// Call executes one redis.call or redis.pcall of the script. The caller must not change the arguments
// afterwards. If the command fails, as with WRONGTYPE, the reply is a [message.Error], which the
// script may handle. If Call returns an error, the interpreter must end the script.
func (s *Script) Call(a args) (reply, error) {
	spec := Lookup(a[0])
	switch {
	case spec == nil && publishes(a):
		return s.publish(a)
	case spec == nil && Is(a[0], "KEYS"):
		return s.listKeys(a)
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
	case spec.Writes() && s.ReadOnly:
		return failed(ReadOnlyText), nil
	}
	for key := range spec.KeysOf(a) {
		if err := CheckKey(key); err != nil {
			return failed(Wording(err)), nil
		}
		s.keys.use(key, s.Limits())
		if s.keys.overflow != nil {
			return reply{}, s.keys.overflow
		}
	}
	return s.run(spec, a)
}

const (
	unknownText    = "ERR Unknown Redis command called from script"
	wrongArityText = "ERR Wrong number of args calling Redis command from script"
)

// callWithoutRow replies to a script's command that is not in the command [table]. It implements TIME,
// WAIT, PING and ECHO, which use no keys, and replies with an error to all others.
func (s *Script) callWithoutRow(a args) reply {
	name := a[0]
	switch {
	case len(a) == 1 && Is(name, "TIME"):
		now := s.inner.now
		if t := s.inner.transaction; t != nil {
			now.Clock = cmp.Or(t.firstRun, now.Clock)
		}
		date := int64(now.Clock) + now.DayOffset
		seconds := strconv.FormatInt(date/1000, 10)
		micros := strconv.FormatInt(date%1000*1000, 10)
		return message.List(message.Value(seconds), message.Value(micros))
	case Is(name, "WAIT"):
		return s.wait(a)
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

// wait implements WAIT numreplicas timeout. As in Redis since 7.2, it does not wait in a script. It need
// not either, because the request is acknowledged only when all in-sync replicas have its writes.
func (s *Script) wait(a args) reply {
	if len(a) != 3 {
		return failed(wrongArityText)
	}
	if _, err := Integer(a[1]); err != nil {
		return failed(Wording(err))
	}
	switch timeout, err := Integer(a[2]); {
	case err != nil:
		return failed("ERR timeout is not an integer or out of range")
	case timeout < 0:
		return failed("ERR timeout is negative")
	default:
		return message.Number(s.outer.host.Scripts.Replicas())
	}
}

// leavesDatabase reports whether a command names a database, as MOVE and COPY with DB do. A script may
// not run those. Only the client's node knows which databases the client may use, and the script may
// run on another node.
func leavesDatabase(spec *Spec, a args) bool {
	_, _, names := spec.Target(a)
	return names
}

// run runs a command of the script that has passed the checks of [Script.Call]. If the command stores
// a value and the disks are too full for it, the whole request fails.
func (s *Script) run(spec *Spec, a args) (reply, error) {
	tx := &s.inner
	earlier := len(tx.effects)
	r, err := s.dispatch(spec, a)
	switch {
	case tx.failure != nil:
		return reply{}, tx.failure
	case tx.rejection != nil:
		return reply{}, tx.rejection
	case err != nil:
		return s.rejected(err)
	case s.Incomplete(): // its writes will be dropped
		return r, nil
	}
	if err := s.admit(spec, a, r, tx.effects[earlier:]); err != nil {
		s.outer.failure = err
		return reply{}, err
	}
	return r, nil
}

// dispatch is like [Tx.dispatch] for a command of the script.
func (s *Script) dispatch(spec *Spec, a args) (reply, error) {
	tx := &s.inner
	if tx.transaction != nil {
		return tx.transaction.runCall(tx, spec, a)
	}
	return tx.runCommand(spec, a)
}

// rejected returns the result of [Script.Call] for a command that has failed. The script may catch the
// error, unless the request will be retried as a large one, in which the command may succeed.
func (s *Script) rejected(err error) (reply, error) {
	if s.outer.willGrow(err) {
		return reply{}, err
	}
	return failed(Wording(err)), nil
}
