package command

import (
	"bytes"
	"errors"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// MaxRequestBytes limits the arguments of a request.
const MaxRequestBytes = 3 << 20

// Plan is a request that has passed the checks which need no stored data, with what follows from the
// rows of its commands. [Plan.Parse] makes one for a client, and [Fetch] and [Sweep] for the store.
//
// Invariants:
//   - Each command has a row, and a number of arguments that the row takes. The rights cover it.
//   - Keys has every key that the commands name, and none is empty or too long.
//   - A plan with an ID has no scripts. One that Calls has only that command.
//   - A plan from Fetch, Sweep or [Group] has no commands.
//   - A plan that does not write may still delete values that have expired.
type Plan struct {
	message.Request
	// Keys are the keys of all commands, perhaps with repetitions.
	Keys [][]byte
	// Label names the request in metrics.
	Label string
	// Writes is set if a command may change a key.
	Writes bool
	// Operations is set if all commands are those of package api.
	Operations bool
	// Adds is set if a command may store more data.
	Adds bool
	// Rewrites is set if a command may store the same data again.
	Rewrites bool
	// OtherDatabases is set if a command may use a database other than 0.
	OtherDatabases bool
	// Calls is set for a command that runs a method. The primary then sets Methods, if it has any.
	Calls   bool
	Methods Methods
	// HasScripts is set if a command is a script. The node that evaluates the request sets Scripts.
	HasScripts bool
	Scripts    Scripts
	// Extends is set if a [Group] may add the keys that these scripts have not declared. Only the
	// client's node can allow that, because it knows the rights.
	Extends bool
	// Members are the requests of a Group. Overdue, if set, ends its evaluation before a script.
	Members []*Plan
	Overdue func() bool
	// Reserves is set if the commands are [api.OpReserve].
	Reserves bool
	// Remote has the keys of other partitions, by name.
	Remote map[string]*Remote
	// KeepsExpired makes a [Fetch] report expired values as they are, and delete none.
	KeepsExpired bool
	// BeforeCollections is set while the cluster has an older protocol. Scripts then get an error for the
	// newer commands, and no effect is marked as expired.
	BeforeCollections bool
	// pages is the argument of [FetchPages], purge that of [Purge], and abandon that of [Abandon].
	pages          *PageFetch
	purge, abandon [][]byte
	// repair is set by [Repair.Plan].
	repair *Repair
	// serial is set by the command [Serial].
	serial bool
	// fetch and budget are the arguments of [Fetch].
	fetch  []State
	budget int
	// memory is the key of the remembered answer, if there is one.
	memory []byte
	// sweep has the keys of [Sweep].
	sweep [][]byte
	// caller is the key of the last answer to the caller of [Call].
	caller []byte
	// owner is the argument of [Owner].
	owner []byte
	// firstRun is the clock of the first evaluation of a group that has been extended, or 0. It is the
	// TIME of the scripts, which may name keys by it.
	firstRun uint64
	// foundBefore has the undeclared keys of the earlier attempts of a group. See [Plan.Restart].
	foundBefore map[foundKey]bool
	// rights are those of the client, and refusal is the argument of [Refused].
	rights  Rights
	refusal error
}

// Parse makes p the plan of a request, or returns the first error. It reuses the memory of p.
func (p *Plan) Parse(r message.Request, rights Rights) error {
	*p = Plan{
		Request:        r,
		Keys:           p.Keys[:0],
		Label:          "batch",
		Operations:     true,
		OtherDatabases: r.Database != 0,
		rights:         rights,
	}
	if r.Database < 0 || r.Database >= api.Databases {
		return refuse("db: %d is out of range: use 0 to %d", r.Database, api.Databases-1)
	}
	if r.ID != nil && (r.ID.Client == "" || len(r.ID.Client) > api.MaxClientBytes) {
		return refuse("id.client: %d bytes, use 1 to %d random bytes", len(r.ID.Client), api.MaxClientBytes)
	}
	for i, args := range r.Commands {
		if err := p.add(args, i == 0, rights); err != nil {
			return blame(err, i, len(r.Commands))
		}
	}
	if err := p.checkSize(); err != nil {
		return err
	}
	if err := p.checkID(); err != nil {
		return err
	}
	if p.Reserves {
		p.Writes = false
	}
	if r.ID != nil && p.Writes {
		p.memory = p.memoryKey()
	}
	return nil
}

// Clone returns a plan of the same request that shares no memory with it.
func (p *Plan) Clone() *Plan {
	if p.refusal != nil {
		return p
	}
	clone := new(Plan)
	_ = clone.Parse(p.Request.Clone(), nil) // p has passed the same checks
	clone.rights = p.rights
	clone.Extends = p.Extends
	return clone
}

// checkSize returns an error if the request has too many commands, arguments or bytes.
func (p *Plan) checkSize() error {
	var size, items int
	for _, args := range p.Commands {
		items += 1 + len(args)
		if isOperation(args) {
			args = args[1:3] // only the key and the value count
		}
		for _, arg := range args {
			size += len(arg)
		}
	}
	limit := MaxRequestBytes
	if p.Operations {
		limit = api.MaxBatchBytes
	}
	switch {
	case p.Operations && (len(p.Commands) == 0 || len(p.Commands) > api.MaxBatchCommands):
		return refuse("commands: there are %d, use 1 to %d", len(p.Commands), api.MaxBatchCommands)
	case size > limit:
		return api.Errorf(api.CodeTooLarge, "commands: the keys and values have %d bytes, at most %d are allowed", size, limit)
	case items > message.MaxItems:
		return api.Errorf(api.CodeTooLarge, "commands: there are %d arguments, at most %d are allowed", items, message.MaxItems)
	default:
		return nil
	}
}

// checkID returns an error if the request has an ID that it may not have, or lacks one that it needs.
func (p *Plan) checkID() error {
	if p.ID != nil && (p.HasScripts || p.Calls) {
		return refuse("id: a request with a script or a call cannot have one")
	}
	if p.ID != nil && !p.Operations && slices.ContainsFunc(p.Commands, isOperation) {
		return refuse("id: a request with one cannot mix operations and other commands")
	}
	isOther := func(a args) bool { return Lookup(a[0]).Op != api.OpReserve }
	if p.Reserves && (p.ID == nil || slices.ContainsFunc(p.Commands, isOther)) {
		return refuse("op: reserve needs a batch with a request ID and no other operations")
	}
	return nil
}

// add checks one command, and adds its keys and its needs to the plan.
func (p *Plan) add(args message.Args, first bool, rights Rights) error {
	if len(args) == 0 {
		return refuse("commands: one is empty")
	}
	spec := Lookup(args[0])
	if len(p.Commands) == 1 {
		p.Label = "unknown"
		if spec != nil {
			p.Label = string(spec.Op)
		}
	}
	// Only the commands of Redis may be written in any case.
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
	if err := p.addDatabase(spec, args, first, rights); err != nil {
		return err
	}
	if isOperation(args) {
		c, err := checkOperation(spec.Op, args)
		if err != nil {
			return err
		}
		if p.ID != nil && (spec.Op == api.OpGet || c.Report) {
			p.Rewrites = true // the remembered answer contains the value
		}
	} else {
		p.Operations = false
	}
	if spec.Op == OpCall {
		if err := p.addCall(args); err != nil {
			return err
		}
	}
	for key := range spec.KeysOf(args) {
		if err := CheckKey(key); err != nil {
			return err
		}
		p.Keys = append(p.Keys, key)
	}
	if spec.Writes() {
		p.Writes = true
	}
	if spec.Keys.Counted {
		p.HasScripts = true
	}
	switch spec.Name {
	case Owner:
		p.owner = args[1]
	case Serial:
		p.serial = true
	}
	switch spec.Op {
	case api.OpSet, api.OpIncrement, api.OpAppend, OpCall:
		p.Adds = true
	case api.OpExpire:
		p.Rewrites = true
	case api.OpReserve:
		p.Reserves = true
	}
	return nil
}

// blame adds to an error which command has failed, if there are several.
func blame(err error, command, commands int) error {
	if e, ok := errors.AsType[*api.Error](err); ok && commands > 1 {
		return e.With("command", strconv.Itoa(command))
	}
	return err
}

// Touched returns the keys that no other request may use while this one runs.
func (p *Plan) Touched() [][]byte {
	switch {
	case p.Members != nil:
		keys := slices.Clip(p.Keys)
		for _, member := range p.Members {
			if member.memory != nil {
				keys = append(keys, member.memory[1:])
			}
		}
		return keys
	case p.memory != nil:
		return append(slices.Clip(p.Keys), p.memory[1:])
	case p.caller != nil:
		return append(slices.Clip(p.Keys), p.caller[1:])
	default:
		return p.Keys
	}
}
