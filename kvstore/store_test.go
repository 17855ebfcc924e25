package kvstore_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
)

// onFreePorts returns the least options with which a test of New and Start can run a store.
func onFreePorts(t *testing.T) clusterkit.Options {
	return clusterkit.Options{DataDir: t.TempDir(), HTTPAddr: ":0", RaftAddr: freeport.Addr(t), Logger: slog.New(slog.DiscardHandler)}
}

func embed(t *testing.T, control clusterkit.Options, o kvstore.Options) *kvstore.Store {
	t.Helper()
	s, err := kvstore.New(control, o)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

// startWithRoutes starts a node whose application adds routes.
func startWithRoutes(t *testing.T, add func(*kvstore.Store), options ...testworld.Option) *testworld.World {
	open := func(control clusterkit.Options, o kvstore.Options) (*kvstore.Store, error) {
		s, err := kvstore.New(control, o)
		if err == nil {
			add(s)
		}
		return s, err
	}
	config := kvtest.Config{Nodes: 1, Cluster: testworld.Alone, Open: open}
	return testworld.StartCluster(t, config, options...)[0]
}

func expectValue(t *testing.T, s *kvstore.Store, key, want string) {
	t.Helper()
	if v, err := s.Client().Get(t.Context(), key); err != nil || string(v.Data) != want {
		t.Fatalf("%s is %q, want %q: %v", key, v.Data, want, err)
	}
}

func TestStoreWithoutOptionsWorksAlone(t *testing.T) {
	t.Parallel()
	starting, cancel := context.WithCancel(t.Context())
	s, err := kvstore.Start(starting, onFreePorts(t), kvstore.Options{RedisAddr: ":0"})
	cancel()
	must(t, err)
	defer s.Close()
	_, err = s.Client().Set(t.Context(), "greeting", []byte("hello"))
	must(t, err)
	if err := s.Start(t.Context()); err == nil {
		t.Error("the store started twice")
	}
	for path, want := range map[string]string{"/v1/kv/greeting": "hello", "/metrics": "kvstore_partitions_served", "/": "<html"} {
		if got := await.Get(s.ClusterKit().Self().IP, path); !strings.Contains(got, want) {
			t.Errorf("GET %s lacks %q: %.200s", path, want, got)
		}
	}
	redis, err := net.Dial("tcp", s.ClusterKit().Self().Services[kvstore.RedisService])
	must(t, err)
	defer redis.Close()
	fmt.Fprint(redis, "STRLEN greeting\r\n")
	if got, err := bufio.NewReader(redis).ReadString('\n'); got != ":5\r\n" {
		t.Errorf("the Redis port answers %q, %v", got, err)
	}

	must(t, s.Wait(starting))
	must(t, s.Wait(t.Context()))
	if _, err := s.Client().Get(t.Context(), "greeting"); err == nil || !strings.Contains(err.Error(), "Store.Close") {
		t.Errorf("the client of a closed store returns %v", err)
	}
}

func TestOnlyTheOwnClientNeedsNoCredentials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		routes := func(s *kvstore.Store) {
			s.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
				_, err := s.Client().Set(r.Context(), "visited", []byte(r.URL.Path))
				fmt.Fprint(w, "application: ", err)
			})
		}
		w := startWithRoutes(t, routes, testworld.WithToken(identity.NewToken()))
		if _, got := w.Send(identity.Login{}, "POST /shop", nil); got != "application: <nil>" {
			t.Errorf("the route of the application answers %q", got)
		}
		if status, _ := w.Send(identity.Login{}, "POST /shop", nil, "Sec-Fetch-Site", "cross-site"); status != http.StatusForbidden {
			t.Errorf("a page of another site gets status %d", status)
		}
		for _, request := range []string{"GET /v1/kv/visited", "GET /%761/kv/visited", "GET /cluster", "GET /metrics", "POST /moves/pause", "GET /internal/clock"} {
			if status, got := w.Send(identity.Login{}, request, nil); status != http.StatusUnauthorized && status != http.StatusForbidden {
				t.Errorf("%s without credentials: %d %.100s", request, status, got)
			}
		}
		must(t, w.ClusterKit.SetToken(identity.NewToken()))
		expectValue(t, w.Store, "visited", "/shop")
	})
}

func TestCloseLetsAHandlerFinishItsWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		entered, proceed := make(chan struct{}), make(chan struct{})
		w := startWithRoutes(t, func(s *kvstore.Store) {
			s.HandleFunc("GET /other", func(http.ResponseWriter, *http.Request) {})
			s.HandleFunc("POST /last", func(w http.ResponseWriter, r *http.Request) {
				close(entered)
				<-proceed
				_, err := s.Client().Set(r.Context(), "last", nil)
				fmt.Fprint(w, err)
			})
		})
		answer, closed := make(chan string, 1), make(chan error, 1)
		go func() {
			_, text := w.Send(anonymous, "POST /last", nil)
			answer <- text
		}()
		<-entered
		go func() { closed <- w.Store.Close() }()
		await.True(t, "the refusal of new requests", func() bool {
			status, _ := w.Send(anonymous, "GET /other", nil)
			return status != http.StatusOK
		})
		close(proceed)
		if got := <-answer; got != "<nil>" {
			t.Errorf("the write returns %s", got)
		}
		must(t, <-closed)
	})
}

func TestNewNamesTheOptionToFix(t *testing.T) {
	for want, change := range map[string]func(*clusterkit.Options, *kvstore.Options){
		"DataDir: it is empty": func(c *clusterkit.Options, _ *kvstore.Options) { c.DataDir = "" },
		"only one of them":     func(_ *clusterkit.Options, o *kvstore.Options) { o.DataDir = t.TempDir() },
		"NodeID":               func(c *clusterkit.Options, _ *kvstore.Options) { c.JoinAddr = freeport.Addr(t) },
		"HTTPAddr":             func(c *clusterkit.Options, _ *kvstore.Options) { c.HTTPAddr = "0.0.0.0:0" },
		"RedisAddr":            func(_ *clusterkit.Options, o *kvstore.Options) { o.RedisAddr, o.Anonymous = "0.0.0.0:0", true },
		"RedisClusterAddr":     func(_ *clusterkit.Options, o *kvstore.Options) { o.RedisClusterAddr = "6379" },
		"VolatileStore":        func(c *clusterkit.Options, _ *kvstore.Options) { c.VolatileStore = true },
		"Insecure":             func(c *clusterkit.Options, _ *kvstore.Options) { c.Insecure, c.Token = true, identity.NewToken() },
	} {
		control, o := onFreePorts(t), kvstore.Options{}
		change(&control, &o)
		if _, err := kvstore.New(control, o); !errors.Is(err, clusterkit.ErrOptions) || !strings.Contains(err.Error(), want) {
			t.Errorf("want an error with %q, got %v", want, err)
		}
	}
}

func TestFailedStartReleasesTheDirectory(t *testing.T) {
	t.Parallel()
	used, err := net.Listen("tcp", freeport.Addr(t))
	must(t, err)
	defer used.Close()
	control := onFreePorts(t)
	control.NodeID, control.JoinAddr = "node-2", freeport.Addr(t)
	if _, err := kvstore.Start(t.Context(), control, kvstore.Options{RedisAddr: used.Addr().String()}); err == nil || !strings.Contains(err.Error(), "RedisAddr") {
		t.Errorf("a start on a used port returns %v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := kvstore.Start(ended, control, kvstore.Options{}); !errors.Is(err, context.Canceled) {
		t.Errorf("an interrupted start returns %v", err)
	}
	embed(t, control, kvstore.Options{})
}

func TestStartJoinsAndRestartsANode(t *testing.T) {
	t.Parallel()
	first := testworld.Start(t, testworld.OnLoopback(t))
	_, err := first.Store.Client().Set(t.Context(), "key", []byte("value"))
	must(t, err)
	control := onFreePorts(t)
	control.NodeID = "node-2"
	control.HTTPAddr = freeport.Addr(t)
	control.JoinAddr = first.HTTPAddr
	for range 2 {
		s := embed(t, control, kvstore.Options{})
		must(t, s.Start(t.Context()))
		expectValue(t, s, "key", "value")
		must(t, s.Close())
	}
}

func TestStoreGrowsAndSurvivesItsFirstNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Nodes: 1, Cluster: clusterkit.Config{PartitionCount: 3}, Options: testworld.WithToken(identity.NewToken())})
		_, err := c.Store("node-1").Client().Set(t.Context(), "key", []byte("alone"))
		must(t, err)
		for _, id := range []string{"node-2", "node-3"} {
			c.Add(id)
			expectValue(t, c.Store(id), "key", "alone")
		}
		c.WaitHealthy()
		c.WaitFor("a primary on each node", func(m *clusterkit.Map) bool {
			primaries := map[string]bool{}
			for _, p := range m.Partitions {
				primaries[p.Primary] = len(p.InSync) == 3
			}
			return primaries["node-1"] && primaries["node-2"] && primaries["node-3"]
		})
		c.Stop("node-1")
		_, err = c.Store("node-2").Client().Set(t.Context(), "key", []byte("two"))
		must(t, err)
		c.Restart("node-1")
		expectValue(t, c.Store("node-1"), "key", "two")
	})
}

func TestStoreWithAFailedDiskLetsOthersTakeOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := kvtest.New(t, kvtest.Config{Nodes: 1, Cluster: testworld.Alone}).Store("node-1")
		broken := errors.New("the disk is broken")
		s.Node().Engine().Fail(broken)
		await.True(t, "the end of the session", func() bool { return s.ClusterKit().Err() != nil })
		if err := s.Wait(t.Context()); !errors.Is(err, broken) {
			t.Errorf("Wait returns %v", err)
		}
	})
}
