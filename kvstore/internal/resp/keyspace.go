package resp

import (
	"context"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/keyspace"
)

const (
	// maxListed limits the answer to KEYS.
	maxListed = 1 << 20
	// scanPage is the default number of keys that SCAN reads. Redis reads ten, but here each
	// page costs a request to the store.
	scanPage = 100
)

// withView calls f with the keys that the client sees. A client that knows the slots asks
// every node, so it only gets the keys of this node's partitions.
func (c *client) withView(f func(context.Context, *keyspace.Keyspace, keyspace.View) error) error {
	v := keyspace.View{Local: c.topology, Timeout: c.server.opts.Timeout}
	if c.session != nil {
		v.Prefixes = c.session.User().Prefixes
	}
	if err := f(c.server.ctx, c.server.opts.Keyspace, v); err != nil {
		return refusal(c.wording(err, 0))
	}
	if c.session != nil { // a user that was deleted meanwhile has no prefixes
		return c.session.Check(api.RoleReadOnly)
	}
	return nil
}

// scan implements SCAN cursor [MATCH pattern] [COUNT count] [TYPE type].
func (c *client) scan(args [][]byte) error {
	id, err := strconv.ParseUint(string(args[1]), 10, 64)
	if err != nil {
		return refusal("ERR invalid cursor")
	}
	pattern, limit, strings := []byte("*"), scanPage, true
	for rest := args[2:]; len(rest) > 0; rest = rest[2:] {
		if len(rest) < 2 {
			return errSyntax
		}
		switch {
		case is(rest[0], "MATCH"):
			pattern = rest[1]
		case is(rest[0], "COUNT"):
			n, err := integer(rest[1])
			if err != nil {
				return err
			}
			if n < 1 {
				return errSyntax
			}
			limit = int(min(n, maxListed))
		case is(rest[0], "TYPE"):
			strings = is(rest[1], "string")
		default:
			return errSyntax
		}
	}
	var keys [][]byte
	err = c.withView(func(ctx context.Context, k *keyspace.Keyspace, v keyspace.View) (err error) {
		keys, id, err = k.Scan(ctx, v, id, pattern, limit)
		return err
	})
	if err != nil {
		return err
	}
	if !strings {
		keys = nil
	}
	c.out = appendBulk(appendArray(c.out, 2), strconv.FormatUint(id, 10))
	c.appendKeys(keys)
	return nil
}

func (c *client) appendKeys(keys [][]byte) {
	c.out = appendArray(c.out, len(keys))
	for _, key := range keys {
		c.out = appendBulk(c.out, key)
	}
}

func (c *client) keys(args [][]byte) error {
	var all [][]byte
	err := c.withView(func(ctx context.Context, k *keyspace.Keyspace, v keyspace.View) error {
		return k.Each(ctx, v, args[1], func(page [][]byte) error {
			if all = append(all, page...); len(all) > maxListed {
				return refusal("ERR there are more than " + strconv.Itoa(maxListed) + " keys: use SCAN")
			}
			return nil
		})
	})
	if err == nil {
		c.appendKeys(all)
	}
	return err
}

// deleteAll implements FLUSHALL and FLUSHDB. It scans the keys and deletes them page by page,
// so it is not atomic, and may leave keys that other clients write meanwhile.
func (c *client) deleteAll(args [][]byte) error {
	switch {
	case len(args) > 2 || len(args) == 2 && !is(args[1], "SYNC") && !is(args[1], "ASYNC"):
		return errSyntax
	case !c.server.opts.AllowFlush:
		return refusal("ERR FLUSHALL is disabled: start the nodes with ALLOW_FLUSH=true")
	}
	err := c.withView(func(ctx context.Context, k *keyspace.Keyspace, v keyspace.View) error {
		return k.Each(ctx, v, []byte("*"), func(page [][]byte) error {
			var b api.Batch
			for _, key := range page {
				b.Commands = append(b.Commands, api.Command{Op: api.OpDelete, Key: key})
			}
			if err := c.mayExecute(b); err != nil { // the rights may have changed
				return err
			}
			_, err := c.pipeline.ExecuteEach(ctx, b)
			return err
		})
	})
	if err == nil {
		c.out = appendOK(c.out)
	}
	return err
}

func (c *client) dbSize([][]byte) error {
	var n int64
	err := c.withView(func(ctx context.Context, k *keyspace.Keyspace, v keyspace.View) (err error) {
		n, err = k.Count(ctx, v)
		return err
	})
	if err == nil {
		c.out = appendNumber(c.out, n)
	}
	return err
}

func (c *client) randomKey([][]byte) error {
	var key []byte
	err := c.withView(func(ctx context.Context, k *keyspace.Keyspace, v keyspace.View) (err error) {
		key, err = k.Random(ctx, v)
		return err
	})
	if err == nil && key == nil {
		c.null()
	} else if err == nil {
		c.out = appendBulk(c.out, key)
	}
	return err
}

// now implements TIME.
func (c *client) now([][]byte) {
	t := c.server.opts.Now()
	if t.IsZero() {
		t = time.Now()
	}
	c.out = appendArray(c.out, 2)
	c.out = appendBulk(c.out, strconv.FormatInt(t.Unix(), 10))
	c.out = appendBulk(c.out, strconv.Itoa(t.Nanosecond()/1000))
}
