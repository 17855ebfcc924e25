package kvstore

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/testkit/freeport"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// onFreePorts returns the least options with which a test can run a store.
func onFreePorts(t *testing.T) clusterkit.Options {
	return clusterkit.Options{DataDir: t.TempDir(), HTTPAddr: ":0", RaftAddr: freeport.Addr(t), Logger: slog.New(slog.DiscardHandler)}
}

func embed(t *testing.T, control clusterkit.Options, o Options) *Store {
	t.Helper()
	s, err := New(control, o)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

// outsider sends requests to a store from outside its process.
func outsider(t *testing.T, s *Store) *world { return &world{t: t, httpAddr: s.ck.Self().IP} }

func expectValue(t *testing.T, s *Store, key, want string) {
	t.Helper()
	if v, err := s.Client().Get(t.Context(), key); err != nil || string(v.Data) != want {
		t.Fatalf("%s is %q, want %q: %v", key, v.Data, want, err)
	}
}

func TestStoreWithoutOptionsWorksAlone(t *testing.T) {
	t.Parallel()
	starting, cancel := context.WithCancel(t.Context())
	s, err := Start(starting, onFreePorts(t), Options{RedisAddr: ":0"})
	cancel()
	must(t, err)
	defer s.Close()
	_, err = s.Client().Set(t.Context(), "greeting", []byte("hello"))
	must(t, err)
	if err := s.Start(t.Context()); err == nil {
		t.Error("the store started twice")
	}
	for path, want := range map[string]string{"/v1/kv/greeting": "hello", "/metrics": "kvstore_partitions_served", "/": "<html"} {
		if got := nodehttp.Get(s.ck.Self().IP, path); !strings.Contains(got, want) {
			t.Errorf("GET %s lacks %q: %.200s", path, want, got)
		}
	}
	redis, err := net.Dial("tcp", s.ck.Self().Services[RedisService])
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

func TestDefaultsMakeAFirstNodeOnLoopback(t *testing.T) {
	o := Options{DataDir: t.TempDir()}
	got := embed(t, clusterkit.Options{}, o).ClusterKit().Options() // it does not listen
	if got.NodeID != "node-1" || got.HTTPAddr != "127.0.0.1:8080" || got.RaftAddr != "127.0.0.1:9001" || !got.Grow || got.DataDir != o.DataDir {
		t.Errorf("the options are %+v", got)
	}
	if withDefaults(clusterkit.Options{Bootstrap: true, Config: &clusterkit.Config{MinInSync: 2}}).Grow {
		t.Error("a cluster that asks for two copies accepts writes with one")
	}
}

func TestOnlyTheOwnClientNeedsNoCredentials(t *testing.T) {
	t.Parallel()
	control := onFreePorts(t)
	control.Token = identity.NewToken()
	s := embed(t, control, Options{})
	s.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		_, err := s.Client().Set(r.Context(), "visited", []byte(r.URL.Path))
		fmt.Fprint(w, "application: ", err)
	})
	must(t, s.Start(t.Context()))
	if _, got := outsider(t, s).send(identity.Login{}, "POST /shop", nil); got != "application: <nil>" {
		t.Errorf("the route of the application answers %q", got)
	}
	if status, _ := outsider(t, s).send(identity.Login{}, "POST /shop", nil, "Sec-Fetch-Site", "cross-site"); status != http.StatusForbidden {
		t.Errorf("a page of another site gets status %d", status)
	}
	for _, request := range []string{"GET /v1/kv/visited", "GET /%761/kv/visited", "GET /cluster", "GET /metrics", "POST /moves/pause", "GET /internal/clock"} {
		if status, got := outsider(t, s).send(identity.Login{}, request, nil); status != http.StatusUnauthorized && status != http.StatusForbidden {
			t.Errorf("%s without credentials: %d %.100s", request, status, got)
		}
	}
	must(t, s.ck.SetToken(identity.NewToken()))
	expectValue(t, s, "visited", "/shop")
}

func TestApplicationCannotTakeAPathOfTheStore(t *testing.T) {
	var described struct{ Paths map[string]json.RawMessage }
	must(t, json.Unmarshal(clusterkit.OpenAPI(), &described))
	patterns := []string{"GET /{$}", "PUT /v1/kv/{key}", "/console/", "/internal/", "/metrics"}
	for path := range described.Paths {
		patterns = append(patterns, path)
	}
	for _, pattern := range patterns {
		func() {
			defer func() {
				if said := fmt.Sprint(recover()); !strings.Contains(said, "choose a path") {
					t.Errorf("%s: %s", pattern, said)
				}
			}()
			new(application).handle(pattern, http.NotFound)
		}()
	}
}

func TestCloseLetsAHandlerFinishItsWrite(t *testing.T) {
	t.Parallel()
	s := embed(t, onFreePorts(t), Options{})
	closed := make(chan error, 1)
	s.HandleFunc("GET /other", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "running") })
	s.HandleFunc("POST /last", func(w http.ResponseWriter, r *http.Request) {
		go func() { closed <- s.Close() }()
		nodehttp.Await(t, "the refusal of new requests", func() bool { return nodehttp.Get(r.Host, "/other") == "" })
		_, err := s.Client().Set(r.Context(), "last", nil)
		fmt.Fprint(w, err)
	})
	must(t, s.Start(t.Context()))
	if _, got := outsider(t, s).send(identity.Login{}, "POST /last", nil); got != "<nil>" {
		t.Errorf("the write returns %s", got)
	}
	must(t, <-closed)
}

func TestNewNamesTheOptionToFix(t *testing.T) {
	for want, change := range map[string]func(*clusterkit.Options, *Options){
		"DataDir: it is empty": func(c *clusterkit.Options, _ *Options) { c.DataDir = "" },
		"only one of them":     func(_ *clusterkit.Options, o *Options) { o.DataDir = t.TempDir() },
		"NodeID":               func(c *clusterkit.Options, _ *Options) { c.JoinAddr = freeport.Addr(t) },
		"HTTPAddr":             func(c *clusterkit.Options, _ *Options) { c.HTTPAddr = "0.0.0.0:0" },
		"RedisAddr":            func(_ *clusterkit.Options, o *Options) { o.RedisAddr, o.Anonymous = "0.0.0.0:0", true },
		"RedisClusterAddr":     func(_ *clusterkit.Options, o *Options) { o.RedisClusterAddr = "6379" },
		"VolatileStore":        func(c *clusterkit.Options, _ *Options) { c.VolatileStore = true },
		"Insecure":             func(c *clusterkit.Options, _ *Options) { c.Insecure, c.Token = true, identity.NewToken() },
	} {
		control, o := onFreePorts(t), Options{}
		change(&control, &o)
		if _, err := New(control, o); !errors.Is(err, clusterkit.ErrOptions) || !strings.Contains(err.Error(), want) {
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
	if _, err := Start(t.Context(), control, Options{RedisAddr: used.Addr().String()}); err == nil || !strings.Contains(err.Error(), "RedisAddr") {
		t.Errorf("a start on a used port returns %v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Start(ended, control, Options{}); !errors.Is(err, context.Canceled) {
		t.Errorf("an interrupted start returns %v", err)
	}
	embed(t, control, Options{})
}

func TestStoreGrowsAndSurvivesItsFirstNode(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	first := onFreePorts(t)
	first.Token, first.HTTPAddr, first.Config = identity.NewToken(), freeport.Addr(t), &clusterkit.Config{PartitionCount: 3}
	stores := []*Store{embed(t, first, Options{})}
	must(t, stores[0].Start(t.Context()))
	_, err := stores[0].Client().Set(t.Context(), "key", []byte("alone"))
	must(t, err)
	for _, id := range []string{"node-2", "node-3"} {
		control := onFreePorts(t)
		control.NodeID, control.JoinAddr, control.Token = id, first.HTTPAddr, first.Token
		s := embed(t, control, Options{})
		must(t, s.Start(t.Context()))
		expectValue(t, s, "key", "alone")
		stores = append(stores, s)
	}
	nodehttp.Await(t, "a primary on each node", func() bool {
		primaries := map[string]bool{}
		for _, p := range stores[0].ck.Map().Partitions {
			primaries[p.Primary] = len(p.InSync) == 3
		}
		return primaries["node-1"] && primaries["node-2"] && primaries["node-3"] && voters(t, stores[0], first.Token) == 3
	})
	must(t, stores[0].Close())
	_, err = stores[1].Client().Set(t.Context(), "key", []byte("two"))
	must(t, err)
	again := embed(t, first, Options{})
	must(t, again.Start(t.Context()))
	expectValue(t, again, "key", "two")
}

func voters(t *testing.T, s *Store, token string) int {
	_, stats := outsider(t, s).send(identity.Login{JoinToken: token}, "GET /consensus/stats", nil)
	return strings.Count(stats, `"voter":true`)
}

func TestStoreWithAFailedDiskLetsOthersTakeOver(t *testing.T) {
	t.Parallel()
	s, err := Start(t.Context(), onFreePorts(t), Options{})
	must(t, err)
	defer s.Close()
	broken := errors.New("the disk is broken")
	s.node.core.Engine.Fail(broken)
	nodehttp.Await(t, "the end of the session", func() bool { return s.ck.Err() != nil })
	if err := s.Wait(t.Context()); !errors.Is(err, broken) {
		t.Errorf("Wait returns %v", err)
	}
}
