package command

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// MaxRequestBytes limits the arguments of a request.
const MaxRequestBytes = 3 << 20

// Plan is a request that has passed the checks which need no stored data.
type Plan struct {
	message.Request
	// Keys are the keys of all commands, perhaps with repetitions.
	Keys [][]byte
	// Label names the request in metrics.
	Label string
	// Writes is set if a command may change a key. Operations is set if all commands are those of
	// package api.
	Writes, Operations bool
	// Adds is set if a command may store more data. Rewrites is set if one may store the same
	// data again.
	Adds, Rewrites bool
	// OtherDatabases is set if a command may use a database other than 0.
	OtherDatabases bool
	// Calls is set for a command that runs a method. The primary then sets Methods, if it has any.
	Calls   bool
	Methods Methods
	// Scripts runs the scripts. The node that evaluates the request sets it.
	Scripts Scripts
	// Reserves is set if the commands are [api.OpReserve].
	Reserves bool
	// Remote has the keys of other partitions, by name.
	Remote map[string]*Remote
	// KeepsExpired makes a [Fetch] report expired values as they are, and delete none.
	KeepsExpired bool
	// fetch and budget are the arguments of [Fetch].
	fetch  []State
	budget int
	// memory is the key of the remembered answer, if there is one. sweep has the keys of [Sweep].
	memory []byte
	sweep  [][]byte
	// caller is the key of the last answer to the caller of [Call].
	caller []byte
}

// Parse makes r the checked form of m, or returns the first error. It reuses the memory of r.
func (r *Plan) Parse(m message.Request, rights Rights) error {
	*r = Plan{Request: m, Keys: r.Keys[:0], Label: "batch", Operations: true, OtherDatabases: m.Database != 0}
	if m.Database < 0 || m.Database >= api.Databases {
		return refuse("db: %d is out of range: use 0 to %d", m.Database, api.Databases-1)
	}
	if m.ID != nil && (m.ID.Client == "" || len(m.ID.Client) > api.MaxClientBytes) {
		return refuse("id.client: %d bytes, use 1 to %d random bytes", len(m.ID.Client), api.MaxClientBytes)
	}
	size, items := 0, 0
	for i, args := range m.Commands {
		if err := r.add(args, i == 0, rights); err != nil {
			return blame(err, i, len(m.Commands))
		}
		if items += 1 + len(args); isOperation(args) {
			args = args[1:3]
		}
		for _, arg := range args {
			size += len(arg)
		}
	}
	limit := MaxRequestBytes
	if r.Operations {
		limit = api.MaxBatchBytes
	}
	switch {
	case r.Operations && (len(m.Commands) == 0 || len(m.Commands) > api.MaxBatchCommands):
		return refuse("commands: there are %d, use 1 to %d", len(m.Commands), api.MaxBatchCommands)
	case size > limit:
		return api.Errorf(api.CodeTooLarge, "commands: the keys and values have %d bytes, at most %d are allowed", size, limit)
	case items > message.MaxItems:
		return api.Errorf(api.CodeTooLarge, "commands: there are %d arguments, at most %d are allowed", items, message.MaxItems)
	case m.ID != nil && !r.Operations:
		return refuse("id: only the operations of a batch can have one")
	case r.Reserves && (m.ID == nil || slices.ContainsFunc(m.Commands, func(a args) bool { return Lookup(a[0]).Op != api.OpReserve })):
		return refuse("op: reserve needs a batch with a request ID and no other operations")
	case r.Reserves:
		r.Writes = false
	case m.ID != nil && r.Writes:
		r.memory = RememberedKey(*m.ID)
	}
	return nil
}

// add checks one command.
func (r *Plan) add(args message.Args, first bool, rights Rights) error {
	if len(args) == 0 {
		return refuse("commands: one is empty")
	}
	spec := Lookup(args[0])
	if len(r.Commands) == 1 {
		if r.Label = "unknown"; spec != nil {
			r.Label = string(spec.Op)
		}
	}
	switch {
	case spec == nil, strings.Contains(spec.Name, ".") && string(args[0]) != spec.Name:
		return refuse("op: unknown operation %.64q: use get, head, set, delete, increment, append, expire, check or reserve", bytes.TrimPrefix(args[0], []byte(message.OperationPrefix)))
	case !spec.Takes(len(args)):
		return ErrArity(spec.Name)
	}
	if err := spec.Allow(rights, args); err != nil {
		return err
	}
	if err := r.addDatabase(spec, args, first, rights); err != nil {
		return err
	}
	if isOperation(args) {
		c, err := checkOperation(spec.Op, args)
		if err != nil {
			return err
		}
		// The remembered answer contains the value.
		r.Rewrites = r.Rewrites || r.ID != nil && (spec.Op == api.OpGet || c.Report)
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
	r.Writes, r.Reserves = r.Writes || spec.Writes(), r.Reserves || spec.Op == api.OpReserve
	r.Rewrites = r.Rewrites || spec.Op == api.OpExpire
	r.Adds = r.Adds || r.Calls || spec.Op == api.OpSet || spec.Op == api.OpIncrement || spec.Op == api.OpAppend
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
func (r *Plan) Touched() [][]byte {
	switch {
	case r.memory != nil:
		return append(slices.Clip(r.Keys), r.memory[1:])
	case r.caller != nil:
		return append(slices.Clip(r.Keys), r.caller[1:])
	default:
		return r.Keys
	}
}

// Sweep returns a request that deletes those keys that have expired. The keys are encoded for the
// log, and may be those of remembered answers.
func Sweep(keys [][]byte) Plan {
	r := Plan{sweep: keys}
	for _, key := range keys {
		r.Keys = append(r.Keys, key[1:])
	}
	return r
}

var errEmptyKey = refuse("key: must not be empty")

// CheckKey returns an error if a key is empty or too long.
func CheckKey(key []byte) error {
	switch {
	case len(key) == 0:
		return errEmptyKey
	case len(key) > api.MaxKeyBytes:
		return api.Errorf(api.CodeTooLarge, "key: %d bytes, at most %d are allowed", len(key), api.MaxKeyBytes)
	default:
		return nil
	}
}

func refuse(format string, args ...any) *api.Error {
	return api.Errorf(api.CodeBadRequest, format, args...)
}

// ErrSyntax is returned for options that a command does not have.
var ErrSyntax = refuse("syntax error")

// ErrArity returns the error for a command with too few or too many arguments.
func ErrArity(name string) error { return refuse("wrong number of arguments for '%s' command", name) }
