package resp

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// version is the version of Redis that this server reports. Clients use it to
// decide which commands to send. redis-py and Jedis refuse to cache below 7.4.
const version = "7.4.0"

func pingCommand(c *client, a args) (reply, error) {
	switch {
	case len(a) > 2:
		return reply{}, command.ErrArity("ping")
	case c.features.onlySubscribes(): // the client reads only lists
		return replyOf("pong", string(bytes.Join(a[1:], nil))), nil
	case len(a) == 2:
		return echoCommand(c, a)
	default:
		return message.Word("PONG"), nil
	}
}

func echoCommand(_ *client, a args) (reply, error) { return message.Value(a[1]), nil }

func quitCommand(c *client, _ args) (reply, error) {
	c.quit = true
	return message.OK, nil
}

// resetCommand implements RESET, which gives the connection the state of a new one.
func resetCommand(c *client, _ args) (reply, error) {
	c.features.onReset()
	c.caller.Database = 0
	c.caller.ReadsFollowers = false
	c.out.version3 = false
	c.name = ""
	c.logOut()
	return message.Word("RESET"), nil
}

// timeCommand implements TIME.
func (s *Server) timeCommand(args) (reply, error) {
	t := s.opts.Now()
	if t.IsZero() {
		t = time.Now()
	}
	return replyOf(strconv.FormatInt(t.Unix(), 10), strconv.Itoa(t.Nanosecond()/1000)), nil
}

// latencyCommand implements the reports of LATENCY, which exporters request. They are empty, as in a
// Redis that records no latency.
func latencyCommand(_ *client, a args) (reply, error) {
	if command.Is(a[1], "HISTOGRAM") {
		return mapOf(), nil
	}
	return message.List(), nil
}

// helloCommand implements HELLO [version [AUTH user token] [SETNAME name]].
func helloCommand(c *client, a args) (_ reply, err error) {
	c.library.introduced = true
	rest, proto := a[1:], int64(2)
	if len(rest) > 0 {
		if proto, err = command.Integer(rest[0]); err != nil {
			return reply{}, refusal("ERR Protocol version is not an integer or out of range")
		} else if proto != 2 && proto != 3 {
			return reply{}, refusal("NOPROTO unsupported protocol version")
		}
		rest = rest[1:]
	} else if c.out.version3 {
		proto = 3
	}
	for len(rest) > 0 && err == nil {
		switch {
		case command.Is(rest[0], "SETNAME") && len(rest) >= 2:
			err, rest = c.setName(rest[1]), rest[2:]
		case command.Is(rest[0], "AUTH") && len(rest) >= 3:
			err, rest = c.logIn(string(rest[1]), string(rest[2])), rest[3:]
		default:
			err = refusal(fmt.Sprintf("ERR Syntax error in HELLO option '%s'", excerpt(rest[0], input.MaxLine)))
		}
	}
	if err == nil && c.needsLogin() {
		err = errNoAuth
	}
	if err == nil {
		c.out.version3 = proto == 3
	}
	return mapOf("server", "redis", "version", version, "proto", int(proto), "id", int(c.id), "mode", "cluster", "role", "master", "modules", message.List()), err
}

// clientCommand implements CLIENT.
func clientCommand(c *client, a args) (reply, error) {
	switch sub := a[1]; {
	case command.Is(sub, "SETINFO"):
		c.library.introduced = true
		c.learnLibrary(a[2], a[3])
		return message.OK, nil
	case command.Is(sub, "SETNAME"):
		return message.OK, c.setName(a[2])
	case command.Is(sub, "ID"):
		return message.Number(c.id), nil
	case command.Is(sub, "LIST"):
		return clientList(c, a[2:])
	case command.Is(sub, "KILL"):
		return clientKill(c, a[2:])
	case command.Is(sub, "INFO"):
		return clientInfo(c), nil
	case command.Is(sub, "TRACKING"):
		return message.OK, setTracking(c, a[2], a[3:])
	case command.Is(sub, "CACHING"):
		return message.OK, c.features.tracker.setCaching(a[2])
	case command.Is(sub, "TRACKINGINFO"):
		return c.features.tracker.info(), nil
	case command.Is(sub, "GETREDIR"):
		return message.Number(c.features.trackingTarget()), nil
	case command.Is(sub, "NO-TOUCH"): // no command records when a key was used
		if !command.Is(a[2], "ON") && !command.Is(a[2], "OFF") {
			return reply{}, command.ErrSyntax
		}
		return message.OK, nil
	case c.name == "":
		return reply{}, nil
	default:
		return message.Value(c.name), nil
	}
}

func (c *client) setName(name []byte) error {
	if bytes.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return refusal("ERR Client names cannot contain spaces, newlines or special characters.")
	}
	c.name = string(name)
	return nil
}

// maxDescribed limits the arguments of COMMAND INFO.
const maxDescribed = 1024

// describeCommands implements COMMAND. Clients use it to find the keys of a command.
func (s *Server) describeCommands(a args) (reply, error) {
	commands := s.commands
	all := message.List()
	switch {
	case len(a) == 1, len(a) == 2 && command.Is(a[1], "INFO"):
		for _, name := range slices.Sorted(maps.Keys(commands)) {
			all.Items = append(all.Items, commands[name].describe())
		}
	case command.Is(a[1], "COUNT"):
		all = message.Number(len(commands))
	case command.Is(a[1], "DOCS"):
		all = mapOf()
	case command.Is(a[1], "GETKEYS"):
		return s.keysOf(a[2:])
	case len(a) > maxDescribed:
		return all, errManyArgs(maxDescribed)
	default:
		all.Items = make([]reply, len(a)-2)
		for i, name := range a[2:] {
			if cmd := command.Find(commands, name); cmd != nil {
				all.Items[i] = cmd.describe()
			}
		}
	}
	return all, nil
}

// configCommand implements CONFIG GET for the parameters that client libraries ask for, and CONFIG SET.
func configCommand(c *client, a args) (reply, error) {
	if command.Is(a[1], "SET") {
		return message.OK, setEvents(c, a[2:])
	}
	var found []any
	for _, p := range [...][2]string{
		{"databases", strconv.Itoa(api.Databases)}, {"maxmemory", "0"}, {"maxmemory-policy", "noeviction"}, {"appendonly", "yes"}, {"save", ""},
		{"maxclients", fmt.Sprint(c.server.opts.MaxClients)}, {"cluster-enabled", "yes"}, {eventsParameter, c.server.events()},
	} {
		if slices.ContainsFunc(a[2:], func(pattern []byte) bool { return datatype.MatchGlob(bytes.ToLower(pattern), []byte(p[0])) }) {
			found = append(found, p[0], p[1])
		}
	}
	return mapOf(found...), nil
}
