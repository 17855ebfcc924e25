package resp

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// selectCommand implements SELECT. The store checks the permissions again for each request.
func selectCommand(c *client, a args) (reply, error) {
	database, err := command.Database(a[1])
	if err != nil {
		return reply{}, err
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

// splitStamp is the inverse of [stampIn].
func splitStamp(kept []byte) (database int, stamp []byte) { return int(kept[0]), kept[1:] }

// execCommands are what the store executes for a transaction. They change the database wherever
// the next command needs it.
type execCommands struct {
	commands []args
	// answered has the indexes of the commands whose replies the client gets.
	answered []int
	// database is the one that is selected after the commands so far.
	database int
}

// storeCommands returns the check of the watched keys, and then the queued commands that the store executes.
func (t *transaction) storeCommands(watched args) execCommands {
	c := t.client
	e := execCommands{database: c.caller.Database}
	for pair := range slices.Chunk(watched, 2) {
		key := pair[0]
		database, stamp := splitStamp(pair[1])
		if len(e.commands) == 0 || database != e.database {
			e.use(database)
			e.commands = append(e.commands, args{[]byte(command.Unchanged)})
		}
		check := &e.commands[len(e.commands)-1]
		*check = append(*check, key, stamp)
	}
	selected := c.caller.Database
	for _, a := range t.commands {
		own := c.server.ownRow(a)
		switch {
		case own == nil:
			e.use(selected)
			e.answered = append(e.answered, len(e.commands))
			e.commands = append(e.commands, a)
		case own.Name == "select":
			if database, err := command.Database(a[1]); err == nil { // else its reply is the error
				selected = database
			}
		}
	}
	return e
}

// use selects a database for the next command.
func (e *execCommands) use(database int) {
	if database != e.database {
		e.commands = append(e.commands, command.SelectArgs(database))
		e.database = database
	}
}

func flushDBCommand(c *client, a args) (reply, error) {
	if err := c.checkDatabase(c.caller.Database); err != nil {
		return reply{}, err
	}
	return deleteAll(c, a, c.caller.Database)
}

func flushAllCommand(c *client, a args) (reply, error) { return deleteAll(c, a, kvwire.AllDatabases) }

// deleteAll deletes the keys of a database that the client may use. It scans them and deletes them
// page by page, so it is not atomic, and may leave keys that other clients write meanwhile.
func deleteAll(c *client, a args, database int) (reply, error) {
	switch {
	case !datatype.ValidFlushOptions(a[1:]):
		return reply{}, command.ErrSyntax
	case !c.server.opts.AllowFlush:
		return reply{}, refusal(command.Unsupported + strings.ToUpper(string(a[0])) + " is disabled: start the nodes with ALLOW_FLUSH=true")
	}
	deletion := scan.Deletion{Command: strings.ToUpper(string(a[0])), Database: database}
	if c.session != nil {
		deletion.User = c.session.User().Name
	}
	var deleted int64
	err := withView(c, func(ctx context.Context, k Keyspace, v keyspace.View) error {
		v.Database = database
		return k.Each(ctx, v, everything, func(page []api.ScanItem) error {
			n, err := deletePage(c, page)
			deleted += n
			return err
		})
	})
	deletion.Log(c.server.opts.Logger, deleted, err)
	return message.OK, err
}

// deletePage deletes keys in their own databases, and counts them. It skips those that the client may not use.
func deletePage(c *client, page []api.ScanItem) (deleted int64, _ error) {
	selected := c.caller.Database
	defer func() { c.caller.Database = selected }()
	for len(page) > 0 {
		database := page[0].Database
		del := args{[]byte("del")}
		for len(page) > 0 && page[0].Database == database {
			del = append(del, page[0].Key)
			page = page[1:]
		}
		err := c.checkDatabase(database)
		if errors.Is(err, api.ErrForbidden) {
			continue
		}
		if err != nil {
			return deleted, err
		}
		c.caller.Database = database
		count, err := executeInParts(c, del)
		deleted += count.Int
		if err != nil {
			return deleted, err
		}
	}
	return deleted, nil
}
