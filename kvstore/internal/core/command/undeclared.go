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
// repeats the request with these keys. A [Group] does that itself, and keeps its locks meanwhile.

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

// keyUse has the keys of a script's command, and those that it lacks.
type keyUse struct {
	// given are the keys of the command.
	given args
	// known is true for the given keys, and false for the missing ones. It is nil until it is needed.
	known   map[string]bool
	missing args
}

// use records that the script uses a key.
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
		if len(u.missing) > MaxUndeclared {
			return errManyUndeclared
		}
		u.known[string(key)] = false
		u.missing = append(u.missing, key)
	}
	return nil
}

// isMissing reports whether a key in use is not among those of the command.
func (u *keyUse) isMissing(key []byte) bool { return len(u.missing) > 0 && !u.known[string(key)] }

// errUndeclared returns the error for the missing keys of a command of the request.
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

// Repeat returns the next attempt for commands that have failed with err, if a script among them has
// used keys that they lack. Otherwise it returns the error for the client. rights may be nil.
func Repeat(commands []args, err error, rights Rights) ([]args, error) {
	if !isUndeclared(err) {
		return nil, err
	}
	e, _ := errors.AsType[*api.Error](err)
	b, _ := base64.StdEncoding.DecodeString(e.Details["keys"]) // the decoder notices a failure
	d := message.NewDecoder(b)
	i := d.Unsigned()
	declared := d.Unsigned()
	seed := d.Unsigned()
	var added args
	for range d.Count() {
		key := d.Bytes()
		// The script has found the later keys with wrong values, and may not need them.
		if added == nil || rights == nil || rights.CheckKey(api.RoleReadOnly, key) == nil {
			added = append(added, key)
		}
	}
	if d.End() != nil || i >= uint64(len(commands)) || !Lookup(commands[i][0]).Keys.Counted {
		return nil, err
	}
	keys, _ := countedKeys(commands[i]) // the script has run
	if len(keys)+len(added)-int(declared) > MaxUndeclared {
		return nil, errManyUndeclared
	}
	commands = slices.Clone(commands)
	commands[i] = repetition(commands[i], slices.Concat(keys, added), declared, seed)
	return commands, nil
}

// repetition returns the command that runs a script again with other keys. They begin with the declared ones.
func repetition(a, keys args, declared, seed uint64) args {
	spec := Lookup(a[0])
	replaced, _ := countedKeys(a) // the script has run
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
