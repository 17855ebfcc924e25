package resp

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/tracking"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func (admin) User() api.User { return api.User{Role: api.RoleAdmin} }

// reports stands for the log of one partition. It receives the function of each tail that starts.
type reports chan func([]watch.Written)

func (reports) Partition([]byte) (int, error) { return 0, nil }
func (reports) Current() time.Time            { return time.Now() }
func (reports) Committed() partition.Position { return partition.Position{} }
func (reports) Close()                        {}

func (r reports) Tail(_ context.Context, _ int, report func([]watch.Written)) (tracking.Tail, error) {
	r <- report
	return r, nil
}

// startTracking returns a client that has cached the key k, and a function that reports a write of it.
func startTracking(t *testing.T, listen listener, dial dialer, s *store) (*talker, func()) {
	tails := make(reports, 1)
	_, addr := serve(t, listen, s, func(o *Options) { o.Writes = tails })
	c := dial(t, addr)
	c.send("HELLO 3", "CLIENT TRACKING ON", "GET k")
	for c.receive() != "_" {
	}
	report := <-tails
	return c, func() {
		report([]watch.Written{{At: partition.Position{Epoch: 1, LSN: 1}, Keys: [][]byte{command.UserKey([]byte("k"))}}})
	}
}

func (c *talker) wantInvalidation() {
	c.t.Helper()
	if got := c.receive() + c.receive() + c.receive(); got != `>2"invalidate"["k"]` {
		c.t.Fatalf("got %s, want the invalidation of k", got)
	}
}

func TestInvalidationReachesAClientThatIsIdleOrSending(t *testing.T) {
	eachWithTLS(t, func(t *testing.T, listen listener, dial dialer) {
		c, written := startTracking(t, listen, dial, newStore())
		get := encode("GET k")
		for sent := range len(get) {
			if _, err := io.WriteString(c.conn, get[:sent]); err != nil {
				t.Fatal(err)
			}
			written()
			c.wantInvalidation()
			if _, err := io.WriteString(c.conn, get[sent:]); err != nil {
				t.Fatal(err)
			}
			if got := c.receive(); got != "_" {
				t.Fatalf("GET: %s", got)
			}
		}
	})
}

func TestInvalidationFollowsTheReplyThatItOutdates(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s := newStore()
		s.commit = make(chan struct{}, 3)
		s.commit <- struct{}{}
		c, written := startTracking(t, listen, dial, s)
		c.send("SET other x", "GET k")
		await.True(t, "the read has begun", func() bool { return s.begun.Load() == 3 })
		written()
		close(s.commit)
		if got := c.receive() + c.receive(); got != "+OK_" {
			t.Fatalf("got %s before the invalidation", got)
		}
		c.wantInvalidation()
	})
}

func TestVersion2NeverHidesAnInvalidation(t *testing.T) {
	c, written := startTracking(t, polledConns, dial, newStore())
	c.send("HELLO 2")
	c.receive()
	c.want("CLIENT TRACKING ON", "-UNSUPPORTED CLIENT TRACKING needs version 3 of the protocol for its invalidations: send HELLO 3 first")
	written()
	c.closed()
}
