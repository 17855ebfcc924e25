package command

import (
	"bytes"
	"errors"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Request is the request of a client after it has passed all checks that need no stored data. It also
// has what the command table says about its commands, for example that "SET a 1" writes the key a.
// [Request.Parse] makes one.
//
// Invariants:
//   - Each command has a [Spec], and a number of arguments that fits it. The client's rights cover it.
//   - Keys has every key that the commands name, and none is empty or too long.
//   - A request with an ID has no scripts. If Calls is set, the request has only one command.
type Request struct {
	message.Request
	Needs
	// Label names the request in metrics: the operation of its only command, or "batch".
	Label string

	// Operations is set if all commands are [Operations] of package api, and none is a command of Redis.
	Operations bool
	// OtherDatabases is set if a command may use a database other than 0.
	OtherDatabases bool
	// Calls is set if the command runs a method of an application's object: see [Call].
	Calls bool
	// Reserves is set if the commands are [api.OpReserve]. Such a request changes no key. It only
	// makes other writers of its keys wait for about a second.
	Reserves bool
	// HasScripts is set if a command is a script.
	HasScripts bool
	// Extends allows the request's [Group] to add keys to it. If a script uses keys that it has not
	// declared in KEYS, the group locks these too, and runs the script again: see [Group.Extend]. That
	// needs the client's rights to further keys. So it is set on the client's node, or if the request has
	// [message.Request.Prefixes].
	Extends bool

	// limits are those of [message.Request.Limits], unless [Request.LimitTo] has lowered them.
	limits *limits.Request
	// serial is set if the request has the command [Serial]. The partition then stores its answer in
	// place of the answer to the client's previous request.
	serial bool
	// owner is the argument of the command [Owner], or nil. It says whose reserved keys the request
	// may use.
	owner []byte
	// answerKey is the stored key under which the partition keeps the answer, so that it can answer a
	// retry without executing it again. It is set for a write with an ID, and for a [Call].
	answerKey []byte
	// rights are those of the client, or nil for all rights.
	rights Rights
	// refusal is the answer of a request from [Refused], which has no commands.
	refusal error
}

// Plan returns the plan that executes the request on the primary of the partition that has all its keys.
func (r *Request) Plan() Plan { return Plan{Needs: r.Needs, Work: r} }

// Parse checks the message of a client, and fills in r from it. It returns the first error that it
// finds. It reuses the memory of r.Keys, so that a small request needs no allocation.
func (r *Request) Parse(m message.Request, rights Rights) error {
	*r = Request{
		Request:        m,
		Needs:          Needs{Keys: r.Keys[:0]},
		Label:          "batch",
		Operations:     true,
		OtherDatabases: m.Database != 0,
		limits:         m.Limits(),
		rights:         rights,
	}
	if m.Database < 0 || m.Database >= api.Databases {
		return refuse("db: %d is out of range: use 0 to %d", m.Database, api.Databases-1)
	}
	if m.ID != nil && (m.ID.Client == "" || len(m.ID.Client) > api.MaxClientBytes) {
		return refuse("id.client: %d bytes, use 1 to %d random bytes", len(m.ID.Client), api.MaxClientBytes)
	}
	if err := r.checkItems(); err != nil {
		return err
	}
	for i, args := range m.Commands {
		if err := r.add(args, i == 0, rights); err != nil {
			return blame(err, i, len(m.Commands))
		}
	}
	if err := r.checkSize(); err != nil {
		return err
	}
	if err := r.checkID(); err != nil {
		return err
	}
	if r.Large && (r.Calls || r.Reserves) {
		return refuse("commands: a call or a reservation cannot be a large request")
	}
	if r.Reserves {
		r.Writes = false
	}
	if r.runsOnce() {
		r.answerKey = r.rememberedKey()
	}
	return nil
}

// Clone returns a copy that shares no memory with r, so that it can outlive the buffers of the caller.
func (r *Request) Clone() *Request {
	if r.refusal != nil {
		return r
	}
	clone := new(Request)
	_ = clone.Parse(r.Request.Clone(), nil) // r has passed the same checks
	clone.limits = r.limits
	clone.rights = r.rights
	clone.Extends = r.Extends
	return clone
}

// LimitTo gives a large request the limits of this node, which are lower if the node has little memory.
// It returns an error if the arguments exceed them.
func (r *Request) LimitTo(lower *limits.Request) error {
	r.limits = lower
	return r.checkSize()
}

// checkItems returns an error if the request has too many commands and arguments. It comes before the
// checks of each command, which take long for a million arguments.
func (r *Request) checkItems() error {
	items := 0
	for _, args := range r.Commands {
		items += 1 + len(args)
	}
	if items > r.limits.Items {
		return api.Errorf(api.CodeTooLarge, "commands: there are %d arguments, at most %d are allowed", items, r.limits.Items)
	}
	return nil
}

// checkSize returns an error if the request has too many operations or bytes.
func (r *Request) checkSize() error {
	size := len(r.Listings)
	for _, args := range r.Commands {
		if isOperation(args) {
			args = args[1:3] // of an operation, only the key and the value count
		}
		for _, arg := range args {
			size += len(arg)
		}
	}
	limit := r.sizeLimit(r.limits)
	switch {
	case r.Operations && len(r.Commands) == 0:
		return refuse("there are 0 commands: use 1 to %d", api.MaxLargeBatchCommands)
	case r.Operations && len(r.Commands) > r.limits.Batch.Commands:
		return api.Errorf(api.CodeTooLarge, "commands: there are %d, at most %d are allowed", len(r.Commands), r.limits.Batch.Commands)
	case size > limit:
		e := api.Errorf(api.CodeTooLarge, "commands: the keys and values have %d bytes, at most %d are allowed", size, limit)
		return message.ExplainLimit(r.limits, e, size, r.sizeLimit(&limits.Large))
	default:
		return nil
	}
}

// sizeLimit returns which of some limits applies to the bytes of the request.
func (r *Request) sizeLimit(l *limits.Request) int {
	switch {
	case !r.Operations:
		return l.Arguments
	case len(r.Commands) == 1:
		return l.Batch.Single
	default:
		return l.Batch.Bytes
	}
}

// checkID returns an error if the request has an ID that it may not have, or lacks one that it needs.
func (r *Request) checkID() error {
	if r.ID != nil && (r.HasScripts || r.Calls) {
		return refuse("id: a request with a script or a call cannot have one")
	}
	if r.ID != nil && !r.Operations && slices.ContainsFunc(r.Commands, isOperation) {
		return refuse("id: a request with one cannot mix operations and other commands")
	}
	isOther := func(a args) bool { return Lookup(a[0]).Op != api.OpReserve }
	if r.Reserves && (r.ID == nil || slices.ContainsFunc(r.Commands, isOther)) {
		return refuse("op: reserve needs a batch with a request ID and no other operations")
	}
	return nil
}

// add checks one command, and adds its keys and its [Needs] to the request. first is set for the
// request's first command.
func (r *Request) add(args message.Args, first bool, rights Rights) error {
	if len(args) == 0 {
		return refuse("a command is empty")
	}
	spec := Lookup(args[0])
	if len(r.Commands) == 1 {
		r.Label = "unknown"
		if spec != nil {
			r.Label = string(spec.Op)
		}
	}
	// The names of Redis commands are case-insensitive. Those of internal commands are not.
	if spec == nil || spec.Internal() && string(args[0]) != spec.Name {
		name := bytes.TrimPrefix(args[0], []byte(message.OperationPrefix))
		return refuse("op: unknown operation %.64q: use get, head, set, delete, increment, append, expire, check or reserve", name)
	}
	if !spec.Takes(len(args)) {
		return ErrArity(spec.Name)
	}
	if err := spec.Allow(rights, args); err != nil {
		return err
	}
	if err := r.addDatabase(spec, args, first, rights); err != nil {
		return err
	}
	if isOperation(args) {
		c, err := checkOperation(spec.Op, args, r.limits.Value)
		if err != nil {
			return err
		}
		if r.ID != nil && (spec.Op == api.OpGet || c.Report) {
			// The answer will contain the key's value, and the answer to a write with an ID is stored
			// for retries. That stores the value a second time, and so needs disk space.
			r.Rewrites = true
		}
	} else {
		r.Operations = false
	}
	if spec.Op == OpCall {
		if err := r.addCall(args); err != nil {
			return err
		}
	}
	for key := range spec.KeysOf(args) {
		if err := CheckKey(key); err != nil {
			return err
		}
		r.Keys = append(r.Keys, key)
	}
	if spec.Writes() {
		r.Writes = true
	}
	if spec.Keys.Counted {
		r.HasScripts = true
	}
	switch spec.Name {
	case Owner:
		r.owner = args[1]
	case Serial:
		r.serial = true
	}
	if spec.Op == api.OpReserve {
		r.Reserves = true
	}
	r.addRoom(spec, r.Large)
	return nil
}

// blame adds the index of the failed command to an error, as the detail "command". It adds nothing if
// the request has only one command.
func blame(err error, command, commands int) error {
	if e, ok := errors.AsType[*api.Error](err); ok && commands > 1 {
		return e.With("command", strconv.Itoa(command))
	}
	return err
}
