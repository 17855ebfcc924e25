package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/faults/wire"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// These tests demand their time limits only with -figures, because a busy machine could miss them.

// wired is a cluster with a network namespace for each node.
type wired struct {
	*localcluster.Cluster
	t       *testing.T
	ctx     context.Context
	network *wire.Network
}

// startWired starts one node for each zone in the list. A zone may be "".
func startWired(t *testing.T, zones []string, env ...string) *wired {
	t.Helper()
	w := &wired{t: t, ctx: harness.Within(t, 5*time.Minute)}
	w.Cluster, w.network = harness.StartWired(t, w.ctx, zones, env...)
	return w
}

var threeNodes = make([]string, 3)

func (w *wired) status(through *localcluster.Node) (*client.Status, error) {
	kv, err := client.New(client.Config{Endpoints: []string{through.HTTPAddr}, Timeout: 3 * time.Second})
	must(w.t, "client", err)
	defer kv.Close()
	return kv.Status(w.ctx)
}

// roles returns the Raft leader and the other nodes.
func (w *wired) roles() (leader *localcluster.Node, followers []*localcluster.Node) {
	s, err := w.Status(w.ctx)
	must(w.t, "status", err)
	i, err := w.Index(s.Leader)
	must(w.t, "leader", err)
	return w.Nodes()[i], slices.Delete(slices.Clone(w.Nodes()), i, i+1)
}

// shape changes the links between two groups of nodes, in both directions.
func (w *wired) shape(s wire.Shape, group, others []*localcluster.Node) {
	for _, a := range group {
		for _, b := range others {
			if a != b {
				must(w.t, "shape", errors.Join(w.network.Shape(a.ID, b.ID, s), w.network.Shape(b.ID, a.ID, s)))
			}
		}
	}
}

// ask sends a request to one node, which forwards it if necessary.
func (w *wired) ask(n *localcluster.Node, method, path string) error {
	ctx, cancel := context.WithTimeout(w.ctx, time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+n.HTTPAddr+path, nil)
	must(w.t, "request", err)
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= 300 {
		return fmt.Errorf("%s %s on %s: %s", method, path, n.ID, resp.Status)
	}
	return nil
}

// serves writes keys of all partitions through each of the nodes, all at once.
func (w *wired) serves(nodes ...*localcluster.Node) error {
	const keys = 48
	errs := make([]error, keys*len(nodes))
	var writes sync.WaitGroup
	for i := range errs {
		writes.Go(func() { errs[i] = w.ask(nodes[i/keys], http.MethodPut, fmt.Sprint(api.PathKV, "key-", i%keys)) })
	}
	writes.Wait()
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		return errs[i]
	}
	return nil
}

// checkService returns an error unless exactly count of the nodes are ready, and each of these serves all keys.
func (w *wired) checkService(nodes []*localcluster.Node, count int) error {
	ready := slices.DeleteFunc(slices.Clone(nodes), func(n *localcluster.Node) bool { return w.ask(n, http.MethodGet, "/readyz") != nil })
	if len(ready) != count {
		return fmt.Errorf("%d nodes are ready, want %d", len(ready), count)
	}
	return w.serves(ready...)
}

// timed waits until check succeeds, and logs how long that took.
func (w *wired) timed(what string, limit time.Duration, check func() error) {
	w.t.Helper()
	began := time.Now()
	await.NoError(w.t, what, check)
	took := time.Since(began).Round(100 * time.Millisecond)
	w.t.Logf("%s: %v", what, took)
	if *figures && took > limit {
		w.t.Errorf("the limit is %v", limit)
	}
}

// wantWarning waits until the status has a warning with all these words.
func (w *wired) wantWarning(through *localcluster.Node, words ...string) {
	w.t.Helper()
	await.NoError(w.t, "a warning", func() error {
		s, err := w.status(through)
		if err != nil {
			return err
		}
		for _, warning := range s.Warnings {
			if !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(warning.Message, word) }) {
				w.t.Log(warning.Message)
				return nil
			}
		}
		return fmt.Errorf("no warning has %q: %v", words, s.Warnings)
	})
}

//suite:network-bench
func TestClosedPortsOfTheLeader(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	for name, ports := range map[string][]uint16{"both": {8080, 9001}, "Raft": {9001}, "HTTP": {8080}} {
		if name != "both" && !*figures {
			continue
		}
		t.Run(name, func(t *testing.T) {
			w := startWired(t, threeNodes)
			leader, followers := w.roles()
			for _, n := range followers {
				must(t, "shape", w.network.Shape(n.ID, leader.ID, wire.Shape{ClosedPorts: ports}))
			}
			w.timed("the others serve", 10*time.Second, func() error {
				if w.ask(leader, http.MethodGet, "/readyz") == nil {
					return errors.New("the old leader is ready")
				}
				return w.checkService(followers, 2)
			})
			w.wantWarning(followers[0], "the network is cut", "to "+leader.ID)
		})
	}
}

//suite:network-bench
func TestACutBetweenFollowers(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	w := startWired(t, threeNodes)
	leader, followers := w.roles()
	must(t, "shape", w.network.Shape(followers[0].ID, followers[1].ID, wire.Shape{Cut: true}))
	w.timed("the ready nodes serve", 10*time.Second, func() error { return w.checkService(w.Nodes(), 2) })
	w.wantWarning(leader, "the network is cut", followers[0].ID, followers[1].ID)
	for _, n := range w.Nodes() {
		if w.ask(n, http.MethodGet, "/readyz") == nil {
			w.timed("MULTI through "+n.ID, time.Second, func() error { return w.transact(n, leader) })
			continue
		}
		began := time.Now()
		err := w.transact(n, leader)
		t.Logf("MULTI through %s, which is out, ends after %v with %v", n.ID, time.Since(began).Round(100*time.Millisecond), err)
		if _, answered := errors.AsType[redis.Error](err); err != nil && !answered {
			t.Error("the transaction has got no answer")
		}
	}
}

// transact writes keys of all partitions in one transaction of a plain Redis client, and reads them back.
func (w *wired) transact(writer, reader *localcluster.Node) error {
	connect := func(n *localcluster.Node) *redis.Client {
		plain := redis.NewClient(&redis.Options{Addr: n.RESPAddr, ReadTimeout: time.Minute, MaxRetries: -1})
		w.t.Cleanup(func() { must(w.t, "close", plain.Close()) })
		return plain
	}
	var keys []string
	_, err := connect(writer).TxPipelined(w.ctx, func(multi redis.Pipeliner) error {
		for i := range 48 {
			keys = append(keys, fmt.Sprint("key-", i))
			multi.Set(w.ctx, keys[i], writer.ID, 0)
		}
		return nil
	})
	if err != nil {
		return err
	}
	values, err := connect(reader).MGet(w.ctx, keys...).Result()
	if slices.ContainsFunc(values, func(value any) bool { return value != writer.ID }) {
		w.t.Errorf("after the transaction through %s, the values are %v", writer.ID, values)
	}
	return err
}

//suite:network-bench
func TestWritesResumeAfterAnOutage(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	w := startWired(t, threeNodes)
	outages := []time.Duration{4 * time.Second}
	if *figures {
		outages = append(outages, 3200*time.Millisecond, 7*time.Second, 14*time.Second, 33*time.Second)
	}
	for _, outage := range outages {
		await.NoError(t, "writes", func() error { return w.checkService(w.Nodes(), 3) })
		w.shape(wire.Shape{Cut: true}, w.Nodes(), w.Nodes())
		end := time.After(outage)
		if w.serves(w.Nodes()...) == nil {
			t.Fatal("writes succeed without a network")
		}
		<-end
		w.network.Mend()
		w.timed(fmt.Sprint("writes resume after an outage of ", outage), 3*time.Second, func() error { return w.serves(w.Nodes()...) })
	}
}

//suite:network-bench
func TestRedisClusterClientsLeaveANodeThatIsCutOff(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	w := startWired(t, threeNodes)
	lost := w.Nodes()[0]
	cluster := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{lost.RESPAddr}})
	defer cluster.Close()
	setAll := func() error {
		for i := range 48 {
			if err := cluster.Set(w.ctx, fmt.Sprint("key-", i), "value", 0).Err(); err != nil {
				return err
			}
		}
		return nil
	}
	await.NoError(t, "writes", setAll)
	w.shape(wire.Shape{Cut: true}, w.Nodes()[:1], w.Nodes())
	w.timed("go-redis writes all keys", 10*time.Second, setAll)
	w.timed("and again", time.Second, setAll)
}

// latencies returns the median and the 99th percentile of SETs that one client makes for some time.
func (w *wired) latencies(kv *client.Client, d time.Duration) (median, p99 time.Duration) {
	var all []time.Duration
	for i, end := 0, time.Now().Add(d); time.Now().Before(end); i++ {
		began := time.Now()
		if _, err := kv.Set(w.ctx, fmt.Sprint("key-", i%1000), make([]byte, 100)); err != nil {
			w.t.Errorf("set: %v", err)
		}
		all = append(all, time.Since(began).Round(10*time.Microsecond))
	}
	slices.Sort(all)
	return all[len(all)/2], all[len(all)*99/100]
}

//suite:network-bench
func TestSlowLinkFigures(t *testing.T) {
	if !*figures {
		t.Skip("this test only measures: use -figures")
	}
	for name, shape := range map[string]wire.Shape{"delay": {Delay: 50 * time.Millisecond}, "loss": {Loss: 0.05}} {
		t.Run(name, func(t *testing.T) {
			w := startWired(t, threeNodes)
			slow, others := w.roles()
			kv := harness.ClientOf(t, w.Cluster, 0)
			median, p99 := w.latencies(kv, 5*time.Second)
			w.shape(shape, []*localcluster.Node{slow}, others)
			w.timed("the node steps aside", 20*time.Second, func() error {
				w.latencies(kv, 250*time.Millisecond)
				s, err := w.status(others[0])
				if err == nil && (s.Leader == slow.ID || inSyncSets(s, slow.ID) > 0) {
					err = errors.New("it still has roles")
				}
				return err
			})
			before, err := w.status(others[0])
			must(t, "status", err)
			medianAfter, p99After := w.latencies(kv, 30*time.Second)
			t.Logf("median %v, then %v; p99 %v, then %v", median, medianAfter, p99, p99After)
			if medianAfter > 2*median || p99After > 2*p99 {
				t.Error("writes take more than twice as long")
			}
			if after, err := w.status(others[0]); err != nil || after.Version != before.Version {
				t.Errorf("roles have changed again: %v", err)
			}
			w.wantWarning(others[0], "the network is slow between "+slow.ID)
		})
	}
}

//suite:network-bench
func TestEqualDelayFigures(t *testing.T) {
	if !*figures {
		t.Skip("this test only measures: use -figures")
	}
	cases := map[string]struct {
		shape wire.Shape
		lease string
	}{
		"200ms":   {wire.Shape{Delay: 100 * time.Millisecond}, "1s"},
		"400ms":   {wire.Shape{Delay: 200 * time.Millisecond}, "3s"},
		"5% loss": {wire.Shape{Loss: 0.05}, "1s"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			w := startWired(t, threeNodes, "LEASE_DURATION="+tc.lease)
			before, err := w.Status(w.ctx)
			must(t, "status", err)
			w.shape(tc.shape, w.Nodes(), w.Nodes())
			<-time.After(3 * time.Second)
			checks, failed := 0, 0
			for end := time.Now().Add(30 * time.Second); time.Now().Before(end); checks++ {
				<-time.After(20 * time.Millisecond)
				if w.ask(w.Nodes()[checks%3], http.MethodGet, "/readyz") != nil {
					failed++
				}
			}
			w.network.Mend()
			after, err := w.Status(w.ctx)
			must(t, "status", err)
			t.Logf("%d of %d checks of /readyz have failed; %d changes of the map", failed, checks, after.Version-before.Version)
			if failed > 0 || after.Version != before.Version {
				t.Error("want none")
			}
		})
	}
}

//suite:network-bench
func TestLostZoneFigures(t *testing.T) {
	if !*figures {
		t.Skip("this test only measures: use -figures")
	}
	w := startWired(t, []string{"a", "b", "c", "a", "a", "b", "b", "c", "c"})
	for _, zone := range []string{"a", "b", "c"} {
		var s *client.Status
		await.NoError(t, "a cluster that survives each zone", func() (err error) {
			if s, err = w.Status(w.ctx); err == nil && (len(s.Voters) < 5 || len(s.Warnings) > 0) {
				err = fmt.Errorf("the voters are %v, and the warnings %v", s.Voters, s.Warnings)
			}
			return errors.Join(err, w.WaitInSync(w.ctx))
		})
		var lost, others []*localcluster.Node
		for i, n := range w.Nodes() {
			if s.Nodes[i].Zone == zone {
				lost = append(lost, n)
			} else {
				others = append(others, n)
			}
		}
		w.shape(wire.Shape{Cut: true}, lost, others)
		w.timed("six nodes serve without zone "+zone, 10*time.Second, func() error { return w.checkService(others, 6) })
		w.network.Mend()
	}
}
