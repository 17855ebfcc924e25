package main

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// shopKey returns the key of a shop's nth write. Each order is followed by its invoice.
func shopKey(n int) string {
	return fmt.Sprintf("shop/%s/%d", []string{"order", "invoice"}[n%2], n/2)
}

// runShop calls write with 0, 1, 2 and so on until stop is called. It retries a write that fails.
func runShop(t *testing.T, write func(ctx context.Context, n int) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var shop sync.WaitGroup
	shop.Go(func() {
		for n := 0; ctx.Err() == nil; {
			if write(ctx, n) == nil {
				n++
			}
		}
	})
	<-time.After(200 * time.Millisecond)
	return func() {
		cancel()
		shop.Wait()
	}
}

// singleWrites sends each write after the response to the previous one.
func singleWrites(c *client.Client) func(context.Context, int) error {
	return func(ctx context.Context, n int) error {
		_, err := c.Set(ctx, shopKey(n), []byte("x"))
		return err
	}
}

// wantOneMoment checks that an export has the first writes of a shop, without a gap, and no other key.
func wantOneMoment(t *testing.T, export string) {
	t.Helper()
	keys := map[string]bool{}
	for line := range strings.Lines(export) {
		var row struct{ Key string }
		if json.Unmarshal([]byte(line), &row) == nil {
			keys[row.Key] = true
		}
	}
	if len(keys) < 2 {
		t.Fatalf("the export has too few keys: %s", export)
	}
	for n := range len(keys) {
		if !keys[shopKey(n)] {
			t.Fatalf("the export has %d keys, but not %s", len(keys), shopKey(n))
		}
	}
}

// unreplicated configures three nodes whose writes need no other node.
func unreplicated() kvtest.Config {
	return kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 6, ReplicationFactor: 1}}
}

// distantNodes returns a cluster in which a client sends several writes while a message travels between two nodes.
func distantNodes(t *testing.T, config kvtest.Config) *kvtest.Cluster {
	cluster := kvtest.New(t, config)
	for _, from := range cluster.IDs() {
		cluster.SetDelay(clustertest.Outside, from, 3*time.Millisecond)
		for _, to := range cluster.IDs() {
			cluster.SetDelay(from, to, 15*time.Millisecond)
		}
	}
	return cluster
}

func TestBackupHasNoInvoiceWithoutItsOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := distantNodes(t, unreplicated())
		dir := filepath.Join(t.TempDir(), "backup")
		stop := runShop(t, singleWrites(cluster.Client()))
		operatorOf(t, cluster).run("backup", dir)
		stop()

		restored := operatorOf(t, kvtest.New(t, singleNode(1)))
		restored.run("restore", dir)
		wantOneMoment(t, restored.run("export"))
	})
}

func TestExportKeepsTheOrderOfAPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := distantNodes(t, unreplicated())
		takesCuts := cluster.Map().Partitions[0].Primary
		via := slices.DeleteFunc(cluster.IDs(), func(id string) bool { return id == takesCuts })[0]
		for _, id := range cluster.IDs() { // the pipeline overtakes the messages of the cut
			cluster.SetDelay(via, id, time.Millisecond)
			cluster.SetDelay(id, via, time.Millisecond)
		}
		r := cluster.Redis(via)
		const length = 16
		defer runShop(t, func(ctx context.Context, n int) error {
			_, err := r.Pipelined(ctx, func(p redis.Pipeliner) error {
				for i := range length {
					p.Set(ctx, shopKey(n*length+i), "x", 0)
				}
				return nil
			})
			return err
		})()
		for range 2 {
			wantOneMoment(t, operatorOf(t, cluster).run("export"))
		}
	})
}

func TestARestrictedUserExportsOneMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const joinToken = "a-join-token-that-is-long-enough-for-a-cluster"
		cluster := distantNodes(t, secure(unreplicated(), joinToken))
		admin := operatorOf(t, cluster, "JOIN_TOKEN="+joinToken)
		token := admin.createUser("shop", "--role", "read-only", "--prefix", "shop/", "--databases", "2,3")
		shop := operatorOf(t, cluster, "KVCTL_TOKEN="+token)
		c := cluster.Client()
		defer runShop(t, func(ctx context.Context, n int) error {
			if _, err := c.Database(2).Set(ctx, "secret", nil); err != nil {
				return err
			}
			if _, err := c.Set(ctx, "shop/secret", nil); err != nil {
				return err
			}
			return singleWrites(c.Database(2+n%2))(ctx, n)
		})()
		wantOneMoment(t, shop.run("export", "--prefix", "shop/"))
		shop.failsWith(session.ExitAuthentication, "export", "--prefix")
		shop.failsWith(session.ExitAuthentication, "export --prefix shop/ --db 0", "--db")
		shop.failsWith(session.ExitAuthentication, "backup "+t.TempDir(), "all keys")
	})
}

// The fault hits the node that takes the cuts, or another one, at some point of an export.
func TestExportIsOneMomentDespiteAFault(t *testing.T) {
	faults := map[string]func(*kvtest.Cluster, string){
		"crash":    (*kvtest.Cluster).Kill,
		"pause":    (*kvtest.Cluster).Pause,
		"handover": (*kvtest.Cluster).Stop,
	}
	for name, fault := range faults {
		for partition, after := range []time.Duration{330 * time.Millisecond, 880 * time.Millisecond} {
			runInBubble(t, fmt.Sprint(name, " after ", after), func(t *testing.T) {
				cluster := distantNodes(t, threeNodes(3))
				defer runShop(t, singleWrites(cluster.Client()))()
				o := operatorOf(t, cluster)
				victim := cluster.Map().Partitions[partition].Primary
				exported := make(chan result)
				go func() { exported <- o.try(t.Context(), "", "export", "--timeout", "30s") }()
				<-time.After(after)
				fault(cluster, victim)
				got := <-exported
				if got.code != session.ExitOK {
					t.Fatalf("%+v", got)
				}
				wantOneMoment(t, got.stdout)
			})
		}
	}
}

func TestASplitBackupIsRestoredOnlyWithPermission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, dir := operatorOf(t, kvtest.New(t, singleNode(2))), t.TempDir()
		o.run("set", "key", "value")
		o.run("backup", "--split-transactions", dir)
		o.run("del", "key")
		o.failsWith(session.ExitUnequal, "backup verify "+dir, "--split-transactions")
		o.failsWith(session.ExitUnequal, "restore "+dir, "--split-transactions", "--allow-partial")
		o.says("restore --allow-partial "+dir, "1 keys restored, 0 existed")
	})
}

func TestAContinuedRestoreFailsIfAClientHasWrittenItsKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, dir := operatorOf(t, kvtest.New(t, singleNode(1))), t.TempDir()
		o.run("set", "restored", "saved", "--ttl", "1h")
		o.run("set", "written", "saved")
		o.run("backup", dir)
		o.run("del", "written")
		o.says("restore --continue "+dir, "1 keys restored, 1 existed")

		o.run("set", "written", "new")
		o.failsWith(session.ExitUnequal, "restore --continue "+dir, "clients wrote keys", "(keys: 1)", "--allow-partial")
		o.says("restore --continue --allow-partial "+dir, "0 keys restored, 2 existed")
		o.says("get written", "new")
	})
}

func TestRestoreFailsIfAClientWritesItsKeysMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := kvtest.New(t, singleNode(1))
		o, dir := operatorOf(t, cluster), t.TempDir()
		o.run("set", "key", "saved")
		o.run("backup", dir)
		o.run("del", "key")
		c := cluster.Store("node-1").Client() // its requests have no delay
		epoch := cluster.Map().Partitions[0].Epoch
		cluster.SetDelay(clustertest.Outside, "node-1", 50*time.Millisecond)

		restored := make(chan result)
		go func() { restored <- o.try(t.Context(), "", "restore", dir) }()
		// The restore raises the epochs after it has found the cluster empty.
		for m := range cluster.Node("node-1").Watch(t.Context()) {
			if m.Partitions[0].Epoch > epoch {
				break
			}
		}
		_, err := c.Set(t.Context(), "key", []byte("new"))
		must(t, "set", err)
		if got := <-restored; got.code != session.ExitUnequal || !strings.Contains(got.stderr, "clients wrote keys") {
			t.Errorf("%+v", got)
		}
	})
}
