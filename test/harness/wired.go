package harness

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

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/cable"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// Wired is a cluster with a network namespace for each node.
type Wired struct {
	*localcluster.Cluster
	t   *testing.T
	ctx context.Context
}

// NewNetwork returns a network for nodes in namespaces. It skips the test if this machine cannot create them.
func NewNetwork(t *testing.T, ctx context.Context) *cable.Network {
	t.Helper()
	need.Met(t, cable.Lacks(ctx))
	network, err := cable.New(ctx, 1)
	must(t, "network", err)
	t.Cleanup(func() { must(t, "close", network.Close()) })
	return network
}

// StartWired starts one node for each zone in the list, and waits until the cluster is balanced. A zone may be "".
func StartWired(t *testing.T, ctx context.Context, zones []string, env ...string) *Wired {
	t.Helper()
	c := Start(t, ctx, localcluster.Options{
		Nodes: len(zones), Zones: zones, Namespaces: true, Seed: 1,
		JoinToken: identity.NewToken(), Env: append(env, "ANONYMOUS=true"),
	})
	must(t, "wait", c.WaitBalanced(ctx))
	return &Wired{Cluster: c, t: t, ctx: ctx}
}

// StatusThrough returns the status of the cluster according to one node.
func (w *Wired) StatusThrough(through *localcluster.Node) (*client.Status, error) {
	kv, err := client.New(client.Config{Endpoints: []string{through.HTTPAddr}, Timeout: 3 * time.Second})
	must(w.t, "client", err)
	defer kv.Close()
	return kv.Status(w.ctx)
}

// Roles returns the Raft leader and the other nodes.
func (w *Wired) Roles() (leader *localcluster.Node, followers []*localcluster.Node) {
	i, err := w.Leader(w.ctx)
	must(w.t, "leader", err)
	return w.Nodes()[i], slices.Delete(slices.Clone(w.Nodes()), i, i+1)
}

// Shape changes the links between two groups of nodes, in both directions.
func (w *Wired) Shape(s cable.Shape, group, others []*localcluster.Node) {
	must(w.t, "shape", w.Cluster.Shape(s, group, others))
}

// Ask sends a request to one node, which forwards it if necessary.
func (w *Wired) Ask(n *localcluster.Node, method, path string) error {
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

// Serves writes keys of all partitions through each of the nodes, all at once.
func (w *Wired) Serves(nodes ...*localcluster.Node) error {
	const keys = 48
	errs := make([]error, keys*len(nodes))
	var writes sync.WaitGroup
	for i := range errs {
		writes.Go(func() { errs[i] = w.Ask(nodes[i/keys], http.MethodPut, fmt.Sprint(kvwire.PathKV, "key-", i%keys)) })
	}
	writes.Wait()
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		return errs[i]
	}
	return nil
}

// CheckService returns an error unless exactly count of the nodes are ready, and each of these serves all keys.
func (w *Wired) CheckService(nodes []*localcluster.Node, count int) error {
	ready := slices.DeleteFunc(slices.Clone(nodes), func(n *localcluster.Node) bool { return w.Ask(n, http.MethodGet, "/readyz") != nil })
	if len(ready) != count {
		return fmt.Errorf("%d nodes are ready, want %d", len(ready), count)
	}
	return w.Serves(ready...)
}

// WantWarning waits until the status has a warning with all these words.
func (w *Wired) WantWarning(through *localcluster.Node, words ...string) {
	w.t.Helper()
	await.NoError(w.t, "a warning", func() error {
		s, err := w.StatusThrough(through)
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

// ClosePorts makes some ports of the Raft leader unreachable for the other nodes. It returns a check that
// passes once they serve without that leader.
func (w *Wired) ClosePorts(ports ...uint16) (check func() error) {
	leader, followers := w.Roles()
	for _, n := range followers {
		must(w.t, "shape", w.Network.Shape(n.ID, leader.ID, cable.Shape{ClosedPorts: ports}))
	}
	return func() error {
		if w.Ask(leader, http.MethodGet, "/readyz") == nil {
			return errors.New("the old leader is ready")
		}
		return w.CheckService(followers, len(followers))
	}
}

// Outage drops all packets between the nodes for some time.
func (w *Wired) Outage(duration time.Duration) {
	w.t.Helper()
	await.NoError(w.t, "writes", func() error { return w.CheckService(w.Nodes(), len(w.Nodes())) })
	w.Shape(cable.Shape{Cut: true}, w.Nodes(), w.Nodes())
	end := time.After(duration)
	if w.Serves(w.Nodes()...) == nil {
		w.t.Fatal("writes succeed without a network")
	}
	<-end
	w.Network.Mend()
}

// Transact writes keys of all partitions in one transaction of a plain Redis client, and reads them back.
func (w *Wired) Transact(writer, reader *localcluster.Node) error {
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

// RedisClusterWriter returns a function that writes keys of all partitions with go-redis, which starts with the first node.
func (w *Wired) RedisClusterWriter() func() error {
	cluster := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{w.Nodes()[0].RESPAddr}})
	w.t.Cleanup(func() { _ = cluster.Close() }) // some of its connections may be cut
	return func() error {
		for i := range 48 {
			if err := cluster.Set(w.ctx, fmt.Sprint("key-", i), "value", 0).Err(); err != nil {
				return err
			}
		}
		return nil
	}
}
