package scenarios

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// requestTimeout is longer than any fault in these tests.
const requestTimeout = 30 * time.Second

// world is a cluster, and a client that knows its first nodes.
type world struct {
	*testworld.Cluster
	t  *testing.T
	kv *client.Client
}

// run runs a story in a bubble with a new cluster.
func run(t *testing.T, config kvtest.Config, story func(t *testing.T, w *world)) {
	t.Helper()
	options := config.Options
	config.Options = func(control *clusterkit.Options, o *kvstore.Options) {
		// With the shorter delay of clustertest, a node would lose its copies in the middle of a story.
		control.ReReplicationDelay = clusterkit.DefaultReReplicationDelay
		if options != nil {
			options(control, o)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		c := testworld.NewCluster(t, config)
		story(t, &world{Cluster: c, t: t, kv: c.ClientWith(client.Config{Timeout: requestTimeout})})
	})
}

// partitions returns the configuration of three nodes with a number of partitions.
func partitions(count int) kvtest.Config {
	return kvtest.Config{Cluster: clusterkit.Config{PartitionCount: count}}
}

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// operator returns a node that runs, for changes of the cluster.
func (w *world) operator() *clusterkit.ClusterKit { return w.Nodes()[0] }

// awaitStatus waits until the status has a leader and meets a condition, and returns it.
func (w *world) awaitStatus(what string, reached func(*client.Status) bool) (status *client.Status) {
	w.t.Helper()
	w.Eventually(what, func() bool {
		var err error
		status, err = w.kv.Status(w.t.Context())
		return err == nil && status.Leader != "" && reached(status)
	})
	return status
}

// settle waits until all copies and primaries are on their planned nodes, and accept writes.
func (w *world) settle() {
	w.t.Helper()
	<-time.After(250 * time.Millisecond) // the leader plans after a change
	w.WaitHealthy()
	w.awaitStatus("all partitions to be healthy", func(s *client.Status) bool {
		for _, p := range s.Partitions {
			if s.Health(p) != client.Healthy {
				return false
			}
		}
		return len(w.Map().Moves()) == 0
	})
}

// verify compares the copies of all partitions. That also moves their data from the log to the storage.
func (w *world) verify() {
	w.t.Helper()
	for _, p := range w.Map().Partitions {
		v, err := w.kv.Verify(w.t.Context(), p.ID)
		must(w.t, "verify "+p.ID, err)
		first := v.Copies[0]
		for _, c := range v.Copies {
			if c.State != api.CopyOK || c.Digest != first.Digest || c.Items != first.Items {
				w.t.Errorf("%s has the copies %+v and %+v", p.ID, first, c)
			}
		}
	}
}

// spreadKeys is a number of keys of which every partition has some.
const spreadKeys = 64

// setAll gives a value to spreadKeys keys. It repeats writes that fail.
func (w *world) setAll(prefix, value string) {
	w.t.Helper()
	for i := range spreadKeys {
		await.NoError(w.t, "a write", func() error {
			_, err := w.kv.Set(w.t.Context(), fmt.Sprint(prefix, i), []byte(value))
			return err
		})
	}
}

func (w *world) wantAll(prefix, value string) {
	w.t.Helper()
	for i := range spreadKeys {
		key := fmt.Sprint(prefix, i)
		if got, err := w.kv.Get(w.t.Context(), key); err != nil || string(got.Data) != value {
			w.t.Fatalf("%s is %q, %v, want %q", key, got.Data, err, value)
		}
	}
}
