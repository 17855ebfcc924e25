package script

import (
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Subcommands has the arity of each subcommand of SCRIPT.
var Subcommands = map[string]*int{"load": new(3), "exists": new(-3), "flush": new(-2), "kill": new(2), "help": new(2)}

// Command implements SCRIPT, for the scripts that this node knows.
func (s *Store) Command(caller *route.Caller, a message.Args) (message.Reply, error) {
	switch strings.ToLower(string(a[1])) {
	case "load":
		digest, err := s.sources.Load(caller.Task, time.Now().Add(caller.Timeout), a[2])
		return message.Value(digest), err
	case "exists":
		known := message.List()
		for _, digest := range a[2:] {
			_, ok := s.sources.Find(digest)
			known.Items = append(known.Items, message.Flag(ok))
		}
		return known, nil
	case "flush":
		if !datatype.ValidFlushOptions(a[2:]) {
			return message.Reply{}, command.ScriptError("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
		}
		if err := mayWrite(caller); err != nil {
			return message.Reply{}, err
		}
		s.sources.Flush()
		return message.OK, nil
	case "kill": // scripts end by their limits
		return message.Reply{}, command.ScriptError("NOTBUSY No scripts in execution right now.")
	default:
		return message.List(message.Word("SCRIPT LOAD <script> | EXISTS <sha1> [<sha1> ...] | FLUSH [ASYNC|SYNC] | KILL | HELP")), nil
	}
}
