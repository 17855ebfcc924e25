//go:build bench

package bench

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/cable"
	"github.com/skshohagmiah/clusterkit/test/faults/driver"
	"github.com/skshohagmiah/clusterkit/test/faults/inject"
	"github.com/skshohagmiah/clusterkit/test/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

const (
	// reactionTime is the time after the start of a fault that is not measured.
	reactionTime = 10 * time.Second
	// measuredTime covers two periods of the fault with the longest one.
	measuredTime = 16 * time.Second
	// p99Noise is allowed on top of twice the p99 of the kill. A few slow fsyncs can move a p99 that far.
	p99Noise = 10 * time.Millisecond
	// These are operations per second, half of which are writes. bbolt needs two fsyncs for each write.
	kvRate = 200
	dbRate = 60
	// degradedValueBytes makes the writes of kvRate three times as much as narrowLinks can carry.
	degradedValueBytes = 4 << 10
)

// testbed is a cluster of three nodes, one of which gets a fault.
type testbed struct {
	*localcluster.Cluster
	t   *testing.T
	ctx context.Context
	// processes is nil for an application on NewDB.
	processes *driver.Real
	// open returns a target that sends its requests only to the endpoints.
	open func(t *testing.T, endpoints []string) target.Target
	rate float64

	victim *localcluster.Node
	// index is the number of the victim, and others are the remaining nodes.
	index  int
	others []*localcluster.Node
}

// startKVTestbed gives each node its own disk and network namespace, as far as this machine can.
func startKVTestbed(t *testing.T, ctx context.Context) *testbed {
	t.Helper()
	p := harness.StartFaultable(t, ctx, localcluster.Options{DelayableDisks: inject.LacksForFileFaults() == "", Namespaces: cable.Lacks(ctx) == ""})
	return &testbed{Cluster: p.Cluster(), t: t, ctx: ctx, processes: p, open: openHTTP, rate: kvRate}
}

func startDBTestbed(t *testing.T, ctx context.Context) *testbed {
	return &testbed{Cluster: startBoltcaches(t, ctx), t: t, ctx: ctx, open: openCache, rate: dbRate}
}

// startBoltcaches starts three nodes of the application boltcache. Each works in its DataDir.
func startBoltcaches(t *testing.T, ctx context.Context) *localcluster.Cluster {
	t.Helper()
	return harness.Start(t, ctx, localcluster.Options{
		Binary: gobuild.Program(t, "test/e2e/testdata/boltcache"),
		Place: func(string) (localcluster.Place, error) {
			dir := t.TempDir()
			return localcluster.Place{DataDir: dir, Enter: []string{"env", "-C", dir}}, nil
		},
	})
}

// openHTTP returns a target that does not retry, so it hides no error. The Go client would also
// send requests straight to the primaries.
func openHTTP(t *testing.T, endpoints []string) target.Target {
	return harness.OpenTarget(t, target.HTTP, endpoints)
}

func openCache(t *testing.T, endpoints []string) target.Target {
	transport := &http.Transport{MaxIdleConnsPerHost: 64}
	t.Cleanup(transport.CloseIdleConnections)
	return harness.CacheTarget{HTTP: &http.Client{Timeout: 10 * time.Second, Transport: transport}, Addrs: endpoints}
}

// chooseVictim waits for a balanced cluster, and chooses its Raft leader or a follower.
func (b *testbed) chooseVictim(role string) {
	must(b.t, "wait", b.WaitEven(b.ctx))
	b.index = nodeWithRole(b.t, b.ctx, b.Cluster, role)
	b.victim = b.Nodes()[b.index]
	b.others = slices.Delete(slices.Clone(b.Nodes()), b.index, b.index+1)
}

// roles returns the Raft leader and the partitions, as a healthy node knows them. The full status
// would wait for a victim that hangs.
func (b *testbed) roles() *client.Status {
	var s client.Status
	for _, path := range []string{"/cluster", "/partitions"} {
		must(b.t, path, json.Unmarshal([]byte(await.Get(b.others[0].HTTPAddr, path)), &s))
	}
	return &s
}

func (b *testbed) skipWithout(means nemesis.Means) {
	need.Met(b.t, b.processes.Lacks(means))
}

// nodeFault is a fault of the victim. It lasts from the call of begin to that of end.
type nodeFault struct {
	name  string
	begin func(*testbed) (end func())
}

var (
	killed = nodeFault{"killed", func(b *testbed) func() {
		must(b.t, "kill", b.Kill9(b.ctx, b.index))
		return func() { must(b.t, "restart", b.Restart(b.ctx, b.index)) }
	}}
	noFault = nodeFault{"none", func(*testbed) func() { return func() {} }}
	starved = nodeFault{"starved", func(b *testbed) func() {
		return harness.Starvation(b.Cluster, b.index).Start(b.t)
	}}
	hanging = nodeFault{"hangs", func(b *testbed) func() {
		return harness.Suspension(b.Cluster, b.index, 4*time.Second, 4*time.Second).Start(b.t)
	}}
	crashing = nodeFault{"crash loop", func(b *testbed) func() {
		return harness.Intermittent{
			Begin: func() error { return b.Kill9(b.ctx, b.index) },
			End:   func() error { return b.Restart(b.ctx, b.index) },
			Down:  time.Second,
			Up:    3 * time.Second,
		}.Start(b.t)
	}}
	lowOnSpace = nodeFault{"340 MiB free", func(b *testbed) func() {
		b.skipWithout(nemesis.OwnDisks)
		must(b.t, "fill", b.processes.Fill(b.victim.ID, 340<<20))
		return func() { must(b.t, "free", b.processes.Free(b.victim.ID)) }
	}}
	slowDisk = nodeFault{"slow disk", func(b *testbed) func() {
		b.skipWithout(nemesis.Delaying)
		delay := func(by time.Duration) {
			_, err := b.processes.Delay(b.victim.ID, by)
			must(b.t, "delay", err)
		}
		delay(*diskDelay)
		return func() { delay(0) }
	}}
	slowLinks = nodeFault{"slow links", func(b *testbed) func() {
		b.skipWithout(nemesis.Shaping)
		must(b.t, "shape", b.Shape(cable.Shape{Delay: 50 * time.Millisecond}, []*localcluster.Node{b.victim}, b.others))
		return b.mend
	}}
	narrowLinks = nodeFault{"1 Mbit inbound", func(b *testbed) func() {
		b.skipWithout(nemesis.Shaping)
		for _, n := range b.others {
			must(b.t, "throttle", b.Network.Shape(n.ID, b.victim.ID, cable.Shape{Rate: 1e6 / 8 / len(b.others)}))
		}
		return b.mend
	}}
)

func (b *testbed) mend() { b.Network.Mend() }

// storageFault returns a fault of the application boltcache, which looks for a file with that name.
func storageFault(name string) nodeFault {
	return nodeFault{name, func(b *testbed) func() {
		file := filepath.Join(b.victim.DataDir, name)
		must(b.t, "begin the fault", os.WriteFile(file, nil, 0o600))
		return func() { must(b.t, "end the fault", os.Remove(file)) }
	}}
}

// impact is what one fault has done to the clients and to the roles of the victim.
type impact struct {
	// errors and p99 are those of the measuredTime.
	errors int64
	p99    time.Duration
	// lostRoles is the time until the victim had no role, or 0 if it kept one. relapses counts how often it
	// got a role back during the fault.
	lostRoles time.Duration
	relapses  int
	// recovery is the time from the end of the fault until the victim had all roles again.
	recovery time.Duration
	reasons  []string
}

// measure runs a fault and the recovery from it, both under load.
func (b *testbed) measure(fault nodeFault) (m impact) {
	before := b.roles()
	var end func()
	during := b.underLoad(reactionTime, func() {
		end = fault.begin(b)
		m.lostRoles, m.relapses = b.watchRoles(reactionTime + measuredTime)
	})
	m.errors = during.All.Failed + during.All.Unknown
	m.p99 = during.All.Latencies.Quantile(0.99)
	b.underLoad(0, func() {
		began := time.Now()
		end()
		await.True(b.t, "the node has its roles back", func() bool {
			s := b.roles()
			return harness.HasAllRoles(s, b.victim.ID) && primariesOn(s, b.victim.ID) >= primariesOn(before, b.victim.ID)
		})
		m.recovery = time.Since(began)
	})
	for _, v := range harness.LoggedVerdicts(b.t, b.Cluster) {
		b.t.Log(v.Line)
		if v.Node != b.victim.ID {
			b.t.Errorf("%s was degraded, but %s has the fault", v.Node, b.victim.ID)
		} else if !slices.Contains(m.reasons, v.Reason) {
			m.reasons = append(m.reasons, v.Reason)
		}
	}
	return m
}

// underLoad runs do while clients of the healthy nodes read and write. It logs each second of the load.
func (b *testbed) underLoad(warmup time.Duration, do func()) *workload.Result {
	cfg := checkedLoad(b.rate)
	cfg.Clients = 256
	cfg.Keys = 200
	cfg.ValueSize = workload.Fixed(degradedValueBytes)
	cfg.Warmup = warmup
	store := b.open(b.t, []string{b.others[0].HTTPAddr, b.others[1].HTTPAddr})
	r := underCheckedLoad(b.t, b.ctx, cfg, store, do)
	var failed, longest []int64
	for _, second := range r.Intervals {
		failed = append(failed, second.Failed+second.Unknown)
		longest = append(longest, second.Latency.Max.Milliseconds())
	}
	b.t.Logf("each second from %s: errors %v; longest latency in ms %v; last errors %v", r.Start.Format(time.TimeOnly), failed, longest, r.Failures)
	return r
}

// watchRoles returns [impact.lostRoles] and [impact.relapses] after watching the victim for some time.
func (b *testbed) watchRoles(duration time.Duration) (lostRoles time.Duration, relapses int) {
	began := time.Now()
	wasWithout := false
	for time.Since(began) < duration {
		must(b.t, "watch", sleep.For(b.ctx, 100*time.Millisecond))
		s := b.roles()
		if s.Leader == "" {
			continue
		}
		isWithout := harness.HasNoRole(s, b.victim.ID)
		if isWithout && lostRoles == 0 {
			lostRoles = time.Since(began)
		}
		if wasWithout && !isWithout {
			relapses++
		}
		wasWithout = isWithout
	}
	return lostRoles, relapses
}

func primariesOn(s *client.Status, node string) (count int) {
	for _, p := range s.Partitions {
		if p.Primary == node {
			count++
		}
	}
	return count
}

// record adds the impact to the results. kill is nil if that subtest has not run.
func (m impact) record(t *testing.T, name string, kill *impact) {
	t.Helper()
	if len(m.reasons) > 0 {
		t.Logf("the node was degraded as %s, and relapsed %d times", strings.Join(m.reasons, ", "), m.relapses)
	}
	record(t, name+": errors", float64(m.errors), "")
	if kill == nil {
		record(t, name+": p99", millis(m.p99), "ms")
	} else {
		compare(t, name+": p99", millis(m.p99), "ms", "killed", millis(kill.p99))
	}
	if m.lostRoles > 0 {
		record(t, name+": without roles after", m.lostRoles.Seconds(), "s")
	}
	record(t, name+": recovery", m.recovery.Seconds(), "s")
}

func (m impact) wantNoWorseThan(t *testing.T, kill *impact) {
	t.Helper()
	if kill == nil {
		t.Log("nothing is compared, because the subtest \"killed\" has not run")
		return
	}
	if m.errors > kill.errors {
		t.Errorf("%d errors, but %d with the node killed", m.errors, kill.errors)
	}
	if m.p99 > 2*kill.p99+p99Noise {
		t.Errorf("the p99 is %v, but %v with the node killed", m.p99, kill.p99)
	}
}

// TestDegradedNode compares each fault of one node with killing that node, as the clients of
// the other nodes see it. Its subtests are named system/role/fault.
func TestDegradedNode(t *testing.T) {
	systems := []struct {
		name  string
		start func(*testing.T, context.Context) *testbed
		// faults begins with the reference.
		faults []nodeFault
	}{
		{"kvnode", startKVTestbed, []nodeFault{killed, noFault, lowOnSpace, starved, hanging, crashing, slowDisk, slowLinks, narrowLinks}},
		{"NewDB", startDBTestbed, []nodeFault{killed, starved, hanging, storageFault("slow Store"), storageFault("slow Read"), storageFault("failing Store")}},
	}
	for _, system := range systems {
		for _, role := range []string{"follower", "leader"} {
			var kill *impact
			for _, fault := range system.faults {
				t.Run(system.name+"/"+role+"/"+fault.name, func(t *testing.T) {
					b := system.start(t, harness.Within(t, 4*time.Minute))
					b.chooseVictim(role)
					m := b.measure(fault)
					if fault.name == killed.name {
						kill = &m
					}
					m.record(t, system.name+", "+role+", "+fault.name, kill)
					m.wantNoWorseThan(t, kill)
				})
			}
		}
	}
}
