package resp

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/keyspace"
)

// version is the version of Redis that this server reports. Clients use it to
// decide which commands to send.
const version = "7.0.0"

func (c *client) ping(args [][]byte) {
	switch len(args) {
	case 1:
		c.out = appendStatus(c.out, "PONG")
	case 2:
		c.out = appendBulk(c.out, args[1])
	default:
		c.refuse(errArity("ping"))
	}
}

func queuedPing(args [][]byte) []byte {
	if len(args) == 1 {
		return appendStatus(nil, "PONG")
	}
	return appendBulk(nil, args[1])
}

func (c *client) echo(args [][]byte) { c.out = appendBulk(c.out, args[1]) }

func (c *client) bye([][]byte) {
	c.out = appendOK(c.out)
	c.quit = true
}

// hello implements HELLO. Versions 2 and 3 of the protocol only differ in the answer to
// HELLO, and in how they say that a value is absent.
func (c *client) hello(args [][]byte) {
	rest := args[1:]
	version3 := c.version3
	if len(rest) > 0 {
		version3 = string(rest[0]) == "3"
		if !version3 && string(rest[0]) != "2" {
			c.refuse(refusal("NOPROTO unsupported protocol version"))
			return
		}
		rest = rest[1:]
	}
	for len(rest) > 0 {
		switch {
		case is(rest[0], "SETNAME") && len(rest) >= 2:
			c.name = string(rest[1])
			rest = rest[2:]
		case is(rest[0], "AUTH") && len(rest) >= 3:
			if err := c.logIn(string(rest[1]), string(rest[2])); err != nil {
				c.refuse(err)
				return
			}
			rest = rest[3:]
		default:
			c.refuse(errSyntax)
			return
		}
	}
	if c.server.opts.Authenticate != nil && c.session == nil {
		c.refuse(errNoAuth)
		return
	}
	proto := int64(2)
	if c.version3 = version3; version3 {
		proto = 3
		c.out = appendHeader(c.out, '%', 7)
	} else {
		c.out = appendArray(c.out, 14)
	}
	for _, field := range [...]string{"server", "redis", "version", version} {
		c.out = appendBulk(c.out, field)
	}
	c.out = appendNumber(appendBulk(c.out, "proto"), proto)
	c.out = appendNumber(appendBulk(c.out, "id"), c.id)
	for _, field := range [...]string{"mode", "cluster", "role", "master"} {
		c.out = appendBulk(c.out, field)
	}
	c.out = appendArray(appendBulk(c.out, "modules"), 0)
}

// self implements the subcommands of CLIENT that client libraries send when they
// connect.
func (c *client) self(args [][]byte) {
	switch sub := args[1]; {
	case is(sub, "SETINFO") && len(args) == 4:
		c.out = appendOK(c.out)
	case is(sub, "SETNAME") && len(args) == 3:
		if bytes.ContainsFunc(args[2], func(r rune) bool { return r <= ' ' || r > '~' }) {
			c.refuse(refusal("ERR Client names cannot contain spaces, newlines or special characters."))
			return
		}
		c.name = string(args[2])
		c.out = appendOK(c.out)
	case is(sub, "GETNAME") && len(args) == 2:
		c.out = appendBulk(c.out, c.name)
	case is(sub, "ID") && len(args) == 2:
		c.out = appendNumber(c.out, c.id)
	default:
		c.refuse(errSubcommand("client", sub))
	}
}

// selectDB implements SELECT. In cluster mode there is only database 0.
func (c *client) selectDB(args [][]byte) {
	if string(args[1]) != "0" {
		c.refuse(refusal("ERR SELECT is not allowed in cluster mode"))
		return
	}
	c.out = appendOK(c.out)
}

// readMode implements READONLY and READWRITE. They have no effect, because only
// primaries answer, always with committed data.
func (c *client) readMode([][]byte) {
	c.topology = true // only clients that know the slots send these commands
	c.out = appendOK(c.out)
}

// describe implements COMMAND. Clients use it to find the keys of a command.
func (c *client) describe(args [][]byte) {
	switch {
	case len(args) == 1:
		c.out = append(c.out, c.server.description...)
	case is(args[1], "COUNT") && len(args) == 2:
		c.out = appendNumber(c.out, int64(len(c.server.commands)))
	case is(args[1], "INFO"):
		c.out = appendArray(c.out, len(args)-2)
		for _, name := range args[2:] {
			if cmd := c.server.lookup(name); cmd != nil {
				c.out = cmd.describe(c.out)
			} else {
				c.out = append(c.out, "*-1\r\n"...)
			}
		}
	case is(args[1], "DOCS"):
		c.out = appendArray(c.out, 0)
	default:
		c.refuse(errSubcommand("command", args[1]))
	}
}

// describeAll returns the answer to COMMAND.
func describeAll(commands map[string]*command) []byte {
	all := appendArray(nil, len(commands))
	for _, name := range slices.Sorted(maps.Keys(commands)) {
		all = commands[name].describe(all)
	}
	return all
}

func (cmd *command) describe(dst []byte) []byte {
	dst = appendBulk(appendArray(dst, 6), cmd.name)
	dst = appendNumber(dst, int64(cmd.arity))
	dst = appendArray(dst, len(cmd.flags))
	for _, flag := range cmd.flags {
		dst = appendStatus(dst, flag)
	}
	for _, n := range [...]int{cmd.first, cmd.last, cmd.step} {
		dst = appendNumber(dst, int64(n))
	}
	return dst
}

// info implements INFO. It ignores the section, and returns the fields that clients
// use to decide how to connect.
func (c *client) info([][]byte) {
	c.server.mu.Lock()
	clients := len(c.server.clients)
	c.server.mu.Unlock()
	c.out = appendBulk(c.out, fmt.Sprintf("# Server\r\nredis_version:%s\r\nredis_mode:cluster\r\n"+
		"# Clients\r\nconnected_clients:%d\r\nmaxclients:%d\r\n"+
		"# Replication\r\nrole:master\r\n# Cluster\r\ncluster_enabled:1\r\n",
		version, clients, c.server.opts.MaxClients))
}

// config implements CONFIG GET for the parameters that client libraries ask for.
func (c *client) config(args [][]byte) {
	if !is(args[1], "GET") || len(args) < 3 {
		c.refuse(errSubcommand("config", args[1]))
		return
	}
	var found []string
	for _, p := range [...][2]string{
		{"databases", "1"}, {"maxmemory", "0"}, {"maxmemory-policy", "noeviction"}, {"appendonly", "yes"}, {"save", ""},
		{"maxclients", fmt.Sprint(c.server.opts.MaxClients)}, {"cluster-enabled", "yes"}, {"notify-keyspace-events", ""},
	} {
		if slices.ContainsFunc(args[2:], func(pattern []byte) bool { return keyspace.Match(bytes.ToLower(pattern), []byte(p[0])) }) {
			found = append(found, p[0], p[1])
		}
	}
	c.out = appendArray(c.out, len(found))
	for _, text := range found {
		c.out = appendBulk(c.out, text)
	}
}
