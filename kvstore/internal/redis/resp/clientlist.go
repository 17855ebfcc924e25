package resp

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
)

// maxShownName limits the names of clients and of their libraries in reports.
const maxShownName = 256

// origin describes the beginning of a connection. It never changes.
type origin struct {
	remote, local string
	opened        time.Duration
}

// library is what a client has said about itself with CLIENT SETINFO.
type library struct {
	name, version string
	// introduced is set after HELLO or CLIENT SETINFO.
	introduced bool
}

// connectionState is a snapshot of a connection for CLIENT LIST, which runs on another client's task.
type connectionState struct {
	name     string
	library  library
	session  Session
	userName string
	database int
	// queued is the number of commands in the transaction, or -1 outside of one.
	queued   int
	version3 bool
	// redirection is the reply of CLIENT GETREDIR.
	redirection   int64
	subscriptions pubsub.Counts
}

func shortName(name string) string { return name[:min(len(name), maxShownName)] }

// asField returns text that cannot end a field or a line of CLIENT LIST.
func asField(value []byte) string {
	return strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' {
			return '_'
		}
		return r
	}, string(excerpt(value, maxShownName)))
}

// clientInfo implements CLIENT INFO.
func clientInfo(c *client) reply {
	c.activity.publishState()
	return text(infoLine(c, c.activity.state.Load()))
}

// clientList implements CLIENT LIST [TYPE type | ID id...], for the connections that the client may see.
func clientList(c *client, filter args) (reply, error) {
	c.activity.publishState()
	clients, err := c.server.findClients(filter)
	if err != nil {
		return reply{}, err
	}
	viewer := viewerOf(c)
	var lines strings.Builder
	for i, other := range clients {
		if (i+1)%commandsPerYield == 0 {
			c.caller.Task.Yield()
		}
		state := other.activity.state.Load()
		if other.killed() || !viewer.seesConnectionOf(userOf(state.session)) {
			continue
		}
		line := infoLine(other, state)
		if err := c.memory.collect(len(line)); err != nil {
			return reply{}, err
		}
		lines.WriteString(line)
	}
	return text(lines.String()), nil
}

// findClients returns the clients that pass a filter of CLIENT LIST, the oldest first.
func (s *Server) findClients(filter args) ([]*client, error) {
	switch {
	case len(filter) == 0:
		return s.allClients(), nil
	case len(filter) == 2 && command.Is(filter[0], "TYPE"):
		return s.clientsOfType(filter[1])
	case len(filter) >= 2 && command.Is(filter[0], "ID"):
		return s.clientsWithIDs(filter[1:])
	default:
		return nil, command.ErrSyntax
	}
}

func (s *Server) allClients() []*client {
	s.mu.Lock()
	clients := slices.Collect(maps.Keys(s.clients))
	s.mu.Unlock()
	slices.SortFunc(clients, func(a, b *client) int { return cmp.Compare(a.id, b.id) })
	return clients
}

func (s *Server) clientsOfType(name []byte) ([]*client, error) {
	hasType, err := typeFilter(name)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(s.allClients(), func(c *client) bool { return !hasType(c) }), nil
}

// typeFilter returns a function that reports whether a client has the type with this name.
func typeFilter(name []byte) (func(*client) bool, error) {
	switch strings.ToLower(string(excerpt(name, 128))) {
	case "normal":
		return func(c *client) bool { return !showsSubscriptions(c) }, nil
	case "pubsub":
		return showsSubscriptions, nil
	case "master", "replica", "slave":
		return func(*client) bool { return false }, nil
	default:
		return nil, refusal(fmt.Sprintf("ERR Unknown client type '%s'", excerpt(name, 128)))
	}
}

// showsSubscriptions reports whether the published state has subscriptions. Any task may call it.
func showsSubscriptions(c *client) bool {
	return c.activity.state.Load().subscriptions != pubsub.Counts{}
}

func (s *Server) clientsWithIDs(ids args) ([]*client, error) {
	wanted := map[int64]bool{}
	for _, arg := range ids {
		id, err := command.Integer(arg)
		if err != nil {
			return nil, refusal("ERR Invalid client ID")
		}
		wanted[id] = true
	}
	return slices.DeleteFunc(s.allClients(), func(c *client) bool { return !wanted[c.id] }), nil
}

// infoFormat has the fields of Redis 7.0 in their order, and the two for the library from 7.2. Parsers
// expect them all, so those without a meaning here are constant.
const infoFormat = "id=%d addr=%s laddr=%s fd=-1 name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d " +
	"qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 tot-mem=%d events=r " +
	"cmd=%s user=%s redir=%d resp=%d lib-name=%s lib-ver=%s\n"

// infoLine returns the line of CLIENT LIST for a state of a client. Any task may call it.
func infoLine(c *client, state *connectionState) string {
	lastInput := time.Duration(c.activity.lastInput.Load())
	now := time.Since(c.server.started)
	age := (now - c.activity.origin.opened) / time.Second
	idle := (now - lastInput) / time.Second
	user := cmp.Or(userOf(state.session).Name, "default")
	flags, protocol := "", 2
	counts := state.subscriptions
	if counts != (pubsub.Counts{}) {
		flags += "P"
	}
	if state.queued >= 0 {
		flags += "x"
	}
	if state.redirection >= 0 {
		flags += "t"
	}
	if state.version3 {
		protocol = 3
	}
	return fmt.Sprintf(infoFormat, c.id, c.activity.origin.remote, c.activity.origin.local, state.name, age, idle, cmp.Or(flags, "N"), state.database,
		counts[pubsub.Channel], counts[pubsub.Pattern], counts[pubsub.Shard], state.queued,
		c.memory.recorded.Load(), *c.activity.lastCommand.Load(), user, state.redirection, protocol, state.library.name, state.library.version)
}
