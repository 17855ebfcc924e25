package resp

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// selectDB implements SELECT. The store checks the rights again for each request.
func (c *client) selectDB(a args) (reply, error) {
	database, err := command.Database(a[1])
	if err != nil {
		return reply{}, err
	}
	if m := c.server.opts.Map(); database != 0 && m != nil && m.Protocol < protocol.Databases {
		return reply{}, command.ErrOnlyDatabase0
	}
	if err := c.checkDatabase(database); err != nil {
		return reply{}, err
	}
	c.caller.Database = database
	return message.OK, nil
}

// checkDatabase returns an error if the client may not use a database.
func (c *client) checkDatabase(database int) error {
	if c.session == nil {
		return nil
	}
	return c.session.CheckDatabase(database)
}

// stampIn returns the stamp of a watched key as the client keeps it: after the number of the database.
func stampIn(database int, stamp []byte) []byte { return append([]byte{byte(database)}, stamp...) }

// plan is the request for a transaction. It changes the database wherever the next command needs it.
type plan struct {
	commands []args
	// answered has the indexes of the commands whose replies the client gets.
	answered []int
	database int
}

// planOf returns the check of the watched keys, and then the queued commands that the store executes.
func (c *client) planOf(queued []args, watched args) plan {
	p := plan{database: c.caller.Database}
	for pair := range slices.Chunk(watched, 2) {
		if p.use(int(pair[1][0])) || len(p.commands) == 0 {
			p.commands = append(p.commands, args{[]byte(command.Unchanged)})
		}
		check := &p.commands[len(p.commands)-1]
		*check = append(*check, pair[0], pair[1][1:])
	}
	selected := c.caller.Database
	for _, a := range queued {
		if own := c.isOwn(a); own == nil {
			p.use(selected)
			p.answered, p.commands = append(p.answered, len(p.commands)), append(p.commands, a)
		} else if own.Name == "select" {
			if database, err := command.Database(a[1]); err == nil { // else its reply is the error
				selected = database
			}
		}
	}
	return p
}

// use selects a database for the next command, and reports whether that took a command.
func (p *plan) use(database int) bool {
	if database == p.database {
		return false
	}
	p.commands, p.database = append(p.commands, command.SelectArgs(database)), database
	return true
}

func (c *client) flushDB(a args) (reply, error) {
	if err := c.checkDatabase(c.caller.Database); err != nil {
		return reply{}, err
	}
	return c.deleteAll(a, c.caller.Database)
}

func (c *client) flushAll(a args) (reply, error) { return c.deleteAll(a, api.AllDatabases) }

// deleteAll deletes the keys of a database that the client may use. It scans them and deletes them
// page by page, so it is not atomic, and may leave keys that other clients write meanwhile.
func (c *client) deleteAll(a args, database int) (reply, error) {
	switch {
	case len(a) > 2 || len(a) == 2 && !command.Is(a[1], "SYNC") && !command.Is(a[1], "ASYNC"):
		return reply{}, command.ErrSyntax
	case !c.server.opts.AllowFlush:
		return reply{}, refusal(command.Unsupported + strings.ToUpper(string(a[0])) + " is disabled: start the nodes with ALLOW_FLUSH=true")
	}
	return message.OK, c.withView(func(ctx context.Context, k Keyspace, v keyspace.View) error {
		v.Database = database
		return k.Each(ctx, v, everything, c.deletePage)
	})
}

// deletePage deletes keys in their own databases. It skips those that the client may not use.
func (c *client) deletePage(page []api.ScanItem) error {
	defer func(selected int) { c.caller.Database = selected }(c.caller.Database)
	for len(page) > 0 {
		database, del := page[0].Database, args{[]byte("del")}
		for ; len(page) > 0 && page[0].Database == database; page = page[1:] {
			del = append(del, page[0].Key)
		}
		err := c.checkDatabase(database)
		if err == nil {
			c.caller.Database = database
			_, err = c.server.opts.Store.Spread(&c.caller, del, c.hold)
		} else if errors.Is(err, api.ErrForbidden) {
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}
