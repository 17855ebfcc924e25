package compare

import (
	"context"
	"errors"
	"math/rand/v2"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// This file has the callers of [set], [get] and [mostlyGet].

// writeShare is the share of SETs in [mostlyGet].
const writeShare = 0.05

// draw returns the key of the next request, and whether that is a SET or a GET.
func (c command) draw(keys *keySpace) (key string, writes bool) {
	if c == mostlyGet {
		return keys.skewed(), rand.Float64() < writeShare
	}
	return keys.random(), c != get
}

// valuesFor returns the buffer for the SETs of a caller. A reader gets none, because a thousand
// large buffers would take memory from the servers.
func (c command) valuesFor(keys *keySpace) valueBuffer {
	if c == get {
		return valueBuffer{}
	}
	return keys.newValueBuffer()
}

// keyClient writes and reads one key at a time.
type keyClient interface {
	set(ctx context.Context, key string, value []byte) error
	// checkGet reads a key, and checks its value.
	checkGet(ctx context.Context, keys *keySpace, key string) error
}

func keyCaller(ctx context.Context, c keyClient, cmd command, keys *keySpace) caller {
	values := cmd.valuesFor(keys)
	return func() (int, error) {
		key, writes := cmd.draw(keys)
		if writes {
			return 1, c.set(ctx, key, values.of(key))
		}
		return 1, c.checkGet(ctx, keys, key)
	}
}

// pipelineCaller sends depth Redis commands at once. If depth is more than 1, all keys must have the
// same connection.
func pipelineCaller(cmd command, keys *keySpace, depth int, connOf func(key string) *conn) caller {
	values := cmd.valuesFor(keys)
	return func() (int, error) {
		var c *conn
		for range depth {
			key, writes := cmd.draw(keys)
			c = connOf(key)
			if writes {
				c.queueSet(key, values.of(key))
			} else {
				c.queueGet(key)
			}
		}
		return depth, c.commit(keys)
	}
}

// kvClient is the Go client as a [keyClient] and as a [bank].
type kvClient struct{ *client.Client }

func (c kvClient) set(ctx context.Context, key string, value []byte) error {
	_, err := c.Set(ctx, key, value)
	return err
}

func (c kvClient) checkGet(ctx context.Context, keys *keySpace, key string) error {
	value, err := c.Get(ctx, key)
	switch {
	case err == nil:
		return checkValue(keys, key, value.Data)
	case errors.Is(err, api.ErrNotFound):
		return errMissing
	default:
		return err
	}
}
