package keyspace

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/test/kit/realserver"
)

// startRedis starts a Redis server that ends with the test.
func startRedis(t *testing.T) *redis.Client {
	t.Helper()
	addr := realserver.StartRedis(t).Addr
	c := redis.NewClient(&redis.Options{Addr: addr})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestMatchAnswersLikeRedis(t *testing.T) {
	c, rng := startRedis(t), rand.New(rand.NewPCG(1, 31))
	letters := "ab_-^[]\\*?/\x00"
	if runtime.GOARCH == "amd64" { // on others, the ranges of Redis may compare unsigned bytes
		letters += "\xc3\xff"
	}
	word := func(of string, longest int) string {
		b := make([]byte, rng.IntN(longest+1))
		for i := range b {
			b[i] = of[rng.IntN(len(of))]
		}
		return string(b)
	}
	var keys []string
	for range 300 {
		keys = append(keys, word(letters, 3), word("ab", 6))
	}
	slices.Sort(keys)
	keys = slices.Compact(keys)
	for _, key := range keys {
		if err := c.Set(t.Context(), key, "", 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
	for range 5000 {
		pattern := []byte(word(letters+"ab***[[]--", 8))
		want, err := c.Keys(t.Context(), string(pattern)).Result()
		slices.Sort(want)
		prefix := []byte(LiteralPrefix(pattern))
		got := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !datatype.MatchGlob(pattern, []byte(key)) })
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("%q matches %q, and in Redis %q, %v", pattern, got, want, err)
		}
		if slices.ContainsFunc(want, func(key string) bool { return !bytes.HasPrefix([]byte(key), prefix) }) {
			t.Fatalf("%q has the prefix %q, but matches %q", pattern, prefix, want)
		}
	}
}
