package resp

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Keyspace lists keys. [keyspace.Keyspace] implements it, and describes the methods.
type Keyspace interface {
	Scan(ctx context.Context, v keyspace.View, cursor uint64, pattern []byte, count int) (keys [][]byte, next uint64, err error)
	Each(ctx context.Context, v keyspace.View, pattern []byte, f func(page []api.ScanItem) error) error
	Count(ctx context.Context, v keyspace.View) (int64, error)
	Random(ctx context.Context, v keyspace.View) ([]byte, error)
}

// scanPage is the default number of keys that SCAN reads. Redis reads ten, but here each
// page costs a request to the store.
const scanPage = 100

var everything = []byte("*")

// withDatabaseView is like withView, but needs permission for the selected database.
func withDatabaseView(c *client, f func(context.Context, Keyspace, keyspace.View) error) error {
	if err := c.checkDatabase(c.caller.Database); err != nil {
		return err
	}
	return withView(c, f)
}

// withView calls f with the keys that the client sees. A cluster client asks every node, so it only
// gets the keys of this node's partitions.
func withView(c *client, f func(context.Context, Keyspace, keyspace.View) error) error {
	c.caller.Task.Leave()
	defer c.caller.Task.Return()
	view := keyspace.View{Database: c.caller.Database, Local: c.features.redirector.asksEveryNode(), Timeout: c.caller.Timeout}
	if c.session != nil {
		view.Prefixes = c.session.Prefixes()
	}
	err := f(c.caller.Context, c.server.opts.Keyspace, view)
	if err == nil && c.session != nil {
		err = c.session.Check(api.RoleReadOnly) // the user may have been deleted meanwhile
	}
	return err
}

func valuesOf(keys [][]byte) []reply {
	values := make([]reply, len(keys))
	for i, key := range keys {
		values[i] = message.Value(key)
	}
	return values
}

// scanCommand implements SCAN cursor [MATCH pattern] [COUNT count] [TYPE type].
func scanCommand(c *client, a args) (reply, error) {
	digits := cmp.Or(string(a[1]), "0") // Redis accepts an empty cursor, and a sign
	if digits[0] == '+' || digits[0] == '-' {
		digits = digits[1:]
	}
	cursor, err := strconv.ParseUint(digits, 10, 64)
	if err != nil {
		return reply{}, refusal("ERR invalid cursor")
	}
	pattern := everything
	count := int64(scanPage)
	typeName := ""
	knownType := true
	for rest := a[2:]; len(rest) > 0; rest = rest[2:] {
		switch {
		case len(rest) < 2:
			return reply{}, command.ErrSyntax
		case command.Is(rest[0], "MATCH"):
			pattern = rest[1]
		case command.Is(rest[0], "COUNT"):
			if count, err = command.Integer(rest[1]); err != nil {
				return reply{}, err
			} else if count < 1 {
				return reply{}, command.ErrSyntax
			}
		case command.Is(rest[0], "TYPE"):
			typeName = strings.ToLower(string(rest[1]))
			_, knownType = valuetype.Parse(typeName)
		default:
			return reply{}, command.ErrSyntax
		}
	}
	if !knownType {
		return replyOf("0", message.List()), nil
	}
	var keys [][]byte
	err = withDatabaseView(c, func(ctx context.Context, k Keyspace, v keyspace.View) (err error) {
		v.Type = typeName
		count := int(min(count, 1<<30))
		if err := c.memory.collectAndReserve(0, keyspace.ScanMemory(count)); err != nil {
			return err
		}
		keys, cursor, err = k.Scan(ctx, v, cursor, pattern, count)
		return err
	})
	return replyOf(strconv.FormatUint(cursor, 10), message.List(valuesOf(keys)...)), err
}

func keysCommand(c *client, a args) (reply, error) {
	all := message.List()
	err := withDatabaseView(c, func(ctx context.Context, k Keyspace, v keyspace.View) error {
		if err := c.memory.collectAndReserve(0, keyspace.PageMemory); err != nil {
			return err
		}
		return k.Each(ctx, v, a[1], func(page []api.ScanItem) error {
			before := len(all.Items)
			for _, item := range page {
				all.Items = append(all.Items, message.Value(item.Key))
			}
			return c.memory.collectAndReserve(message.Size(all.Items[before:]...), keyspace.PageMemory)
		})
	})
	return all, err
}

func dbSizeCommand(c *client, _ args) (reply, error) {
	var count int64
	err := withDatabaseView(c, func(ctx context.Context, k Keyspace, v keyspace.View) (err error) {
		count, err = k.Count(ctx, v)
		return err
	})
	return message.Number(count), err
}

func randomKeyCommand(c *client, _ args) (r reply, err error) {
	err = withDatabaseView(c, func(ctx context.Context, k Keyspace, v keyspace.View) error {
		key, err := k.Random(ctx, v)
		if key != nil {
			r = message.Value(key)
		}
		return err
	})
	return r, err
}
