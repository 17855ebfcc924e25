package compare

import (
	"cmp"
	"context"
	"errors"
	"math"
	"math/rand/v2"

	"github.com/skshohagmiah/clusterkit/internal/measure/bench"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// This file has the callers of [mostlyGet].

// writeShare is the share of SETs.
const writeShare = 0.05

// skewed returns a key by Zipf's law: the nth key is chosen about 1/n as often as the first. Of 100,000
// keys, the first ten then get a fifth of all requests.
func (k *keySpace) skewed() string {
	rank := int(math.Pow(float64(k.count()+1), rand.Float64()))
	return k.at(min(rank, k.count()) - 1)
}

func goMixCaller(ctx context.Context, c *client.Client, keys *keySpace) caller {
	values := keys.newValueBuffer()
	return func() (int, error) {
		key := keys.skewed()
		if rand.Float64() >= writeShare {
			return 1, goGet(ctx, c, keys, key)
		}
		_, err := c.Set(ctx, key, values.of(key))
		return 1, err
	}
}

// mixCaller sends depth commands at once. If depth is more than 1, all keys must have the same connection.
func mixCaller(keys *keySpace, depth int, connOf func(key string) *conn) caller {
	values := keys.newValueBuffer()
	asked := make([]string, depth) // "" stands for a SET
	return func() (int, error) {
		var c *conn
		for i := range asked {
			key := keys.skewed()
			c = connOf(key)
			if rand.Float64() >= writeShare {
				asked[i] = key
				c.queue(string(get), key)
			} else {
				asked[i] = ""
				c.queue(string(set), key, string(values.of(key)))
			}
		}
		if err := c.send(); err != nil {
			return depth, err
		}
		return depth, readMix(c, keys, asked)
	}
}

// readMix reads and checks the replies for mixCaller.
func readMix(c *conn, keys *keySpace, asked []string) (failure error) {
	for i, key := range asked {
		var err error
		if key == "" {
			_, err = c.reply()
		} else {
			err = readValues(c, keys, asked[i:i+1])
		}
		if errors.Is(err, bench.ErrBroken) {
			return err
		}
		failure = cmp.Or(failure, err)
	}
	return failure
}
