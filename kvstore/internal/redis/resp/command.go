package resp

import (
	"fmt"
	"strings"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/blocking"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

type (
	args  = message.Args
	reply = message.Reply
)

// row is a command of Redis. Those on keys come from the table of package command, and have no run.
type row struct {
	command.Spec
	// run executes a command that is about the connection, the cluster, or all keys.
	run    func(c *client, a args) (reply, error)
	traits traits
}

type traits int

const (
	// open commands may be sent before AUTH.
	open traits = 1 << iota
	// immediate commands are not queued in a transaction.
	immediate
	// overtakes marks commands that need not wait for the responses to earlier ones.
	overtakes
	// blocks marks the commands that may wait for an element.
	blocks
	// whileSubscribed commands may be sent in version 2 by a connection with subscriptions.
	whileSubscribed
	// onChannels marks the commands of publish/subscribe. Some of them also have one of the next traits.
	onChannels
	// publishes marks those that send a message, and subscribes those that change the subscriptions.
	publishes
	subscribes
	// onKeys marks the commands with a run function that still read or write keys.
	onKeys
)

// usesStore reports whether the command counts as a request to the store.
func (r *row) usesStore() bool { return r.run == nil || r.traits&onKeys != 0 }

func own(name string, arity int, op api.Op, run func(*client, args) (reply, error), t traits) row {
	return row{command.Spec{Name: name, Arity: arity, Op: op}, run, t}
}

// onServer adapts a command that needs no state of the connection.
func onServer(run func(*Server, args) (reply, error)) func(*client, args) (reply, error) {
	return func(c *client, a args) (reply, error) { return run(c.server, a) }
}

// constant returns a command that always has the same reply.
func constant(r reply) func(*client, args) (reply, error) {
	return func(*client, args) (reply, error) { return r, nil }
}

// commandTable returns all commands by name.
func commandTable(withChannels bool) map[string]*row {
	rows := []row{
		own("scan", -2, api.OpGet, scanCommand, onKeys),
		own("keys", 2, api.OpGet, keysCommand, onKeys),
		own("dbsize", 1, api.OpGet, dbSizeCommand, onKeys),
		own("randomkey", 1, api.OpGet, randomKeyCommand, onKeys),
		own("flushall", -1, api.OpDelete, flushAllCommand, onKeys),
		own("flushdb", -1, api.OpDelete, flushDBCommand, onKeys),

		own("multi", 1, "", multiCommand, immediate|overtakes),
		own("exec", 1, "", execCommand, immediate|overtakes|onKeys),
		own("discard", 1, "", discardCommand, immediate|overtakes),
		{command.Spec{Name: "watch", Arity: -2, Keys: command.Keys{First: 1, Last: -1, Step: 1}}, watchCommand, immediate | onKeys},
		own("unwatch", 1, "", unwatchCommand, overtakes),

		own("wait", 3, "", waitInTransaction, 0),

		own("ping", -1, "", pingCommand, overtakes|whileSubscribed),
		own("echo", 2, "", echoCommand, overtakes),
		own("time", 1, "", onServer((*Server).timeCommand), 0),
		own("script", -2, "", scriptCommand, 0),
		own("config", -2, "", configCommand, 0),
		own("quit", -1, "", quitCommand, open|immediate|whileSubscribed),
		own("reset", 1, "", resetCommand, open|immediate|whileSubscribed),
		own("auth", -2, "", authCommand, open),
		own("hello", -1, "", helloCommand, open),
		own("client", -2, "", clientCommand, overtakes),
		own("command", -1, "", onServer((*Server).describeCommands), 0),
		own("select", 2, "", selectCommand, 0),
		own("readonly", 1, "", readModeCommand, 0),
		own("readwrite", 1, "", readModeCommand, 0),
		own("info", -1, "", infoCommand, 0),
		own("role", 1, "", constant(replyOf("master", 0, message.List())), 0),
		own("module", -2, "", constant(message.List()), 0),
		own("latency", -2, "", latencyCommand, 0),
		own("slowlog", -2, "", slowLogCommand, 0),
		own("cluster", -2, "", clusterCommand, 0),
	}
	if withChannels {
		rows = append(rows, channelCommands()...)
	}
	for spec := range command.All() {
		switch {
		case blocking.MayWait(spec.Name):
			rows = append(rows, row{Spec: *spec, traits: blocks})
		case !spec.Internal():
			rows = append(rows, row{Spec: *spec})
		}
	}
	table := map[string]*row{}
	for i := range rows {
		table[rows[i].Name] = &rows[i]
	}
	return table
}

// subcommands has the arity of each subcommand, by command.
var subcommands = map[string]map[string]*int{
	"client": {
		"setinfo": new(4), "setname": new(3), "getname": new(2), "id": new(2), "no-touch": new(3),
		"tracking": new(-3), "caching": new(3), "trackinginfo": new(2), "getredir": new(2), "list": new(-2), "info": new(2),
		"kill": new(-3),
	},
	"cluster": {"keyslot": new(3), "myid": new(2), "slots": new(2), "shards": new(2), "nodes": new(2), "info": new(2)},
	"command": {"count": new(2), "info": new(-2), "docs": new(-2), "getkeys": new(-3)},
	"config":  {"get": new(-3), "set": new(-4)},
	"latency": {"latest": new(2), "history": new(3), "histogram": new(-2)},
	"module":  {"list": new(2)},
	"pubsub":  pubsubSubcommands,
	"script":  script.Subcommands,
	"slowlog": slowlogSubcommands,
}

// checkArgs returns an error for an unknown subcommand, or a wrong number of arguments.
func (r *row) checkArgs(a args) error {
	spec := &r.Spec
	if r.run != nil && len(a) > 1 && subcommands[r.Name] != nil {
		arity := command.Find(subcommands[r.Name], a[1])
		if arity == nil && datatype.RedisHas(fmt.Appendf(nil, "%s|%s", r.Name, excerpt(a[1], 128))) {
			return errUnsupported("subcommand", excerpt(a[1], 128))
		}
		if arity == nil {
			return refusal(fmt.Sprintf("ERR unknown subcommand '%s'. Try %s HELP.", excerpt(a[1], 128), strings.ToUpper(r.Name)))
		}
		spec = &command.Spec{Name: r.Name + "|" + strings.ToLower(string(a[1])), Arity: *arity}
	}
	if !spec.Takes(len(a)) {
		return command.ErrArity(spec.Name)
	}
	return nil
}

// ownRow returns the row of a valid command that the store does not execute, or nil.
func (s *Server) ownRow(a args) *row {
	if cmd := command.Find(s.commands, a[0]); cmd.run != nil {
		return cmd
	}
	return nil
}

// runsScript reports whether the command is EVAL or one of its variants.
func (r *row) runsScript() bool { return r.Keys.Counted }

// lists reports whether the command works on all keys.
func (r *row) lists() bool { return r.run != nil && r.Op != "" }

// describe returns what COMMAND says about a command.
func (r *row) describe() reply {
	flags := "readonly fast"
	switch {
	case r.Keys.Counted && r.Writes():
		flags = "noscript movablekeys"
	case r.Keys.Counted:
		flags = "readonly noscript movablekeys"
	case r.Keys.Movable() && r.Writes():
		flags = "write movablekeys"
	case r.Keys.Movable():
		flags = "readonly movablekeys"
	case r.Writes():
		flags = "write denyoom fast"
	case r.traits&onChannels != 0:
		flags = "pubsub loading stale fast"
	case r.lists():
		flags = "readonly"
	case r.run != nil:
		flags = "loading stale fast"
	}
	set := reply{Kind: message.Set}
	for flag := range strings.FieldsSeq(flags) {
		set.Items = append(set.Items, message.Word(flag))
	}
	// Clients expect all ten fields of Redis 7. Categories, tips and subcommands are empty.
	return replyOf(r.Name, r.Arity, set, r.Keys.First, r.Keys.Last, r.Keys.Step, setOf(), setOf(), r.keySpecs(), setOf())
}

// inSlot reports whether the keys of a command are in the slot of a key. The store only
// requires that they are in one partition, but whether they are depends on the
// number of partitions.
func inSlot(cmd *row, a args, of []byte) bool {
	for key := range cmd.KeysOf(a) {
		if string(key) != string(of) && slotOf(key) != slotOf(of) {
			return false
		}
	}
	return true
}

func slotOf(key []byte) int { return clusterkit.Slot(string(key)) }
