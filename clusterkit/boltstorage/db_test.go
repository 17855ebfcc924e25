package boltstorage_test

import (
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/boltstorage"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

func newNode(t *testing.T, change func(*clusterkit.Options)) *clusterkit.ClusterKit {
	t.Helper()
	o := clusterkit.Options{
		NodeID: "node-1", HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0", DataDir: t.TempDir(), Bootstrap: true,
		Logger: slog.New(slog.DiscardHandler),
	}
	change(&o)
	ck, err := clusterkit.NewClusterKit(o)
	must(t, err)
	t.Cleanup(func() { must(t, ck.Stop()) })
	return ck
}

func TestOpenDBClosesItsFileHoweverTheNodeEnds(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer taken.Close()
	for name, end := range map[string]func(*testing.T, *clusterkit.ClusterKit){
		"stop without a start":  func(t *testing.T, ck *clusterkit.ClusterKit) { must(t, ck.Stop()) },
		"abort without a start": func(t *testing.T, ck *clusterkit.ClusterKit) { must(t, ck.Abort(t.Context())) },
		"failed start": func(t *testing.T, ck *clusterkit.ClusterKit) {
			if ck.Start() == nil {
				t.Fatal("the node has started on a port that is in use")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			ck := newNode(t, func(o *clusterkit.Options) { o.HTTPAddr = taken.Addr().String() })
			_, err := boltstorage.OpenDB(ck)
			must(t, err)
			end(t, ck)
			if _, err := boltstorage.OpenDB(ck); err == nil {
				t.Error("a stopped node has opened a DB")
			}
			store, err := boltstorage.Open(filepath.Join(ck.Options().DataDir, "items.db"), boltstorage.PurgeTombstones)
			must(t, err)
			must(t, store.Close())
		})
	}
}

func TestOpenDBRejectsAVolatileStore(t *testing.T) {
	ck := newNode(t, func(o *clusterkit.Options) { o.VolatileStore = true })
	if _, err := boltstorage.OpenDB(ck); !errors.Is(err, clusterkit.ErrOptions) {
		t.Errorf("got %v, want ErrOptions", err)
	}
}

func TestAnApplicationSwitchesToOpenDB(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var db *clusterkit.DB
		var byHand *boltstorage.Store
		c := clustertest.New(t, clustertest.Config{
			Nodes:   1,
			Cluster: clusterkit.Config{PartitionCount: 2, ReplicationFactor: 1},
			Prepare: func(ck *clusterkit.ClusterKit) {
				var err error
				if byHand != nil {
					db, err = boltstorage.OpenDB(ck)
					must(t, err)
					return
				}
				byHand, err = boltstorage.Open(filepath.Join(ck.Options().DataDir, "items.db"), boltstorage.PurgeTombstones)
				must(t, err)
				db = clusterkit.NewDB(ck, byHand.Storage())
			},
		})
		item := clusterkit.Item{Key: "key", Value: []byte("value")}
		must(t, db.Write(t.Context(), item))
		c.Stop("node-1")
		_, err := byHand.Storage().Size(t.Context())
		must(t, err) // a store of Open stays open
		must(t, byHand.Close())

		for _, end := range []func(string){c.Stop, c.Kill, c.Stop} {
			c.Restart("node-1")
			c.WaitHealthy()
			expectValue(t, db, item)
			end("node-1")
		}
	})
}
