package resp

import (
	"math"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// page is the number of entries that SLOWLOG GET returns without a count.
const page = 10

// slowlogSubcommands has the arity of each subcommand.
var slowlogSubcommands = map[string]*int{"get": new(-2), "len": new(2), "reset": new(2), "help": new(2)}

var slowlogHelp = []string{
	"SLOWLOG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
	"GET [<count>]",
	"    Return the newest <count> entries of this node (default: 10, -1 for all).",
	"    An entry has: id, timestamp, time in microseconds, arguments,",
	"    client IP and port, client name.",
	"LEN",
	"    Return the number of entries.",
	"RESET",
	"    Remove the entries.",
	"HELP",
	"    Print this help.",
}

// slowLogCommand implements SLOWLOG. It shows the Redis commands among the slow requests of the node, as far as
// the client may see them.
func slowLogCommand(c *client, a args) (reply, error) {
	monitor := c.server.opts.Clients
	sees := viewerOf(c).seesCommandOf
	switch strings.ToLower(string(a[1])) {
	case "get":
		return get(monitor.SlowCommands(sees), a)
	case "len":
		return message.Number(len(monitor.SlowCommands(sees))), nil
	case "reset":
		if permissions := c.caller.Permissions; permissions != nil {
			if err := permissions.Check(api.RoleOperator); err != nil {
				return message.Reply{}, err
			}
		}
		monitor.ForgetCommands(sees)
		return message.OK, nil
	default:
		lines := message.List()
		for _, line := range slowlogHelp {
			lines.Items = append(lines.Items, message.Word(line))
		}
		return lines, nil
	}
}

// get returns the reply to SLOWLOG GET [count].
func get(entries []clients.Entry, a message.Args) (message.Reply, error) {
	if len(a) > 3 {
		return message.Reply{}, api.Errorf(api.CodeBadRequest, "unknown subcommand or wrong number of arguments for '%s'. Try SLOWLOG HELP.", a[1])
	}
	count := int64(page)
	if len(a) == 3 {
		var err error
		count, err = command.Integer(a[2])
		if err != nil || count < -1 {
			return message.Reply{}, api.Errorf(api.CodeBadRequest, "count should be greater than or equal to -1")
		}
	}
	if count >= 0 && count < int64(len(entries)) {
		entries = entries[:count]
	}
	list := message.List()
	for _, entry := range entries {
		list.Items = append(list.Items, slowLogReply(&entry))
	}
	return list, nil
}

func slowLogReply(e *clients.Entry) message.Reply {
	arguments := message.List()
	for _, arg := range e.Command.Args {
		arguments.Items = append(arguments.Items, message.Value(arg))
	}
	return message.List(
		message.Number(e.ID),
		message.Number(e.Time.Unix()),
		message.Number(int64(math.Round(e.Seconds*1e6))),
		arguments,
		message.Value(e.Address),
		message.Value(e.Command.ClientName),
	)
}
