package virtual

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

const (
	shortLife = 4 * time.Second
	// clockSlack is how far the clocks of two nodes may differ and still agree.
	clockSlack = 2 * time.Second
)

// expiry writes keys that live for some seconds. None may vanish early, or stay much longer.
type expiry struct {
	story   *story
	kv      *client.Client
	sent    int
	written []expiringKey
}

// expiringKey has the times between which a key was written.
type expiringKey struct {
	name               string
	sent, acknowledged time.Time
}

func startExpiry(c *campaign) {
	x := &expiry{story: c.story, kv: c.newClient(requestWithin)}
	c.repeat(func(ctx context.Context, rng *rand.Rand) {
		if len(x.written) == 0 || rng.IntN(3) == 0 {
			x.write(ctx)
			return
		}
		recent := x.written[max(0, len(x.written)-4):]
		x.read(ctx, oneOf(rng, recent...))
	})
	c.finally(func(ctx context.Context) {
		for _, key := range x.written {
			x.read(ctx, key)
		}
	})
}

func (x *expiry) write(ctx context.Context) {
	x.sent++
	key := expiringKey{name: fmt.Sprint("expiring/", x.sent), sent: time.Now()}
	if _, err := x.kv.SetWith(ctx, key.name, []byte("alive"), client.SetOptions{TTL: shortLife}); err == nil {
		key.acknowledged = time.Now()
		x.written = append(x.written, key)
	}
}

func (x *expiry) read(ctx context.Context, key expiringKey) {
	minAge := time.Since(key.acknowledged)
	_, err := x.kv.Get(ctx, key.name)
	maxAge := time.Since(key.sent)
	switch {
	case errors.Is(err, api.ErrNotFound) && maxAge < shortLife-clockSlack:
		x.story.found(check.Lost, key.name, "it should live for %s, and is gone after %s", shortLife, maxAge)
	case err == nil && minAge > shortLife+clockSlack:
		x.story.found(check.Stale, key.name, "it should live for %s, and is there after %s", shortLife, minAge)
	}
}
