package command

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A request has latches, locks and rights only for its keys. If a script uses others, they appear
// absent, so that one run finds many. The run then fails and names them, and the client's node
// repeats the request with these keys.

// The commands of a repeated script. They are like EVAL and EVAL_RO with more keys. Their last
// argument has the number of keys that the script sees, and its seed.
const (
	repeat         = "script.again"
	repeatReadOnly = "script.again_ro"
)

// MaxUndeclared limits the keys that a script may use without declaring them.
const MaxUndeclared = 1024

const reasonUndeclared = "undeclared_keys"

var errManyUndeclared = ScriptError(Limit+"the script uses more than %d keys that it has not declared: pass them in KEYS", MaxUndeclared)

func isRepetition(spec *Spec) bool { return spec.Name == repeat || spec.Name == repeatReadOnly }

// takeRepetition removes what [Repeat] has added, and reports whether it was valid.
func (s *Script) takeRepetition() bool {
	if len(s.Args) == 0 {
		return false
	}
	d := message.NewDecoder(s.Args[len(s.Args)-1])
	declared, seed := d.Unsigned(), d.Unsigned()
	if d.End() != nil || declared > uint64(len(s.Keys)) {
		return false
	}
	s.Keys, s.Args, s.Seed = s.Keys[:declared], s.Args[:len(s.Args)-1], seed
	return true
}

// keyUse has the keys of a script's command, and those that it lacks.
type keyUse struct {
	// few has the keys until known is needed.
	few     args
	known   map[string]bool
	missing args
}

// use records that the script uses a key.
func (u *keyUse) use(key []byte) error {
	const few = 8
	if len(u.few) <= few && slices.ContainsFunc(u.few, func(k []byte) bool { return bytes.Equal(k, key) }) {
		return nil
	}
	if u.known == nil {
		u.known = make(map[string]bool, len(u.few))
		for _, k := range u.few {
			u.known[string(k)] = true
		}
	}
	if _, seen := u.known[string(key)]; !seen {
		if len(u.missing) > MaxUndeclared {
			return errManyUndeclared
		}
		u.known[string(key)], u.missing = false, append(u.missing, key)
	}
	return nil
}

// lacks reports whether a key in use is not among those of the command.
func (u *keyUse) lacks(key []byte) bool { return len(u.missing) > 0 && !u.known[string(key)] }

// errUndeclared returns the error for the missing keys of a command of the request.
func (s *Script) errUndeclared(command int) error {
	b := binary.AppendUvarint(nil, uint64(command))
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(len(s.Keys))), s.Seed)
	b = binary.AppendUvarint(b, uint64(len(s.keys.missing)))
	for _, key := range s.keys.missing {
		b = message.AppendBytes(b, key)
	}
	return refuse("the script keeps using other keys than it has declared, so it was not executed: pass them in KEYS").
		With("reason", reasonUndeclared).With("keys", base64.StdEncoding.EncodeToString(b))
}

// Repeat returns the next attempt for commands that have failed with err, if a script among them has
// used keys that they lack. Otherwise it returns the error for the client. rights may be nil.
func Repeat(commands []args, err error, rights Rights) ([]args, error) {
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Details["reason"] != reasonUndeclared {
		return nil, err
	}
	b, _ := base64.StdEncoding.DecodeString(e.Details["keys"]) // the decoder notices a failure
	d := message.NewDecoder(b)
	i, declared, seed := d.Unsigned(), d.Unsigned(), d.Unsigned()
	var added args
	for range d.Count() {
		// The script has found the later keys with wrong values, and may not need them.
		if key := d.Bytes(); added == nil || rights == nil || rights.CheckKey(api.RoleReadOnly, key) == nil {
			added = append(added, key)
		}
	}
	if d.End() != nil || i >= uint64(len(commands)) || !Lookup(commands[i][0]).Keys.Counted {
		return nil, err
	}
	a, name := commands[i], repeat
	spec := Lookup(a[0])
	keys, _ := countedKeys(a) // the script has run
	rest := a[3+len(keys):]
	if isRepetition(spec) {
		rest = rest[:len(rest)-1]
	}
	if !spec.Writes() {
		name = repeatReadOnly
	}
	count := len(keys) + len(added)
	if count-int(declared) > MaxUndeclared {
		return nil, errManyUndeclared
	}
	commands = slices.Clone(commands)
	commands[i] = slices.Concat(args{[]byte(name), a[1], strconv.AppendInt(nil, int64(count), 10)}, keys, added, rest,
		args{binary.AppendUvarint(binary.AppendUvarint(nil, declared), seed)})
	return commands, nil
}
