package dns

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// nodeAt returns the options of a node that listens on a host name.
func nodeAt(t *testing.T, id, zone string) clusterkit.Options {
	t.Helper()
	named := func() string { return strings.Replace(freeport.Addr(t), "127.0.0.1", id+"."+zone, 1) }
	return clusterkit.Options{
		NodeID: id, DataDir: t.TempDir(), RaftAddr: named(), HTTPAddr: named(),
		Insecure: true, Config: &clusterkit.Config{PartitionCount: 2}, Logger: slog.New(slog.DiscardHandler),
	}
}

func start(t *testing.T, o clusterkit.Options) *kvstore.Store {
	t.Helper()
	store, err := kvstore.New(o, kvstore.Options{Logger: o.Logger})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	if err := store.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return store
}

func newClient(t *testing.T, cfg client.Config) *client.Client {
	t.Helper()
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func mustWrite(t *testing.T, c *client.Client) {
	t.Helper()
	for i := range 8 {
		await.NoError(t, "a write", func() error {
			_, err := c.Set(t.Context(), fmt.Sprint("key", i), nil)
			return err
		})
	}
}

func TestNodesAndClientsOutliveDNS(t *testing.T) {
	need.Time(t)
	t.Parallel()
	const zone = "outage.test"
	first, second := nodeAt(t, "a", zone), nodeAt(t, "b", zone)
	second.JoinAddr = first.HTTPAddr
	a, b := start(t, first), start(t, second)
	c := newClient(t, client.Config{Endpoints: []string{second.HTTPAddr}})
	mustWrite(t, c)
	await.True(t, "b to save its connection to a", func() bool {
		saved, _ := os.ReadFile(filepath.Join(second.DataDir, "clusterkit-dns.json")) // it may not exist yet
		return strings.Contains(string(saved), `"b.`+zone) && strings.Contains(string(saved), "local")
	})

	removeZone(t, zone)
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	mustWrite(t, start(t, second).Client())
	mustWrite(t, c)
	await.True(t, "a warning about DNS", func() bool {
		return strings.Contains(strings.Join(a.ClusterKit().Warnings(), "\n"), "DNS lookups for b fail")
	})
}

func TestAClientDoesNotFollowAnotherClusterToALastKnownAddress(t *testing.T) {
	need.Time(t)
	t.Parallel()
	const zone = "takeover.test"
	own := nodeAt(t, "a", zone)
	a := start(t, own)
	c := newClient(t, client.Config{Endpoints: []string{own.HTTPAddr}})
	mustWrite(t, c)

	restore := removeZone(t, zone)
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	other := nodeAt(t, "other", "other.test")
	other.HTTPAddr = strings.Replace(own.HTTPAddr, "a."+zone, "127.0.0.1", 1)
	other.HostNames = "a." + zone
	stranger := start(t, other)
	ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond) // enough to check the endpoint
	defer cancel()
	if _, err := c.Set(ctx, "stray", nil); err == nil {
		t.Error("a write succeeds")
	}
	if _, err := stranger.Client().Get(t.Context(), "stray"); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("in the other cluster, a read of the key returns %v", err)
	}

	restore() // now the endpoint really leads to the other cluster
	mustWrite(t, c)
}

func TestANewNodeAsksNoSeedAtALastKnownAddress(t *testing.T) {
	need.Time(t)
	t.Parallel()
	const zone = "seed.test"
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = log.Close() })
	joining := nodeAt(t, "b", "joining.test")
	joining.JoinAddr = nodeAt(t, "a", zone).HTTPAddr
	joining.Logger = slog.New(slog.NewTextHandler(log, nil))
	awaitReason := func(reason string) {
		await.True(t, "a join attempt to fail with "+reason, func() bool {
			logged, _ := os.ReadFile(log.Name()) // an error shows as a timeout
			return strings.Contains(string(logged), joining.JoinAddr+": "+reason)
		})
	}
	start(t, joining)
	awaitReason("Post")
	removeZone(t, zone)
	awaitReason("DNS")
}

func TestTheErrorOfAClientNamesDNS(t *testing.T) {
	c := newClient(t, client.Config{Endpoints: []string{"a.unknown.invalid:8080"}, ShouldRetry: func(client.Retry) bool { return false }})
	if _, err := c.Set(t.Context(), "key", nil); !errors.As(err, new(*net.DNSError)) {
		t.Errorf("the write returns %v", err)
	}
}

func TestTheDialerOfAnApplicationReceivesTheName(t *testing.T) {
	const endpoint = "a.dialer.test:8080"
	var dialed sync.Map
	dial := func(_ context.Context, _, address string) (net.Conn, error) {
		dialed.Store(address, true)
		return nil, errors.ErrUnsupported
	}
	c := newClient(t, client.Config{Endpoints: []string{endpoint}, Dial: dial, ShouldRetry: func(client.Retry) bool { return false }})
	_, _ = c.Get(t.Context(), "key")
	if _, ok := dialed.Load(endpoint); !ok {
		t.Errorf("the dialer has not received %s", endpoint)
	}
}
