package command

import (
	"bytes"
	"errors"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Request is the request of a client after it has passed all checks that need no stored data. It also
// has what the command table says about its commands, for example that "SET a 1" writes the key a.
// [Request.Parse] makes one.
//
// Invariants:
//   - Each command has a [Spec], and a number of arguments that fits it. The client's permissions cover it.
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
	// needs the client's permissions for further keys. So it is set on the client's node, or if the
	// request has [message.Request.Prefixes].
	Extends bool

	// limits are those of [message.Request.Limits], unless [Request.LimitTo] has lowered them.
	limits *limits.Request
	// owner is the argument of the command [Owner], or nil. It says whose reserved keys the request
	// may use.
	owner []byte
	// record says where the request has its idempotency record, if it needs one.
	record recordSlot
	// permissions are those of the client, or nil if it may do everything.
	permissions Permissions
	// rejection is the error of a request from [Rejected], which has no commands.
	rejection error
}

// Plan returns the plan that executes the request on the primary of the partition that has all its keys.
func (r *Request) Plan() Plan { return Plan{Needs: r.Needs, Work: r} }

// Parse checks the message of a client, and fills in r from it. It returns the first error that it
// finds. It reuses the memory of r.Keys, so that a small request needs no allocation.
func (r *Request) Parse(m message.Request, permissions Permissions) error {
	*r = Request{
		Request:        m,
		Needs:          Needs{Keys: r.Keys[:0]},
		Label:          "batch",
		Operations:     true,
		OtherDatabases: m.Database != 0,
		limits:         m.Limits(),
		permissions:    permissions,
	}
	if m.Database < 0 || m.Database >= api.Databases {
		return reject("db: %d is out of range: use 0 to %d", m.Database, api.Databases-1)
	}
	if m.ID != nil && (m.ID.Client == "" || len(m.ID.Client) > kvwire.MaxClientBytes) {
		return reject("id.client: %d bytes, use 1 to %d random bytes", len(m.ID.Client), kvwire.MaxClientBytes)
	}
	if err := r.checkItems(); err != nil {
		return err
	}
	for i, args := range m.Commands {
		if err := r.add(args, i == 0, permissions); err != nil {
			return blame(err, i, len(m.Commands))
		}
	}
	if err := r.checkSize(); err != nil {
		return err
	}
	if err := r.checkCombination(); err != nil {
		return err
	}
	if r.Reserves {
		r.Writes = false
	}
	if r.runsOnce() {
		r.record.key = r.recordKey()
	}
	return nil
}

// Clone returns a copy that shares no memory with r, so that it can outlive the buffers of the caller.
func (r *Request) Clone() *Request {
	if r.rejection != nil {
		return r
	}
	clone := new(Request)
	_ = clone.Parse(r.Request.Clone(), nil) // r has passed the same checks
	clone.limits = r.limits
	clone.permissions = r.permissions
	clone.Extends = r.Extends
	return clone
}

// add checks one command, and adds its keys and its [Needs] to the request. first is set for the
// request's first command.
func (r *Request) add(args message.Args, first bool, permissions Permissions) error {
	spec, err := r.specOf(args)
	if err != nil {
		return err
	}
	if err := spec.Allow(permissions, args); err != nil {
		return err
	}
	if err := r.addDatabase(spec, args, first, permissions); err != nil {
		return err
	}
	if err := r.checkArguments(spec, args); err != nil {
		return err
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
	r.classify(spec, args)
	r.AddDiskSpace(spec, r.Large)
	return nil
}

// specOf returns the row of the command table for a command, or an error if its name or its number of
// arguments is wrong. It also sets the label, so that metrics can name a request that is rejected.
func (r *Request) specOf(args message.Args) (*Spec, error) {
	if len(args) == 0 {
		return nil, reject("a command is empty")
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
		return nil, reject("op: unknown operation %.64q: use get, head, set, delete, increment, append, expire, check or reserve", name)
	}
	if !spec.Takes(len(args)) {
		return nil, ErrArity(spec.Name)
	}
	return spec, nil
}

// checkArguments checks the arguments of one of the [Operations], or of a [Call]. A Redis command checks
// its own when it runs.
func (r *Request) checkArguments(spec *Spec, args message.Args) error {
	if isOperation(args) {
		return r.addOperation(spec, args)
	}
	r.Operations = false
	if spec.Op == OpCall {
		return r.addCall(args)
	}
	return nil
}

// classify records whether a command changes how its request is executed. SET and GET do not.
func (r *Request) classify(spec *Spec, args message.Args) {
	switch {
	case spec.Keys.Counted:
		r.HasScripts = true
	case spec.Op == api.OpReserve:
		r.Reserves = true
	case spec.Name == Owner:
		r.owner = args[1]
	case spec.Name == Serial:
		r.record.serial = true
	}
}

// checkCombination returns an error if the request combines features that do not work together.
func (r *Request) checkCombination() error {
	if r.ID != nil && (r.HasScripts || r.Calls) {
		return reject("id: a request with a script or a call cannot have one")
	}
	if r.ID != nil && !r.Operations && slices.ContainsFunc(r.Commands, isOperation) {
		return reject("id: a request with one cannot mix operations and other commands")
	}
	isOther := func(a args) bool { return Lookup(a[0]).Op != api.OpReserve }
	if r.Reserves && (r.ID == nil || slices.ContainsFunc(r.Commands, isOther)) {
		return reject("op: reserve needs a batch with a request ID and no other operations")
	}
	if r.Large && (r.Calls || r.Reserves) {
		return reject("commands: a call or a reservation cannot be a large request")
	}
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
