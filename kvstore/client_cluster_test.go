package kvstore_test

import (
	"context"
	"errors"
	"iter"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// requestKinds has a request of each kind. All succeed in an empty cluster.
var requestKinds = map[string]func(ctx context.Context, kv *client.Client, key string) error{
	"Set":    func(ctx context.Context, kv *client.Client, key string) error { return errOf(kv.Set(ctx, key, nil)) },
	"MGet":   func(ctx context.Context, kv *client.Client, key string) error { return errOf(kv.MGet(ctx, key, "b")) },
	"Status": func(ctx context.Context, kv *client.Client, _ string) error { return errOf(kv.Status(ctx)) },
	"Increment": func(ctx context.Context, kv *client.Client, key string) error {
		return errOf(kv.Increment(ctx, key, 1))
	},
	"Count": func(ctx context.Context, kv *client.Client, key string) error {
		return errOf(kv.Count(ctx, client.Range{Prefix: key}))
	},
	"Command": func(ctx context.Context, kv *client.Client, key string) error {
		return errOf(kv.Database(1).Command(ctx, "HSET", key, "field", "value"))
	},
	"Update": func(ctx context.Context, kv *client.Client, key string) error {
		return kv.Update(ctx, func(tx *client.Tx) error { return tx.Set(key, nil) })
	},
	"Lock": func(ctx context.Context, kv *client.Client, key string) error {
		return errOf(kv.Lock(ctx, key, time.Minute))
	},
	"Watch": func(ctx context.Context, kv *client.Client, key string) (err error) {
		for _, err = range kv.Watch(ctx, key, "") {
			break
		}
		return err
	},
}

func wantBothClusters(t *testing.T, what string, err, want error, clusters ...*testworld.World) {
	t.Helper()
	for _, w := range clusters {
		if !errors.Is(err, want) || !strings.Contains(err.Error(), w.ClusterKit.Map().ClusterUUID) {
			t.Errorf("%s: %v, want %q with the UUIDs of both clusters", what, err, want)
			return
		}
	}
}

// firstError reads an iterator up to its error.
func firstError[T any](next func() (T, error, bool)) error {
	for {
		if _, err, ok := next(); err != nil || !ok {
			return err
		}
	}
}

func TestClientRejectsMixedEndpoints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own, other := testworld.Start(t), testworld.Start(t)
		dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == "other:80" {
				return other.Dial(ctx, network, other.HTTPAddr)
			}
			return own.Dial(ctx, network, addr)
		}
		for kind, request := range requestKinds {
			kv := own.Client(client.Config{Endpoints: []string{own.HTTPAddr, "other:80"}, Dial: dial})
			wantBothClusters(t, kind, request(t.Context(), kv, kind), api.ErrConflict, own, other)
			synctest.Wait() // for the next check, which knows that both nodes have the same address
			wantBothClusters(t, kind, request(t.Context(), kv, kind), api.ErrConflict, own, other)
		}
		status, _ := other.Send(identity.Login{}, "PUT /v1/kv/k", strings.NewReader("v"), kvwire.HeaderCluster, own.ClusterKit.Map().ClusterUUID)
		if status != http.StatusConflict {
			t.Errorf("a write for another cluster has status %d", status)
		}
		for _, w := range []*testworld.World{own, other} {
			if n, err := w.Store.Client().Count(t.Context(), client.Range{}); n != 0 || err != nil {
				t.Errorf("%d keys were written, %v", n, err)
			}
		}
	})
}

// behindProxy has the two kinds of proxies. Each returns a client whose endpoint leads to target.
var behindProxy = map[string]func(old, restored *testworld.World, target func() *testworld.World) *client.Client{
	"HTTP, which chooses for each request": func(old, restored *testworld.World, target func() *testworld.World) *client.Client {
		proxies := map[*testworld.World]http.Handler{old: old.Proxy(), restored: restored.Proxy()}
		return old.ClientBehind(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Header.Del("Upgrade")
			proxies[target()].ServeHTTP(w, r)
		}))
	},
	"TCP, which keeps its connections": func(old, _ *testworld.World, target func() *testworld.World) *client.Client {
		dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr != "proxy:80" { // a firewall drops the packets
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return target().Dial(ctx, network, old.HTTPAddr)
		}
		return old.Client(client.Config{Endpoints: []string{"proxy:80"}, Dial: dial})
	},
}

func TestClientFollowsItsProxyToAnotherCluster(t *testing.T) {
	for name, connect := range behindProxy {
		t.Log("proxy:", name)
		synctest.Test(t, func(t *testing.T) {
			old, restored, ctx := testworld.Start(t), testworld.Start(t), t.Context()
			var target atomic.Pointer[testworld.World]
			target.Store(old)
			kv := connect(old, restored, target.Load)

			// Both clusters give their first holder the same token.
			lock, err := kv.Lock(ctx, "leader", time.Hour)
			must(t, err)
			rival, err := restored.Store.Client().Lock(ctx, "leader", time.Hour)
			must(t, err)
			waiter := make(chan error, 1)
			go func() { waiter <- errOf(kv.Lock(ctx, "leader", time.Hour)) }()
			for _, key := range []string{"a", "b", "c"} {
				must(t, errOf(kv.Set(ctx, key, nil)))
			}
			nextEvent, stopWatch := iter.Pull2(kv.Watch(ctx, "", ""))
			defer stopWatch()
			nextItem, stopScan := iter.Pull2(kv.Scan(ctx, "", client.ScanOptions{Sorted: true, PageItems: 1}))
			defer stopScan()
			_, watchErr, _ := nextEvent()
			must(t, watchErr)
			_, scanErr, _ := nextItem()
			must(t, scanErr)
			synctest.Wait()

			err = kv.Update(ctx, func(tx *client.Tx) error {
				must(t, errOf(tx.MGet("absent")))
				target.Store(restored)
				<-time.After(3 * time.Second)
				return tx.Set("absent", nil)
			})
			wantBothClusters(t, "the transaction", err, api.ErrConflict, old, restored)
			if lock.Context().Err() == nil {
				t.Fatal("the lock of the old cluster still counts as held")
			}
			wantBothClusters(t, "the watch", firstError(nextEvent), api.ErrHistoryGone, old, restored)
			wantBothClusters(t, "the scan", firstError(nextItem), api.ErrConflict, old, restored)
			wantBothClusters(t, "the waiter", <-waiter, api.ErrConflict, old, restored)
			if _, err := kv.Batch(ctx, lock.Check()); !errors.Is(err, api.ErrConditionFailed) {
				t.Errorf("the check of the lost lock: %v", err)
			}
			wantBothClusters(t, "Unlock", lock.Unlock(ctx), api.ErrConditionFailed, old, restored)
			must(t, rival.Unlock(ctx))

			for kind, request := range requestKinds {
				must(t, request(ctx, kv, "new/"+kind))
			}
			for reader, want := range map[*client.Client]int64{kv: 3, restored.Store.Client(): 3, old.Store.Client(): 0} {
				if n, err := reader.Count(ctx, client.Range{Prefix: "new/"}); n != want || err != nil {
					t.Errorf("%d new keys, %v, want %d", n, err, want)
				}
			}
		})
	}
}

func TestClientOutlivesItsEndpoints(t *testing.T) {
	need.Time(t)
	synctest.Test(t, func(t *testing.T) {
		config := kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 2}}
		first := testworld.StartCluster(t, config, testworld.WithToken(identity.NewToken()))[0]
		c := first.Cluster
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		login := client.Config{
			Endpoints: []string{kvtest.HTTPAddr("node-2"), kvtest.HTTPAddr("node-3")},
			Token:     first.CreateUser(api.User{Name: "app", Role: api.RoleReadWrite, Prefixes: []string{"app/"}}),
		}
		<-time.After(time.Second) // all nodes learn of the user
		busy, idle := c.ClientWith(login), c.Client("node-2")
		must(t, errOf(idle.Count(ctx, client.Range{})))
		lock, err := busy.Lock(ctx, "app/leader", 3*time.Second)
		must(t, err)
		nextEvent, stop := iter.Pull2(busy.Watch(ctx, "app/", ""))
		defer stop()
		_, watchErr, _ := nextEvent()
		must(t, watchErr)

		c.Add("node-4")
		c.Add("node-5")
		operator := c.Add("node-6")
		c.WaitHealthy()
		for _, id := range []string{"node-2", "node-3", "node-1"} {
			must(t, operator.Decommission(ctx, id))
			<-time.After(time.Second)
		}
		// The removed nodes still run, as in an application that ignores its removal.
		for kind, request := range requestKinds {
			must(t, request(ctx, idle, kind))
		}
		must(t, errOf(busy.Set(ctx, "app/k", nil)))
		for {
			event, err, _ := nextEvent()
			must(t, err)
			if len(event.Changes) > 0 && event.Changes[len(event.Changes)-1].Key == "app/k" {
				break
			}
		}
		<-time.After(5 * time.Second)
		must(t, lock.Unlock(ctx))
	})
}
