package degraded

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

const ms = time.Millisecond

// cluster has the monitors of the nodes a, b and c, which exchange their reports in each interval.
type cluster struct {
	m        *topology.Map
	monitors map[string]*Monitor
	reports  map[string]Report
	// elapsed is the time since the start.
	elapsed time.Duration
	// suspect is the node that has suspect links, or "".
	suspect string
}

func inCluster(t *testing.T, test func(c *cluster)) {
	synctest.Test(t, func(*testing.T) {
		c := &cluster{m: &topology.Map{Protocol: protocol.Latest, Config: topology.Config{LeaseDuration: time.Second}}, monitors: map[string]*Monitor{}, reports: map[string]Report{}}
		for _, id := range []string{"a", "b", "c"} {
			c.m.Nodes = append(c.m.Nodes, topology.Node{ID: id, Alive: true})
			c.monitors[id] = NewMonitor(id)
			c.monitors[id].cpuTime = func() time.Duration { return 0 }
			c.monitors[id].cpuUsed = 0
		}
		test(c)
	})
}

func (c *cluster) step() {
	<-time.After(Interval)
	c.elapsed += Interval
	for _, n := range c.m.Nodes {
		peers := map[string]Peer{}
		for id, report := range c.reports {
			if id != n.ID {
				peers[id] = Peer{Report: report}
			}
		}
		c.reports[n.ID], _ = c.monitors[n.ID].Decide(Input{Map: c.m, Joined: true, Peers: peers, SuspectLinks: n.ID == c.suspect})
	}
}

// until calls each in every interval until a knows whether c is degraded, and returns how long that took.
// It gives up after ten minutes, and returns -1.
func (c *cluster) until(isDegraded bool, each func()) time.Duration {
	for began := c.elapsed; c.elapsed-began < 10*time.Minute; c.step() {
		if c.monitors["a"].Set().Has("c") == isDegraded {
			return c.elapsed - began
		}
		each()
	}
	return -1
}

// acks records one write of each primary, which takes b and c the given times.
func (c *cluster) acks(onB, onC time.Duration) {
	c.monitors["a"].RecordAck("b", onB, min(onB, onC))
	c.monitors["a"].RecordAck("c", onC, min(onB, onC))
	c.monitors["b"].RecordAck("a", ms, ms)
	c.monitors["b"].RecordAck("c", onC, ms)
}

// every returns a delay once in each period, and a millisecond otherwise.
func (c *cluster) every(period, delay time.Duration) time.Duration {
	if c.elapsed%period == 0 {
		return delay
	}
	return ms
}

func TestWhatDegradesANode(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	noise := func() time.Duration { return time.Duration(random.ExpFloat64() * float64(80*ms)) }
	for name, tt := range map[string]struct {
		each func(c *cluster)
		want Reason
	}{
		"steadily late":        {func(c *cluster) { c.acks(ms, 30*ms) }, SlowAcks},
		"a stall every second": {func(c *cluster) { c.acks(ms, c.every(time.Second, 150*ms)) }, SlowAcks},
		"short stalls":         {func(c *cluster) { c.acks(ms, c.every(time.Second, 80*ms)) }, SlowAcks},
		"a stall every 4 s":    {func(c *cluster) { c.acks(ms, c.every(4*time.Second, 700*ms)) }, SlowAcks},
		"starved":              {func(c *cluster) { c.monitors["c"].RecordTick(250 * ms) }, Starved},

		"a hang that ends the session": {func(c *cluster) {
			if c.elapsed == Interval {
				c.monitors["c"].RecordTick(4 * time.Second)
				c.m.Node("c").LostSessions++
			}
		}, Starved},

		"a little late":      {func(c *cluster) { c.acks(ms, 15*ms) }, ""},
		"a stall every 15 s": {func(c *cluster) { c.acks(ms, c.every(15*time.Second, time.Second)) }, ""},
		"all as late":        {func(c *cluster) { c.acks(50*ms, 90*ms) }, ""},
		"all overloaded": {func(c *cluster) {
			c.monitors["a"].RecordAck("c", 750*ms, 130*ms)
		}, ""},
		"all noisy": {func(c *cluster) { c.acks(noise(), noise()) }, ""},
		"all starved": {func(c *cluster) {
			for _, n := range c.m.Nodes {
				c.monitors[n.ID].RecordTick(noise())
			}
		}, ""},
		"a hang while all are starved": {func(c *cluster) {
			for _, n := range c.m.Nodes {
				c.monitors[n.ID].RecordTick(200 * ms)
			}
			if c.elapsed == 10*time.Second {
				c.monitors["c"].RecordTick(2 * time.Second)
				c.m.Node("c").LostSessions++
			}
		}, ""},
		"two of three starved": {func(c *cluster) {
			c.monitors["b"].RecordTick(100 * ms)
			c.monitors["c"].RecordTick(250 * ms)
		}, ""},
		"starved while another node is slow": {func(c *cluster) {
			if c.elapsed == 0 {
				c.monitors["b"].AddDetector(func() Finding { return Finding{Reason: SlowDisk} })
			}
			c.monitors["c"].RecordTick(250 * ms)
		}, ""},
		"a storage like that of an idle node": {func(c *cluster) {
			c.monitors["a"].RecordAck("c", 40*ms, ms)
			c.monitors["a"].RecordStore(ms)
			c.monitors["b"].RecordStore(40 * ms)
		}, ""},
		"a hot key": {func(c *cluster) {
			c.acks(ms, 50*ms)
			c.monitors["c"].RecordWrite(10 << 20)
		}, ""},
		"busy with its own work": {func(c *cluster) {
			c.acks(ms, 100*ms)
			c.monitors["c"].cpuTime = func() time.Duration { return c.elapsed }
			c.monitors["c"].RecordTick(50 * ms)
		}, ""},
		"a disk that has its own detector": {func(c *cluster) {
			c.acks(ms, 90*ms)
			c.monitors["c"].SetDiskLatency(45 * ms)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) {
				took := c.until(true, func() { tt.each(c) })
				if got := c.monitors["a"].Set()["c"]; got.Reason != tt.want || took > 9*time.Second {
					t.Errorf("after %v, the verdict is %+v", took, got)
				}
			})
		})
	}
}

func TestWritesThatWaitedForAnOutageDoNotDegradeTheRestartedNode(t *testing.T) {
	// Three writes begin while c is down, and end in three seconds after its restart.
	for name, record := range map[string]func(*Monitor, string, time.Duration, time.Duration){
		"one of two followers": (*Monitor).RecordAck,
		"the only follower":    (*Monitor).RecordLoneAck,
	} {
		for outage, expires := range map[string]bool{"expired session": true, "replaced session": false} {
			t.Run(name+", "+outage, func(t *testing.T) {
				inCluster(t, func(c *cluster) {
					c.step()
					failed := c.elapsed
					c.m.Node("c").Alive = !expires
					c.step()
					c.m.Node("c").Alive = true
					c.m.Node("c").Incarnation++
					for c.step(); c.elapsed < 10*time.Second; c.step() {
						c.monitors["a"].RecordAck("b", ms, ms)
						if c.elapsed <= 3*time.Second && c.elapsed%time.Second == 0 {
							record(c.monitors["a"], "c", c.elapsed-failed, ms)
						}
						if c.monitors["a"].Set().Has("c") {
							t.Errorf("after %v: %v", c.elapsed, c.monitors["a"].Set()["c"])
							return
						}
					}
					slowWrite := func() {
						c.monitors["a"].RecordAck("b", ms, ms)
						record(c.monitors["a"], "c", 30*ms, ms)
					}
					if c.until(true, slowWrite) < 0 {
						t.Error("slow writes of the new session do not count")
					}
				})
			})
		}
	}
}

func TestOnlyOneEndOfASlowLinkIsDegraded(t *testing.T) {
	inCluster(t, func(c *cluster) {
		for range 200 {
			for primary, other := range map[string]string{"a": "c", "c": "a"} {
				c.monitors[primary].RecordAck("b", ms, ms)
				c.monitors[primary].RecordAck(other, 80*ms, ms)
			}
			c.step()
		}
		if nodes := c.monitors["b"].Set().Nodes(); len(nodes) != 1 {
			t.Errorf("the degraded nodes are %v", nodes)
		}
	})
}

func TestProbationDoublesWhateverTheReason(t *testing.T) {
	inCluster(t, func(c *cluster) {
		var finding Finding
		c.monitors["c"].AddDetector(func() Finding { return finding })
		var got []int
		for i := range 8 {
			c.until(true, func() { finding.Reason = []Reason{SlowDisk, LowSpace}[i%2] })
			finding = Finding{}
			got = append(got, int((c.until(false, func() {}) - spreadsWithin).Seconds()))
		}
		if want := []int{5, 10, 20, 40, 80, 160, 300, 300}; !slices.Equal(got, want) {
			t.Errorf("the node returns after %v seconds, want %v", got, want)
		}
	})
}

func TestSlowProbesKeepANodeDegraded(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.until(true, func() { c.acks(ms, 60*ms) })
		if took := c.until(false, func() { c.monitors["c"].RecordProbe(60 * ms) }); took >= 0 {
			t.Errorf("it has returned after %v", took)
		}
		if took := c.until(false, func() { c.monitors["c"].RecordProbe(ms) }); took < 0 || took > 10*time.Second {
			t.Errorf("with fast probes, it returns after %v", took)
		}
	})
}

func TestSuspectLinksOnlyKeepANodeDegraded(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.suspect = "c"
		if took := c.until(true, func() { c.acks(ms, ms) }); took >= 0 {
			t.Errorf("with fast writes, it is degraded after %v", took)
		}
		c.until(true, func() { c.acks(ms, 60*ms) })
		if took := c.until(false, func() {}); took >= 0 {
			t.Errorf("it has returned after %v", took)
		}
		c.suspect = ""
		if took := c.until(false, func() {}); took < 0 || took > 10*time.Second {
			t.Errorf("with good links, it returns after %v", took)
		}
	})
}

// restart ends the session of c, and opens the next one a second later. The node then runs for a while.
func (c *cluster) restart(crashes bool, uptime time.Duration) (onProbation bool) {
	n := c.m.Node("c")
	n.Alive = false
	if crashes {
		n.LostSessions++
	}
	for range 8 {
		c.step()
	}
	n.Alive = true
	n.Incarnation++
	onProbation = c.monitors["a"].Set()["c"].Reason == RepeatedFailures
	for range uptime / Interval {
		c.step()
	}
	return onProbation
}

func TestOnlyRepeatedFailuresLeadToAProbation(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.step()
		for i, tt := range []struct {
			crashes     bool
			uptime      time.Duration
			onProbation bool
		}{
			{false, time.Second, false},
			{false, time.Second, false},
			{true, 2 * time.Minute, false},
			{true, time.Second, false},
			{true, time.Second, true},
			{true, time.Second, true},
			{false, time.Second, false},
			{true, time.Second, false},
		} {
			if got := c.restart(tt.crashes, tt.uptime); got != tt.onProbation {
				t.Errorf("restart %d: on probation is %t", i, got)
			}
		}
	})
}
