package command

import (
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"regexp"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Refusal describes, for an operator, a request that has passed a limit.
type Refusal struct {
	// Command is the name of the refused command in upper case, such as SET. It is "unknown" if the
	// request has no valid name.
	Command string
	// Script is the SHA-1 digest of the command's script in hex, or "".
	Script string
	// Key is the first key or the channel of the command, or nil. It shares memory with the request.
	Key      []byte
	Database int
	// Limit is the message that the client has got. It names the limit.
	Limit string
}

// These are the forms of a name and of a digest. Any other text of a client is not shown as one.
var (
	validName   = regexp.MustCompile(`^[A-Za-z._]{1,24}$`)
	validDigest = regexp.MustCompile(`^[0-9A-Fa-f]{40}$`)
)

// RefusalOf describes a request that has failed with err, and reports whether err says that the request
// has passed a limit. Such an error has the code [Limit] in its [Wording], or its text begins with that.
//
// The commands begin in the database. They need not be valid, and may lack their later arguments: a
// request that is too large may have been refused before it was checked, or read to its end.
func RefusalOf(database int, commands []message.Args, err error) (Refusal, bool) {
	text := err.Error()
	if _, ok := errors.AsType[*api.Error](err); ok {
		text = Wording(err)
	}
	limit, ok := strings.CutPrefix(text, Limit)
	if !ok {
		return Refusal{}, false
	}
	r := Refusal{Command: "unknown", Database: database, Limit: limit}
	if len(commands) == 0 {
		return r, true
	}

	blamed := blamedCommand(commands, err)
	for _, a := range commands[:blamed] {
		if len(a) == 2 && string(a[0]) == Select {
			r.Database, _, _ = Lookup(a[0]).Target(a)
		}
	}
	if a := commands[blamed]; len(a) > 0 {
		r.describe(a)
	}
	return r, true
}

// blamedCommand returns the index of the command that an error names: see [blame]. If it names none, the
// limit is one of the whole request, and the result is the largest command.
func blamedCommand(commands []args, err error) int {
	if e, ok := errors.AsType[*api.Error](err); ok {
		if i, err := strconv.Atoi(e.Details["command"]); err == nil && i >= 0 && i < len(commands) {
			return i
		}
	}
	largest, largestBytes := 0, 0
	for i := range commands {
		if bytes := message.RequestBytes(message.Request{Commands: commands[i : i+1]}); bytes > largestBytes {
			largest, largestBytes = i, bytes
		}
	}
	return largest
}

// describe fills in the name, the script and the key of a command.
func (r *Refusal) describe(a args) {
	if !validName.Match(a[0]) {
		return
	}
	r.Command = strings.ToUpper(strings.TrimPrefix(string(a[0]), message.OperationPrefix))
	spec := Lookup(a[0])
	if i := firstKeyAt(spec, a); i > 0 && i < len(a) {
		r.Key = a[i]
	}
	switch {
	case spec == nil || !spec.Keys.Counted || len(a) < 2:
	case !strings.HasPrefix(spec.Name, "evalsha"):
		digest := sha1.Sum(a[1])
		r.Script = hex.EncodeToString(digest[:])
	case validDigest.Match(a[1]):
		r.Script = strings.ToLower(string(a[1]))
	}
}

// namesFirst are the commands of the Redis port whose first argument is a key or a channel. That of
// others must not be shown: it is a token for AUTH.
var namesFirst = SetOf("watch publish spublish subscribe ssubscribe")

// firstKeyAt returns the position of the first key of a command, or 0 if it has none. Unlike
// [Spec.FirstKey], it needs only the beginning of the command. spec is nil if the table lacks the command.
func firstKeyAt(spec *Spec, a args) int {
	afterCount := func(countAt int) int {
		if countAt >= len(a) || string(a[countAt]) == "0" {
			return 0
		}
		return countAt + 1
	}
	switch {
	case spec == nil && namesFirst[strings.ToLower(string(a[0]))]:
		return 1
	case spec == nil:
		return 0
	case spec.Keys.Counted:
		return afterCount(2)
	case spec.Keys.Streams != nil:
		for i := range a {
			if Is(a[i], "STREAMS") {
				return i + 1
			}
		}
		return 0
	case spec.Keys.First == 0 && spec.Keys.CountAt > 0:
		return afterCount(spec.Keys.CountAt)
	default:
		return spec.Keys.First
	}
}
