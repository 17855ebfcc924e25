package command

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file lets a script use keys that it has not declared in KEYS. Redis allows that, and many
// libraries rely on it. But this store must know the keys of a request beforehand, to check the
// client's permissions and to lock them. So it finds the keys by running the script, and then retries it.
// For example:
//
//	EVAL "return redis.call('GET', redis.call('GET', KEYS[1]))" 1 current
//
//  1. The script reads "user:7" from the key current, and then asks for user:7. That key is not
//     declared, so it appears absent. The script goes on, so that one run can reveal many such keys.
//  2. The request fails with an error that names user:7, and its writes are dropped.
//  3. The client's node calls [Repeat], which adds user:7 to the keys of the command, and sends the
//     request again. The script still sees only current in KEYS.
//
// If the undeclared keys change with each run, the script runs in a [Group] that keeps its locks
// between the runs: see group_scripts.go. So does a script that stops at the first absent key, and would
// find only one in each run: see guess.go.

// These internal commands run a script again, with the undeclared keys that an earlier run has used.
// They are like EVAL and EVAL_RO, with those keys after the declared ones, and with one more argument
// at the end. That has the number of declared keys, and the seed of the random numbers. So the script
// sees the same KEYS and draws the same numbers as before.
const (
	repeat         = "script.again"
	repeatReadOnly = "script.again_ro"
)

// reasonUndeclared is the detail "reason" of [ErrUndeclaredKeys].
const reasonUndeclared = "undeclared_keys"

// ErrUndeclaredKeys is the error of a script that has used undeclared keys, or [Script.Lacks] something
// else. With further details, it tells the client's node what the next run needs. The client gets it
// only if that node gives up.
var ErrUndeclaredKeys = reject("the script keeps using other keys than it has declared, so it was not executed: pass them in KEYS").
	With("reason", reasonUndeclared)

// AsksForRetry returns err if it is [ErrUndeclaredKeys] with any details, and otherwise nil.
func AsksForRetry(err error) *api.Error {
	if e, ok := errors.AsType[*api.Error](err); ok && e.Details["reason"] == reasonUndeclared {
		return e
	}
	return nil
}

// RetryDetail returns a decoder for a detail of [ErrUndeclaredKeys], which is in base64. The decoder is
// empty for any other error.
func RetryDetail(err error, name string) message.Decoder {
	var detail []byte
	if e := AsksForRetry(err); e != nil {
		detail, _ = base64.StdEncoding.DecodeString(e.Details[name]) // after an error, the decoder fails
	}
	return message.NewDecoder(detail)
}

func errManyUndeclared(limit int) error {
	return api.Errorf(api.CodeTooLarge, "the script uses more than %d keys that it has not declared: pass them in KEYS", limit)
}

// isRepetition reports whether a command is one that [Repeat] has made from EVAL or EVAL_RO.
func isRepetition(spec *Spec) bool { return spec.Name == repeat || spec.Name == repeatReadOnly }

// takeRepetition restores the KEYS and ARGV that the client has sent, in a script whose command
// [Repeat] has made. It removes the added keys and the last argument, and takes the seed of the
// earlier run from that argument. It returns false if the argument is invalid.
func (s *Script) takeRepetition() bool {
	if len(s.Args) == 0 {
		return false
	}
	d := message.NewDecoder(s.Args[len(s.Args)-1])
	declared := d.Unsigned()
	seed := d.Unsigned()
	if d.End() != nil || declared > uint64(len(s.Keys)) {
		return false
	}
	s.Keys = s.Keys[:declared]
	s.Args = s.Args[:len(s.Args)-1]
	s.Seed = seed
	return true
}

// keyUse records which keys a running script uses beyond those that its command names.
type keyUse struct {
	// given are the keys that the command names: the declared ones, and any that [Repeat] has added.
	given args
	// known maps the given keys to true, and the missing ones to false. It stays nil while the script
	// only uses a few given keys, for which a search is faster.
	known map[string]bool
	// missing are the keys that the script has used although its command does not name them, in the
	// order of their first use.
	missing args
	// keysLeft and bytesLeft are the room for further missing keys. overflow is the error once there is none.
	keysLeft, bytesLeft int
	overflow            error
}

// use records that the script uses a key, and adds it to the missing ones unless it is given.
func (u *keyUse) use(key []byte, limit *limits.Request) {
	const few = 8
	if len(u.given) <= few && slices.ContainsFunc(u.given, func(k []byte) bool { return bytes.Equal(k, key) }) {
		return
	}
	if u.known == nil {
		u.known = make(map[string]bool, len(u.given))
		for _, k := range u.given {
			u.known[string(k)] = true
		}
	}
	if _, seen := u.known[string(key)]; seen {
		return
	}
	const sliceBytes = 24
	u.keysLeft--
	u.bytesLeft -= sliceBytes + len(key)
	switch {
	case u.keysLeft < 0:
		u.overflow = errManyUndeclared(limit.Undeclared)
	case u.bytesLeft < 0:
		e := api.Errorf(api.CodeTooLarge, "the keys that the scripts have not declared take more than %d bytes: do less in one request", limit.Arguments)
		u.overflow = message.ExplainLimit(limit, e, limit.Arguments+1, limits.Large.Arguments)
	default:
		u.known[string(key)] = false
		u.missing = append(u.missing, key)
	}
}

// isMissing reports whether a key is one that the script's command does not name. The key must have
// been passed to [keyUse.use].
func (u *keyUse) isMissing(key []byte) bool { return len(u.missing) > 0 && !u.known[string(key)] }

// errUndeclared returns the error of a run that has used keys which the script's command does not
// name. command is the index of that command in its request. The error may have to travel to the
// client's node, so its detail "keys" has all that [Repeat] needs there, in base64:
//
//	index of the command | number of declared keys | seed | number of missing keys | these keys
func (s *Script) errUndeclared(command int) error {
	b := binary.AppendUvarint(nil, uint64(command))
	b = binary.AppendUvarint(b, uint64(len(s.Keys)))
	b = binary.AppendUvarint(b, s.Seed)
	b = message.AppendList(b, s.keys.missing)
	return ErrUndeclaredKeys.With("keys", base64.StdEncoding.EncodeToString(b))
}

// Repeat returns the commands to send next, after a request has failed with err because one of its
// scripts has used undeclared keys. In the result, the command of that script names these keys too.
// For any other err, and if the script uses too many keys, Repeat returns the error for the client.
// permissions are those of the client, or nil for all permissions.
func Repeat(r message.Request, err error, permissions Permissions) ([]args, error) {
	found, ok := undeclaredIn(err, r.Commands)
	if !ok {
		return nil, err
	}
	r.Commands = slices.Clone(r.Commands)
	found.addTo(&r, permissions, true)
	return r.Commands, nil
}

// undeclaredKeys is the content of an error from [Script.errUndeclared].
type undeclaredKeys struct {
	command, declared, seed uint64
	keys                    args
}

// undeclaredIn decodes the error of a request with some commands. ok is false for any other error.
func undeclaredIn(err error, commands []args) (u undeclaredKeys, ok bool) {
	d := RetryDetail(err, "keys")
	u = undeclaredKeys{command: d.Unsigned(), declared: d.Unsigned(), seed: d.Unsigned(), keys: d.List()}
	return u, d.End() == nil && u.command < uint64(len(commands)) && Lookup(commands[u.command][0]).Keys.Counted
}

// addTo replaces the script's command in a request with one that names the keys too. It leaves out those
// that the client may not use: the script has seen wrong data, so it may not really need them.
//
// isFirst says that no earlier script has used undeclared keys. This one has then seen correct data up
// to its first such key, and certainly needs that. It is added in any case, and if the client may not
// use it, the next request is rejected.
func (u undeclaredKeys) addTo(r *message.Request, permissions Permissions, isFirst bool) {
	a := r.Commands[u.command]
	keys, _ := countedKeys(a) // cannot fail: the script has run with these arguments
	keys = slices.Clip(keys)
	for i, key := range u.keys {
		if isFirst && i == 0 || permissions == nil || permissions.CheckKey(api.RoleReadOnly, key) == nil {
			keys = append(keys, key)
		}
	}
	r.Commands[u.command] = repetition(a, keys, u.declared, u.seed)
}

// repetition returns the internal command that runs the script of the command a again, with keys in
// place of its present ones. declared says how many of keys the client has declared, and these come
// first. For example, with the undeclared key u, "EVAL source 1 k arg" becomes:
//
//	script.again source 2 k u arg <declared and seed>
func repetition(a, keys args, declared, seed uint64) args {
	spec := Lookup(a[0])
	replaced, _ := countedKeys(a) // cannot fail: the script has run with these arguments
	rest := a[3+len(replaced):]
	if isRepetition(spec) {
		rest = rest[:len(rest)-1]
	}
	name := repeat
	if !spec.Writes() {
		name = repeatReadOnly
	}
	first := args{[]byte(name), a[1], strconv.AppendInt(nil, int64(len(keys)), 10)}
	last := binary.AppendUvarint(nil, declared)
	last = binary.AppendUvarint(last, seed)
	return slices.Concat(first, keys, rest, args{last})
}
