package replica_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// A damaged copy is fetched from the other nodes again. This holds for a
// replica and for the primary, and for a damaged value and a damaged
// checkpoint.
func TestDamagedCopiesAreMadeAnew(t *testing.T) {
	need.Time(t)
	for name, what := range map[string][]byte{"value": storetest.FilledValue, "checkpoint": storetest.FilledCheckpoint} {
		for _, victim := range []string{"a", "b"} {
			t.Run(name+" on "+victim, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c, nodes := storetest.Replicated(t)
					nodes[victim].Damage(what)
					for _, p := range nodes {
						p.Start()
					}
					nodes["c"].Set("new", "1")
					if name == "checkpoint" {
						c.WaitRebuilt(t, victim)
					}
					nodes[victim].WaitRepaired()
					nodes["c"].Set("newer", "2")
					wantKept(t, c, nodes[victim])
					m, _ := c.Current()
					if again, _ := m.Partitions[0].MemberOf(victim); !m.Partitions[0].IsInSync(again) {
						t.Errorf("%s has left again: %+v", victim, m.Partitions[0])
					}
				})
			})
		}
	}
}

// The last complete copy is kept. It continues to serve the undamaged data.
func TestTheLastCopyIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := storetest.SecondEpoch(t, "a")
		a := nodes["a"]
		storetest.Fill(t, a)
		corruptSmallValue(a, 250)
		a.Start()
		a.Set("new", "1")
		await.True(t, "the damage is known", func() bool {
			_, err := a.Request(t.Context(), http.MethodGet, "old 250", "")
			return err != nil && strings.Contains(err.Error(), "corrupt")
		})
		a.Want("old 251", "251")
		a.Want("new", "1")
		a.Set("old 250", "mended")
		a.Want("old 250", "mended")
		if err := a.Core.Engine.Failure(); err != nil {
			t.Error(err)
		}
	})
}

// If the process ends while a copy is rebuilt, the next process continues.
func TestMakingACopyAnewSurvivesCrashes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := storetest.Replicated(t)
		b := nodes["b"]
		b.Damage(storetest.FilledCheckpoint)
		const step = 20 * time.Millisecond
		b.Disk.SetDelay(step)
		for _, p := range nodes {
			p.Start()
		}
		c.WaitFor(t, "the copy has left the in-sync set", func(m *clusterkit.Map) bool { return len(m.Partitions[0].InSync) == 2 })
		for steps := range time.Duration(4) {
			<-time.After(steps * step)
			b.Kill()
			b.Start()
		}
		c.WaitRebuilt(t, "b")
		c.Elect(t, "b")
		storetest.WantFilled(t, b)
	})
}

// withoutLog returns a cluster in which a and b are in sync. The disk of c is
// empty, and the logs of a and b no longer contain the writes that c lacks.
func withoutLog(t *testing.T) (*storetest.Control, map[string]*storetest.Node) {
	t.Helper()
	return withoutLogOf(t, storetest.Filled, func(i int) []byte { return fmt.Append(nil, i) })
}

func withoutLogOf(t testing.TB, n int, value func(i int) []byte) (*storetest.Control, map[string]*storetest.Node) {
	t.Helper()
	c, nodes := storetest.SecondEpoch(t, "a", "b", "c")
	c.UpdatePartitions(func(p *clusterkit.Partition) bool {
		p.InSync = []clusterkit.Member{storetest.MemberOn("a", 1), storetest.MemberOn("b", 1)}
		return true
	})
	storetest.FillWith(t, nodes["a"], n, value)
	storetest.FillWith(t, nodes["b"], n, value)
	return c, nodes
}

// wantKept makes a node the primary and checks the stored values, and the later
// writes "new" and "newer". Then it checks the stored values again after a
// crash.
func wantKept(t *testing.T, c *storetest.Control, p *storetest.Node) {
	t.Helper()
	c.Elect(t, p.ID)
	storetest.WantFilled(t, p)
	p.Want("new", "1")
	p.Want("newer", "2")
	p.Kill()
	p.Start()
	c.Elect(t, p.ID)
	storetest.WantFilled(t, p)
}
