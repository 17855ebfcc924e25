package resp

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// startingNode has no map and knows no users until a test stores a map.
type startingNode struct {
	current atomic.Pointer[clusterkit.Map]
	asked   atomic.Int64
}

func (n *startingNode) Map() *clusterkit.Map {
	n.asked.Add(1)
	return n.current.Load()
}

func (n *startingNode) authenticate(string, string) (Session, error) {
	if n.Map() == nil {
		return nil, api.ErrUnavailable
	}
	return admin{}, nil
}

func TestCommandsWaitForTheFirstMap(t *testing.T) {
	for _, tc := range []struct{ commands, want string }{
		{"AUTH token", "+OK"},
		{"HELLO 2 AUTH default token", `["server" "redis"`},
		{"CLUSTER SLOTS", `[[:0 :8191 ["10.0.0.1" :7001`},
		{"CLUSTER SHARDS", `[["slots" [:0 :8191]`},
		{"CLUSTER NODES", `"` + idOf("a")},
		{"MSET a 1 b 2", "+OK"},
		{"MULTI;SET k v;EXEC", "+OK+QUEUED[+OK]"},
	} {
		t.Run(tc.commands, func(t *testing.T) {
			each(t, func(t *testing.T, listen listener) {
				var node startingNode
				_, addr := serve(t, listen, newStore(), func(o *Options) {
					o.Map = node.Map
					o.Timeout = limit
					if strings.Contains(tc.commands, "AUTH") {
						o.Authenticate = node.authenticate
					}
				})
				c := dial(t, addr)
				commands := strings.Split(tc.commands, ";")
				c.send(commands...)
				await.True(t, "the command waits", func() bool { return node.asked.Load() > 10 })
				dial(t, addr).want("QUIT", "+OK") // the loop is not blocked
				node.current.Store(testMap())
				got := ""
				for range commands {
					got += c.receive()
				}
				if !strings.HasPrefix(got, tc.want) {
					t.Errorf("got %s, want %s", got, tc.want)
				}
			})
		})
	}
}

func TestNodeThatGetsNoMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := New(Options{Store: newStore(), Map: new(startingNode).Map})
		here, there := net.Pipe()
		server.admit(there, Port{})
		defer server.loops.Wait()
		defer here.Close()
		c := &talker{t, here, bufio.NewReader(here)}

		began := time.Now()
		c.want("PING", "+PONG")
		c.want("CLUSTER INFO", fmt.Sprintf("%q", clusterState(nil)))
		if waited := time.Since(began); waited > 0 {
			t.Errorf("health checks have waited for %v", waited)
		}
		for _, command := range []string{"CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES"} {
			began = time.Now()
			c.want(command, "-"+string(errNoMap))
			if waited := time.Since(began); waited != server.opts.Timeout {
				t.Errorf("%s has waited for %v", command, waited)
			}
		}
	})
}
