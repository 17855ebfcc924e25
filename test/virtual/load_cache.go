package virtual

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

const (
	cachedKey = "cached"
	// cachedMark begins each value of that key, so that no other line looks like one.
	cachedMark = "value-"
	// refillPause is how long the client leaves its cache empty.
	refillPause = 200 * time.Millisecond
)

// cache is a Redis client that keeps one key until its node invalidates it. When the writes end, it
// must not keep an old value.
type cache struct {
	campaign *campaign

	mu sync.Mutex
	// value is the cached value, or "".
	value string
}

func startCache(c *campaign) {
	k := &cache{campaign: c}
	writer := c.newClient(requestWithin)
	writes := 0
	c.repeat(func(ctx context.Context, _ *rand.Rand) {
		writes++
		_, _ = writer.Set(ctx, cachedKey, []byte(cachedMark+strconv.Itoa(writes))) // finish reads what was executed
	})

	rng := c.newRNG()
	var reading sync.WaitGroup
	c.t.Cleanup(reading.Wait)
	reading.Go(func() {
		for sleep.For(c.t.Context(), refillPause) == nil {
			k.connect(c.t.Context(), oneOf(rng, c.allIDs()...))
		}
	})
	c.finally(k.finish)
}

// connect uses a node until the connection ends, and then drops the cache.
func (k *cache) connect(ctx context.Context, id string) {
	dialing, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	conn, err := k.campaign.dialRedis(dialing, "tcp", kvtest.RedisAddr(id))
	if err != nil {
		return
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	defer k.set("")
	hello := "HELLO 3"
	if token := k.campaign.login.Token; token != "" {
		hello += " AUTH default " + token
	}
	fmt.Fprintf(conn, "%s\r\nCLIENT TRACKING ON\r\nGET %s\r\n", hello, cachedKey)
	k.follow(ctx, conn)
}

// follow reads the key again after each invalidation. It returns after an error.
func (k *cache) follow(ctx context.Context, conn net.Conn) {
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		switch line := lines.Text(); {
		case strings.HasPrefix(line, "-"):
			return
		case strings.HasPrefix(line, cachedMark):
			k.set(line)
		case line == "invalidate":
			k.set("")
			_ = sleep.For(ctx, refillPause) // the end of the context closes the connection
			fmt.Fprintf(conn, "GET %s\r\n", cachedKey)
		}
	}
}

func (k *cache) set(value string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.value = value
}

func (k *cache) get() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.value
}

// finish gives an invalidation the time that the manual allows.
func (k *cache) finish(ctx context.Context) {
	const invalidatedWithin = 6 * time.Second
	stored, err := k.campaign.client.Get(ctx, cachedKey)
	if err != nil {
		return // no write has succeeded
	}
	err = await.Poll(invalidatedWithin, func() error {
		if cached := k.get(); cached != "" && cached != string(stored.Data) {
			return fmt.Errorf("it is %s, and a client still caches %s", stored.Data, cached)
		}
		return nil
	})
	if err != nil {
		k.campaign.story.found(check.Stale, cachedKey, "%v", err)
	}
}
