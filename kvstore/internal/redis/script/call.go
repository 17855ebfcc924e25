package script

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file says which commands a script may call, and implements those that need no keys.

const (
	unknownText    = "ERR Unknown Redis command called from script"
	wrongArityText = "ERR Wrong number of args calling Redis command from script"
	notAllowedText = "ERR This Redis command is not allowed from script"
	readOnlyText   = "ERR Write commands are not allowed from read-only scripts."
)

// connectionCommands are those that Redis does not let a script call either, except for their HELP.
var connectionCommands = command.SetOf("auth client config discard exec hello multi quit script unwatch watch")

func failure(text string) message.Reply {
	return message.Reply{Kind: message.Error, Bytes: []byte(text)}
}

// call executes one redis.call or redis.pcall. Its results are those of [command.Script.Call].
func (j *job) call(a message.Args) (message.Reply, error) {
	spec := command.Lookup(a[0])
	switch {
	case spec == nil && publishes(a[0]):
		return j.publish(a)
	case spec == nil && command.Is(a[0], "KEYS"):
		return j.listKeys(a)
	case spec == nil:
		return j.callWithoutRow(a), nil
	case spec.Internal():
		return failure(unknownText), nil
	case !spec.Takes(len(a)):
		return failure(wrongArityText), nil
	case spec.Keys.Counted:
		return failure(notAllowedText), nil
	case leavesDatabase(spec, a):
		return failure(command.Unsupported + "This Redis command is not allowed from script: a script stays in its database"), nil
	case spec.Writes() && j.script.ReadOnly:
		return failure(readOnlyText), nil
	default:
		return j.callRow(spec, a)
	}
}

// callRow runs a command of the table. If it stores a value and the disks are too full for that, the whole
// request fails.
func (j *job) callRow(spec *command.Spec, a message.Args) (message.Reply, error) {
	s := j.script
	earlier := len(s.Effects())
	r, err := s.Call(spec, a)
	if err != nil || r.Kind == message.Error || s.Incomplete() { // the writes of an incomplete run are dropped
		return r, err
	}
	if err := j.admit(spec, a, r, s.Effects()[earlier:]); err != nil {
		s.Fail(err)
		return message.Reply{}, err
	}
	return r, nil
}

// callWithoutRow replies to a script's command that is not in the command table. It implements TIME,
// WAIT, PING and ECHO, which use no keys, and replies with an error to all others.
func (j *job) callWithoutRow(a message.Args) message.Reply {
	name := a[0]
	isAboutConnection := connectionCommands[strings.ToLower(string(name))]
	switch {
	case len(a) == 1 && command.Is(name, "TIME"):
		date := j.script.Now()
		seconds := strconv.FormatInt(date/1000, 10)
		micros := strconv.FormatInt(date%1000*1000, 10)
		return message.List(message.Value(seconds), message.Value(micros))
	case command.Is(name, "WAIT"):
		return j.wait(a)
	case len(a) == 1 && command.Is(name, "PING"):
		return message.Word("PONG")
	case len(a) == 2 && (command.Is(name, "ECHO") || command.Is(name, "PING")):
		return message.Value(a[1])
	case command.Is(name, "TIME"), command.Is(name, "ECHO"), command.Is(name, "PING"):
		return failure(wrongArityText)
	case isAboutConnection && (len(a) != 2 || !command.Is(a[1], "HELP")):
		return failure(notAllowedText)
	case isAboutConnection, datatype.RedisHas(name):
		return failure(fmt.Sprintf(command.Unsupported+"Unknown Redis command called from script: scripts on this server have no '%s'", name))
	default:
		return failure(unknownText)
	}
}

// wait implements WAIT numreplicas timeout. As in Redis since 7.2, it does not wait in a script. It need
// not either, because the request is acknowledged only when all in-sync replicas have its writes.
func (j *job) wait(a message.Args) message.Reply {
	if len(a) != 3 {
		return failure(wrongArityText)
	}
	if _, err := command.Integer(a[1]); err != nil {
		return failure(command.Wording(err))
	}
	switch timeout, err := command.Integer(a[2]); {
	case err != nil:
		return failure("ERR timeout is not an integer or out of range")
	case timeout < 0:
		return failure("ERR timeout is negative")
	default:
		return message.Number(j.script.Host().Replicas())
	}
}

// leavesDatabase reports whether a command names a database, as MOVE and COPY with DB do. A script may
// not run those. Only the client's node knows which databases the client may use, and the script may
// run on another node.
func leavesDatabase(spec *command.Spec, a message.Args) bool {
	_, _, names := spec.Target(a)
	return names
}
