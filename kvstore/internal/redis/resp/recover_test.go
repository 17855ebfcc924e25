package resp

import (
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// faultyStore panics when a request for the key "start" starts, and when one for "wait" is awaited.
type faultyStore struct{ *store }

type faultyAnswer struct{ route.Placed }

func (faultyAnswer) Wait() ([]reply, error) { panic("bug") }

func (s faultyStore) Place(by *route.Caller, p *route.Pipeline, dst []route.Placed) []route.Placed {
	p.Unordered = true // so that the server expects no group
	return append(dst, s.place(by, p.Take()))
}

func (s faultyStore) place(by *route.Caller, m message.Request) route.Placed {
	switch string(m.Commands[0][1]) {
	case "start":
		panic("bug")
	case "wait":
		return faultyAnswer{s.store.place(by, m)}
	}
	return s.store.place(by, m)
}

func (s faultyStore) Do(by *route.Caller, m message.Request) ([]reply, error) {
	return s.place(by, m).Wait()
}

func TestPanicFailsOnlyItsCommand(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		waiting := newStore()
		defer waiting.commitAll()()
		for _, s := range []*store{newStore(), waiting} {
			_, addr := serve(t, listen, s, func(o *Options) {
				o.Store, o.Keyspace = faultyStore{s}, nil
				o.Now = func() time.Time { panic("bug") }
				o.Recovered = func(any) error { return api.Errorf(api.CodeOutcomeUnknown, "bug") }
			})
			c := dial(t, addr)
			for _, faulty := range []string{"GET start", "GET wait", "TIME", "DBSIZE"} {
				c.want(faulty, "-UNKNOWN bug")
				c.send("SET n 1", "INCR n", faulty, "INCR n")
				got := strings.Join([]string{c.receive(), c.receive(), c.receive(), c.receive()}, ", ")
				if got != "+OK, :2, -UNKNOWN bug, :3" {
					t.Errorf("%s: %s", faulty, got)
				}
			}
			for _, faulty := range []string{"GET start", "GET wait", "TIME"} {
				c.send("MULTI", faulty, "GET "+strings.TrimPrefix(faulty, "GET "), "EXEC", "GET n")
				got := strings.Join([]string{c.receive(), c.receive(), c.receive(), c.receive(), c.receive()}, ", ")
				if got != `+OK, +QUEUED, +QUEUED, -UNKNOWN bug, "3"` {
					t.Errorf("%s in a transaction: %s", faulty, got)
				}
			}
		}
	})
}
