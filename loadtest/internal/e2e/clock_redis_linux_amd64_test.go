package e2e

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

func TestWrongClockDoesNotChangeRedisDates(t *testing.T) {
	t.Parallel()
	s := newClockStory(t, 3)
	s.restart(ahead{0: 0, 1: 0, 2: 2 * time.Hour})
	s.warns(2, "the clock of node-3")
	cl := redis.NewClient(&redis.Options{Addr: s.Nodes()[2].RESPAddr})
	defer cl.Close()
	at := time.Now().Add(time.Hour).Unix()
	for _, command := range [][]any{
		{"set", "k", "v", "nx", "get", "exat", at},
		{"set", "k", "v", "pxat", at * 1000},
		{"getex", "k", "exat", at},
		{"expireat", "k", at},
		{"expireat", "k", at, "xx"},
	} {
		answer := cl.Do(s.ctx, command...)
		ttl, expires := cl.TTL(s.ctx, "k").Val(), cl.ExpireTime(s.ctx, "k").Val()
		if ttl.Round(time.Hour) != time.Hour || (expires-time.Duration(at)*time.Second).Abs() > time.Minute {
			t.Errorf("%v: TTL %v, EXPIRETIME %.0f", answer, ttl, expires.Seconds())
		}
	}
	if now := cl.Time(s.ctx); time.Since(now.Val()).Abs() > time.Minute {
		t.Error(now)
	}
}
