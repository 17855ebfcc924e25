package resp

import (
	"bufio"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

// connectTo returns a client of a Redis port on the router of a node.
func connectTo(t *testing.T, n *storetest.Node) *talker {
	server := New(Options{
		Node:      n.ID,
		Map:       n.Cluster.Map,
		Store:     n.Router,
		Parts:     n.Batches,
		Recovered: func(value any) error { panic(value) },
	})
	t.Cleanup(server.loops.Wait)
	here, there := net.Pipe()
	server.admit(there, Port{})
	t.Cleanup(func() { here.Close() })
	return &talker{t, here, bufio.NewReader(here)}
}

// The MGET waits for a write that only the next primary commits. No later command has started by then,
// so the MGET can be repeated there.
func TestAnMGETOfSeveralSlotsInAPipelineSurvivesAFailover(t *testing.T) {
	for _, entry := range []string{"a", "b"} {
		synctest.Test(t, func(t *testing.T) {
			control := storetest.NewControl(t, 1, "a", "b", "c")
			control.KeepInSync.Store(true)
			nodes := storetest.Start(t, control, "a", "b", "c")
			nodes["b"].Set("k", "old")
			nodes["c"].Deafen()
			writer := nodes["a"].Redis()
			writer.Timeout = 50 * time.Millisecond
			writer.Want("outcome_unknown", "SET k new")

			c := connectTo(t, nodes[entry])
			c.send("MGET k other", "PING")
			<-time.After(100 * time.Millisecond) // until it has reached the primary
			nodes["c"].Kill()
			control.Update(func(m *clusterkit.Map) {
				m.Node("c").Alive = false
				m.Partitions[0].InSync = m.Partitions[0].InSync[:2:2]
			})
			control.Elect(t, "b")
			if got := c.receive() + " " + c.receive(); got != `["new" nil] +PONG` {
				t.Errorf("through %s, the answers are %s", entry, got)
			}
		})
	}
}

func TestAnUnknownScriptIsNotSlowBecauseOfTheCommandBeforeIt(t *testing.T) {
	inMemory(t, Options{}, func(t *testing.T, s *store, connect func() *talker) {
		c := connect()
		c.slowly(s, "SET k v", "EVALSHA "+strings.Repeat("f", 40)+" 0")
		c.want("SLOWLOG LEN", ":1")
	})
}
