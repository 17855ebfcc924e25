package e2e

import (
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
)

func plainRedis(t *testing.T, o redis.Options) *redis.Client {
	t.Helper()
	o.MaxRetries, o.ReadTimeout = -1, 30*time.Second
	cl := redis.NewClient(&o)
	t.Cleanup(func() { must(t, "close", cl.Close()) })
	return cl
}

// checkRedis sends commands that every release has to each node, for keys of all partitions. So they
// pass between old and new programs in both directions.
func (d *deployment) checkRedis() {
	d.t.Helper()
	for _, n := range d.Nodes() {
		cl := redis.NewClient(&redis.Options{
			Addr: n.RESPAddr, Password: d.tokens.writer, TLSConfig: &tls.Config{InsecureSkipVerify: true},
			MaxRetries: -1, ReadTimeout: 30 * time.Second,
		})
		// Not at the end of the test: closing a TLS connection to a node that has ended can fail.
		defer func() { must(d.t, "close", cl.Close()) }()
		for i := range 12 {
			key := fmt.Sprintf("app/{%d}%d", i, rand.Uint64())
			var all []redis.Cmder
			await.NoError(d.t, "a pipeline on "+n.ID, func() (err error) {
				all, err = cl.Pipelined(d.ctx, func(p redis.Pipeliner) error {
					for _, command := range [][]any{
						{"set", key, "1"}, {"incr", key}, {"incrbyfloat", key, "0.5"}, {"setrange", key, 0, "7"},
						{"append", key, "!"}, {"rename", key, key + "+"}, {"exists", key}, {"getdel", key + "+"},
					} {
						p.Do(d.ctx, command...)
					}
					return nil
				})
				return err
			})
			var got []any
			for _, answer := range all {
				got = append(got, answer.(*redis.Cmd).Val())
			}
			if want := "[OK 2 2.5 3 4 OK 0 7.5!]"; fmt.Sprint(got) != want {
				d.t.Fatalf("%s answers %v for %s, want %s", n.ID, got, key, want)
			}
		}
	}
}
