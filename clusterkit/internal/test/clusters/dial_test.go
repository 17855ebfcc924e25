package clusters_test

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// replaceablePort is the HTTP port of a node with ExternalHTTP, on which a test can let
// something else answer.
type replaceablePort struct {
	server  *httptest.Server
	handler atomic.Pointer[http.Handler]
	// requests counts those for the application.
	requests atomic.Int64
}

func newReplaceablePort(t *testing.T) *replaceablePort {
	p := new(replaceablePort)
	p.server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/work" {
			p.requests.Add(1)
			return
		}
		(*p.handler.Load()).ServeHTTP(w, r)
	}))
	t.Cleanup(p.server.Close)
	return p
}

func (p *replaceablePort) addr() string { return p.server.Listener.Addr().String() }

func (p *replaceablePort) replace(h http.Handler) {
	p.handler.Store(&h)
	p.server.CloseClientConnections()
}

func startOnLoopback(t *testing.T, o clusterkit.Options) *clusterkit.ClusterKit {
	t.Helper()
	o.RaftAddr = "127.0.0.1:0"
	o.DataDir = testdisk.TempDir(t)
	ck, err := clusterkit.NewClusterKit(o)
	succeeds(t, err)
	t.Cleanup(func() { succeeds(t, ck.Stop()) })
	succeeds(t, ck.Start())
	succeeds(t, ck.Ready(t.Context()))
	return ck
}

func postWork(dial dialFunc, addr string) error {
	client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	resp, err := client.Post("http://"+addr+"/work", "", nil)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

func TestOnlyTheIntendedNodeGetsARequest(t *testing.T) {
	port := newReplaceablePort(t)
	config := &clusterkit.Config{PartitionCount: 1, ReplicationFactor: 1}
	intended := startOnLoopback(t, clusterkit.Options{NodeID: "node-1", HTTPAddr: port.addr(), ExternalHTTP: true, Bootstrap: true, Config: config})
	port.handler.Store(new(intended.Handler()))
	port.server.Start()
	caller := startOnLoopback(t, clusterkit.Options{NodeID: "node-2", HTTPAddr: "127.0.0.1:0", JoinAddr: port.addr()})
	external := startOnLoopback(t, clusterkit.Options{NodeID: "node-3", HTTPAddr: "127.0.0.1:1", ExternalHTTP: true, JoinAddr: port.addr()})
	unrelated := startOnLoopback(t, clusterkit.Options{NodeID: "node-1", HTTPAddr: "127.0.0.1:0", Bootstrap: true, Config: config})
	await.True(t, "a primary", func() bool { return caller.Map().Partitions[0].Primary == "node-1" })

	stopping := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		intended.Handler().ServeHTTP(w, r)
	})
	fork := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(map[string]any{"node": intended.Self(), "cluster_uuid": "of the fork"})
	})
	webServer := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "It works!")
	})

	for _, c := range []struct {
		name    string
		answers http.Handler
		// refusal is a part of the error, if there is one.
		refusal string
	}{
		{"the node", intended.Handler(), ""},
		{"the node while it stops", stopping, ""},
		{"another cluster", unrelated.Handler(), "another cluster"},
		{"a fork", fork, "another cluster"},
		{"another node", external.Handler(), `"node-3/`},
		{"a web server", webServer, "not a node"},
	} {
		port.replace(c.answers)
		for name, dial := range map[string]dialFunc{"DialNode": caller.DialNode, "DialContext": caller.DialContext} {
			before := port.requests.Load()
			err := postWork(dial, port.addr())
			arrived := port.requests.Load() > before
			if arrived != (c.refusal == "") || !arrived && !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("%s to %s: arrived %t, error %v, want refusal %q", name, c.name, arrived, err, c.refusal)
			}
		}
	}

	// Another cluster takes the port right after the stopping node has named itself.
	port.replace(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		port.handler.Store(new(unrelated.Handler()))
		stopping.ServeHTTP(w, r)
	}))
	before := port.requests.Load()
	if err := postWork(caller.DialNode, port.addr()); err == nil || port.requests.Load() > before {
		t.Errorf("the successor of a stopping node has got the request: %v", err)
	}

	// The server of an application may hide the routes of ClusterKit.
	port.replace(http.NotFoundHandler())
	succeeds(t, postWork(external.DialContext, port.addr()))
	if postWork(external.DialNode, port.addr()) == nil {
		t.Error("DialNode has accepted a server that names no node")
	}
	// Other ports need not speak HTTP.
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	succeeds(t, err)
	defer silent.Close()
	conn, err := caller.DialContext(t.Context(), "tcp", silent.Addr().String())
	succeeds(t, err)
	succeeds(t, conn.Close())
	if _, err := caller.DialNode(t.Context(), "tcp", silent.Addr().String()); err == nil {
		t.Error("DialNode has connected to an address that is not in the map")
	}
}

func TestForwardReachesNoOtherClusterAtThePrimarysAddress(t *testing.T) {
	e := &executions{count: map[string]int{}}
	config := withOneCopy(2)
	config.Prepare = e.routes
	config.Options = func(o *clusterkit.Options) {
		if strings.HasSuffix(o.DataDir, "node-2") && e.count["replaced"] > 0 {
			o.DataDir += "-unrelated"
			o.JoinAddr = ""
			o.Bootstrap = true
		}
	}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		key := "k"
		for c.WaitPrimary(key) != "node-2" {
			key += "k"
		}
		partition, err := c.Node("node-1").GetPartition(key)
		succeeds(t, err)
		c.Kill("node-2")
		e.count["replaced"] = 1
		c.Restart("node-2")
		answer := httptest.NewRecorder()
		c.Node("node-1").Forward(answer, httptest.NewRequest(http.MethodPost, "/execute?id="+key, nil), partition)
		if answer.Code != http.StatusServiceUnavailable || e.count[key] != 0 {
			t.Errorf("status %d and %d executions in the other cluster: %s", answer.Code, e.count[key], answer.Body)
		}
	})
}
