package resp

import (
	"strings"
	"time"
)

// command describes a Redis command.
type command struct {
	name string
	// arity is the number of arguments, including the name. If it is negative, its
	// absolute value is the minimum.
	arity int
	// flags are the flags that COMMAND returns.
	flags []string
	// first, last and step are the positions of the keys among the arguments. A
	// negative last counts from the end. All are 0 if there are no keys.
	first, last, step int
	// At least one of ask, change, list and control is set. ask translates the command to a
	// request to the store. control executes it on the connection, when no other
	// command is in progress.
	ask     func(q *request, args [][]byte) error
	control func(c *client, args [][]byte)
	// change and list may wait for other nodes. change returns nil if ask can translate the
	// command. list reads many keys.
	change func(args [][]byte, day clock) (*change, error)
	list   func(c *client, args [][]byte) error
	// splits marks commands that need not be atomic, so that their keys can be in different
	// slots.
	splits bool
	// queued returns the answer within a transaction, for commands that do not use the store.
	queued func(args [][]byte) []byte
	// get marks GET, which has a fast path.
	get bool
	// open marks commands that clients may send before they have authenticated.
	open bool
	// ends marks commands that are executed at once within a transaction, and not
	// queued.
	ends bool
}

func (cmd *command) takes(args int) bool {
	return args == cmd.arity || cmd.arity < 0 && args >= -cmd.arity
}

// longestName is the maximum length of a command name.
const longestName = 16

// lookup returns the command with the given name, ignoring case, or nil.
func (s *Server) lookup(name []byte) *command {
	var lower [longestName]byte
	if len(name) > longestName {
		return nil
	}
	for i, b := range name {
		if 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		lower[i] = b
	}
	return s.commands[string(lower[:len(name)])]
}

var (
	reads    = []string{"readonly", "fast"}
	writes   = []string{"write", "denyoom", "fast"}
	lists    = []string{"readonly"}
	controls = []string{"loading", "stale", "fast"}
)

// commandTable returns all commands by name.
func commandTable() map[string]*command {
	table := map[string]*command{}
	for _, cmd := range []command{
		{name: "get", arity: 2, flags: reads, first: 1, last: 1, step: 1, ask: askGet, get: true},
		{name: "mget", arity: -2, flags: reads, first: 1, last: -1, step: 1, ask: askMGet, splits: true},
		{name: "strlen", arity: 2, flags: reads, first: 1, last: 1, step: 1, ask: askStrlen},
		{name: "exists", arity: -2, flags: reads, first: 1, last: -1, step: 1, ask: askExists, splits: true},
		{name: "type", arity: 2, flags: reads, first: 1, last: 1, step: 1, ask: askType},
		{name: "ttl", arity: 2, flags: reads, first: 1, last: 1, step: 1, ask: askTTL},
		{name: "pttl", arity: 2, flags: reads, first: 1, last: 1, step: 1, ask: askPTTL},
		{name: "expiretime", arity: 2, flags: reads, first: 1, last: 1, step: 1, ask: askExpireTime},
		{name: "pexpiretime", arity: 2, flags: reads, first: 1, last: 1, step: 1, ask: askPExpireTime},
		{name: "touch", arity: -2, flags: reads, first: 1, last: -1, step: 1, ask: askExists, splits: true},
		{name: "getrange", arity: 4, flags: reads, first: 1, last: 1, step: 1, ask: askGetRange},
		{name: "substr", arity: 4, flags: reads, first: 1, last: 1, step: 1, ask: askGetRange},
		{name: "getbit", arity: 3, flags: reads, first: 1, last: 1, step: 1, ask: askGetBit},
		{name: "bitcount", arity: -2, flags: reads, first: 1, last: 1, step: 1, ask: askBitCount},

		{name: "scan", arity: -2, flags: lists, list: (*client).scan},
		{name: "keys", arity: 2, flags: lists, list: (*client).keys},
		{name: "dbsize", arity: 1, flags: lists, list: (*client).dbSize},
		{name: "flushall", arity: -1, flags: writes, list: (*client).deleteAll},
		{name: "flushdb", arity: -1, flags: writes, list: (*client).deleteAll},
		{name: "randomkey", arity: 1, flags: lists, list: (*client).randomKey},

		{name: "set", arity: -3, flags: writes, first: 1, last: 1, step: 1, ask: askSet, change: changeSet},
		{name: "setnx", arity: 3, flags: writes, first: 1, last: 1, step: 1, ask: askSetNX},
		{name: "setex", arity: 4, flags: writes, first: 1, last: 1, step: 1, ask: askSetEX},
		{name: "psetex", arity: 4, flags: writes, first: 1, last: 1, step: 1, ask: askPSetEX},
		{name: "mset", arity: -3, flags: writes, first: 1, last: -1, step: 2, ask: askMSet},
		{name: "msetnx", arity: -3, flags: writes, first: 1, last: -1, step: 2, ask: askMSetNX},
		{name: "getset", arity: 3, flags: writes, first: 1, last: 1, step: 1, ask: askGetSet},
		{name: "getdel", arity: 2, flags: writes, first: 1, last: 1, step: 1, ask: askGetDel},
		{name: "getex", arity: -2, flags: writes, first: 1, last: 1, step: 1, ask: askGetEX},
		{name: "append", arity: 3, flags: writes, first: 1, last: 1, step: 1, ask: askAppend},
		{name: "del", arity: -2, flags: writes, first: 1, last: -1, step: 1, ask: askDel, splits: true},
		{name: "unlink", arity: -2, flags: writes, first: 1, last: -1, step: 1, ask: askDel, splits: true},
		{name: "incr", arity: 2, flags: writes, first: 1, last: 1, step: 1, ask: askIncr},
		{name: "decr", arity: 2, flags: writes, first: 1, last: 1, step: 1, ask: askDecr},
		{name: "incrby", arity: 3, flags: writes, first: 1, last: 1, step: 1, ask: askIncrBy},
		{name: "decrby", arity: 3, flags: writes, first: 1, last: 1, step: 1, ask: askDecrBy},
		{name: "expire", arity: -3, flags: writes, first: 1, last: 1, step: 1, ask: askExpire, change: changeExpire(time.Second, false)},
		{name: "pexpire", arity: -3, flags: writes, first: 1, last: 1, step: 1, ask: askPExpire, change: changeExpire(time.Millisecond, false)},
		{name: "expireat", arity: -3, flags: writes, first: 1, last: 1, step: 1, ask: askExpireAt, change: changeExpire(time.Second, true)},
		{name: "pexpireat", arity: -3, flags: writes, first: 1, last: 1, step: 1, ask: askPExpireAt, change: changeExpire(time.Millisecond, true)},
		{name: "setrange", arity: 4, flags: writes, first: 1, last: 1, step: 1, change: changeSetRange},
		{name: "setbit", arity: 4, flags: writes, first: 1, last: 1, step: 1, change: changeSetBit},
		{name: "incrbyfloat", arity: 3, flags: writes, first: 1, last: 1, step: 1, change: changeIncrByFloat},
		{name: "rename", arity: 3, flags: writes, first: 1, last: 2, step: 1, change: changeRename},
		{name: "renamenx", arity: 3, flags: writes, first: 1, last: 2, step: 1, change: changeRenameNX},
		{name: "copy", arity: -3, flags: writes, first: 1, last: 2, step: 1, change: changeCopy},
		{name: "persist", arity: 2, flags: writes, first: 1, last: 1, step: 1, ask: askPersist},

		{name: "multi", arity: 1, flags: controls, control: (*client).multi, ends: true},
		{name: "exec", arity: 1, flags: controls, control: (*client).exec, ends: true},
		{name: "discard", arity: 1, flags: controls, control: (*client).discard, ends: true},
		{name: "watch", arity: -2, flags: controls, first: 1, last: -1, step: 1, list: (*client).watch, ends: true},
		{name: "unwatch", arity: 1, flags: controls, control: (*client).unwatch, queued: func([][]byte) []byte { return appendOK(nil) }},

		{name: "ping", arity: -1, flags: controls, control: (*client).ping, queued: queuedPing},
		{name: "time", arity: 1, flags: controls, control: (*client).now},
		{name: "config", arity: -2, flags: controls, control: (*client).config},
		{name: "echo", arity: 2, flags: controls, control: (*client).echo, queued: func(args [][]byte) []byte { return appendBulk(nil, args[1]) }},
		{name: "quit", arity: -1, flags: controls, control: (*client).bye, ends: true, open: true},
		{name: "auth", arity: -2, flags: controls, control: (*client).auth, open: true},
		{name: "hello", arity: -1, flags: controls, control: (*client).hello, open: true},
		{name: "client", arity: -2, flags: controls, control: (*client).self},
		{name: "command", arity: -1, flags: controls, control: (*client).describe},
		{name: "select", arity: 2, flags: controls, control: (*client).selectDB},
		{name: "readonly", arity: 1, flags: controls, control: (*client).readMode},
		{name: "readwrite", arity: 1, flags: controls, control: (*client).readMode},
		{name: "info", arity: -1, flags: controls, control: (*client).info},
		{name: "cluster", arity: -2, flags: controls, control: (*client).cluster},
	} {
		table[cmd.name] = &cmd
	}
	return table
}

// is reports whether arg equals word, ignoring the case of ASCII letters.
func is(arg []byte, word string) bool {
	return len(arg) == len(word) && strings.EqualFold(string(arg), word)
}
