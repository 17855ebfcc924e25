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
// client's rights and to lock them. So it finds the keys by running the script, and then repeats it.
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
// between the runs: see group_scripts.go.

// These internal commands run a script again, with the undeclared keys that an earlier run has used.
// They are like EVAL and EVAL_RO, with those keys after the declared ones, and with one more argument
// at the end. That has the number of declared keys, and the seed of the random numbers. So the script
// sees the same KEYS and draws the same numbers as before.
const (
	repeat         = "script.again"
	repeatReadOnly = "script.again_ro"
)

// reasonUndeclared is the detail "reason" in the error of a script that has used undeclared keys.
const reasonUndeclared = "undeclared_keys"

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
	// maxMissing limits the length of missing.
	maxMissing int
}

// use records that the script uses a key, and adds it to the missing ones unless it is given. It
// returns an error if there are too many of those.
func (u *keyUse) use(key []byte) error {
	const few = 8
	if len(u.given) <= few && slices.ContainsFunc(u.given, func(k []byte) bool { return bytes.Equal(k, key) }) {
		return nil
	}
	if u.known == nil {
		u.known = make(map[string]bool, len(u.given))
		for _, k := range u.given {
			u.known[string(k)] = true
		}
	}
	if _, seen := u.known[string(key)]; !seen {
		if len(u.missing) > u.maxMissing {
			return errManyUndeclared(u.maxMissing)
		}
		u.known[string(key)] = false
		u.missing = append(u.missing, key)
	}
	return nil
}

// isMissing reports whether a key is one that the script's command does not name. The key must have
// been passed to [keyUse.use].
func (u *keyUse) isMissing(key []byte) bool { return len(u.missing) > 0 && !u.known[string(key)] }

// errUndeclared returns the error of a run that has used keys which the script's command does not
// name. command is the index of that command in its request. The error may have to travel to the
// client's node, so its detail "keys" has all that [Repeat] needs there, in base64:
//
//	index of the command | number of declared keys | seed | number of missing keys | these keys
//
// The client sees the error only if the node gives up repeating the script.
func (s *Script) errUndeclared(command int) error {
	b := binary.AppendUvarint(nil, uint64(command))
	b = binary.AppendUvarint(b, uint64(len(s.Keys)))
	b = binary.AppendUvarint(b, s.Seed)
	b = binary.AppendUvarint(b, uint64(len(s.keys.missing)))
	for _, key := range s.keys.missing {
		b = message.AppendBytes(b, key)
	}
	return refuse("the script keeps using other keys than it has declared, so it was not executed: pass them in KEYS").
		With("reason", reasonUndeclared).With("keys", base64.StdEncoding.EncodeToString(b))
}

func isUndeclared(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Details["reason"] == reasonUndeclared
}

// Repeat returns the commands to send next, after a request has failed with err because one of its
// scripts has used undeclared keys. In the result, the command of that script names these keys too.
// For any other err, and if the script uses too many keys, Repeat returns the error for the client.
// rights are those of the client, or nil for all rights.
func Repeat(commands []args, err error, rights Rights) ([]args, error) {
	if !isUndeclared(err) {
		return nil, err
	}
	e, _ := errors.AsType[*api.Error](err)
	b, _ := base64.StdEncoding.DecodeString(e.Details["keys"]) // after an error, d.End fails below
	d := message.NewDecoder(b)
	i := d.Unsigned()
	declared := d.Unsigned()
	seed := d.Unsigned()
	var added args
	for range d.Count() {
		key := d.Bytes()
		// The script has seen correct data up to its first undeclared key, so it certainly needs that
		// one. It is always added, and if the client may not use it, the next request is refused. That
		// key has wrongly appeared absent, so the script may not really need the later ones. One of
		// those that the client may not use is therefore just left out.
		if added == nil || rights == nil || rights.CheckKey(api.RoleReadOnly, key) == nil {
			added = append(added, key)
		}
	}
	if d.End() != nil || i >= uint64(len(commands)) || !Lookup(commands[i][0]).Keys.Counted {
		return nil, err
	}
	keys, _ := countedKeys(commands[i]) // cannot fail: the script has run with these arguments
	if len(keys)+len(added)-int(declared) > limits.Large.Undeclared {
		return nil, errManyUndeclared(limits.Large.Undeclared)
	}
	commands = slices.Clone(commands)
	commands[i] = repetition(commands[i], slices.Concat(keys, added), declared, seed)
	return commands, nil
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
