package resp

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// killFilter selects the connections for CLIENT KILL. They must pass all its conditions.
type killFilter struct {
	conditions []func(*client) bool
	// skipsSender spares the connection that has sent the command.
	skipsSender bool
}

// clientKill implements CLIENT KILL, for the Redis connections of this node. The old form has only an address.
func clientKill(c *client, a args) (reply, error) {
	if c.session != nil {
		if err := c.session.Check(api.RoleAdmin); err != nil {
			return reply{}, err
		}
	}
	isOldForm := len(a) == 1
	if isOldForm {
		a = args{[]byte("ADDR"), a[0], []byte("SKIPME"), []byte("no")}
	}
	filter, err := parseKillFilter(a)
	if err != nil {
		return reply{}, err
	}
	killed := filter.kill(c)
	switch {
	case !isOldForm:
		return message.Number(killed), nil
	case killed == 0:
		return reply{}, refusal("ERR No such client")
	default:
		return message.OK, nil
	}
}

func parseKillFilter(a args) (killFilter, error) {
	filter := killFilter{skipsSender: true}
	for ; len(a) > 0; a = a[2:] {
		if len(a) < 2 {
			return filter, command.ErrSyntax
		}
		if err := filter.add(strings.ToUpper(string(excerpt(a[0], 128))), a[1]); err != nil {
			return filter, err
		}
	}
	return filter, nil
}

// add adds one option, such as "ID 7".
func (f *killFilter) add(option string, value []byte) error {
	switch option {
	case "ID":
		id, err := command.Integer(value)
		if err != nil || id < 1 {
			return refusal("ERR client-id should be greater than 0")
		}
		f.require(func(c *client) bool { return c.id == id })
	case "ADDR":
		f.require(func(c *client) bool { return c.activity.origin.remote == string(value) })
	case "LADDR":
		f.require(func(c *client) bool { return c.activity.origin.local == string(value) })
	case "USER":
		f.require(func(c *client) bool { return cmp.Or(c.activity.state.Load().userName, "default") == string(value) })
	case "TYPE":
		hasType, err := typeFilter(value)
		if err != nil {
			return err
		}
		f.require(hasType)
	case "MAXAGE":
		return f.addMaxAge(value)
	case "SKIPME":
		if !command.Is(value, "YES") && !command.Is(value, "NO") {
			return command.ErrSyntax
		}
		f.skipsSender = command.Is(value, "YES")
	default:
		return command.ErrSyntax
	}
	return nil
}

// addMaxAge selects the connections that have been open for at least some seconds.
func (f *killFilter) addMaxAge(value []byte) error {
	seconds, err := command.Integer(value)
	if err != nil {
		return refusal("ERR maxage is not an integer or out of range")
	}
	if seconds < 1 {
		return refusal("ERR maxage should be greater than 0")
	}
	f.require(func(c *client) bool {
		age := time.Since(c.server.started) - c.activity.origin.opened
		return int64(age/time.Second) >= seconds
	})
	return nil
}

func (f *killFilter) require(condition func(*client) bool) {
	f.conditions = append(f.conditions, condition)
}

func (f *killFilter) selects(c *client) bool {
	fails := func(condition func(*client) bool) bool { return !condition(c) }
	return !c.killed() && !slices.ContainsFunc(f.conditions, fails)
}

// kill closes the selected connections, and returns their number. That of the sender closes after the reply.
func (f *killFilter) kill(sender *client) (killed int) {
	sender.activity.publishState()
	sender.caller.Task.Leave()
	defer sender.caller.Task.Return()
	var others []*clients.Conn
	for _, c := range sender.server.allClients() {
		switch {
		case !f.selects(c):
		case c != sender:
			others = append(others, c.meter.Conn)
			killed++
		case !f.skipsSender:
			sender.quit = true
			killed++
		}
	}
	clients.Kill(sender.caller.Context, others)
	sender.server.opts.Logger.Info("administration", "by", cmp.Or(sender.userName, "anonymous"), "from", sender.activity.origin.remote,
		"request", "CLIENT KILL", "connections", killed)
	return killed
}

// killed reports whether an administrator has closed the connection. Any task may call it.
func (c *client) killed() bool { return c.meter.Conn.Killed() }
