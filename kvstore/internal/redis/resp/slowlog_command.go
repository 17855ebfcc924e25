package resp

import (
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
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

// Command implements SLOWLOG, for the entries of the users that the client may see. rights may be nil.
func (l *SlowLog) Command(a message.Args, rights command.Permissions, sees func(sender api.User) bool) (message.Reply, error) {
	visible := func(entry *SlowEntry) bool { return sees(entry.User) }
	switch strings.ToLower(string(a[1])) {
	case "get":
		return get(l.find(visible), a)
	case "len":
		return message.Number(len(l.find(visible))), nil
	case "reset":
		if rights != nil {
			if err := rights.Check(api.RoleOperator); err != nil {
				return message.Reply{}, err
			}
		}
		l.remove(visible)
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
func get(entries []*SlowEntry, a message.Args) (message.Reply, error) {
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
		list.Items = append(list.Items, entry.reply())
	}
	return list, nil
}

func (e *SlowEntry) reply() message.Reply {
	arguments := message.List()
	for _, arg := range e.Args {
		arguments.Items = append(arguments.Items, message.Value(arg))
	}
	return message.List(
		message.Number(e.id),
		message.Number(e.Ended.Unix()),
		message.Number(e.Took.Microseconds()),
		arguments,
		message.Value(e.Address),
		message.Value(e.Name),
	)
}
