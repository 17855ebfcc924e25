package clusters_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// executions counts how often each request was executed, on any node.
type executions struct {
	mu    sync.Mutex
	count map[string]int
}

// routes adds an application that executes each request on the primary of its key.
func (e *executions) routes(ck *clusterkit.ClusterKit) {
	ck.HandleFunc("POST /execute", func(w http.ResponseWriter, r *http.Request) {
		id := r.FormValue("id")
		partition, err := ck.GetPartition(id)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		if !ck.IsPrimary(partition) {
			ck.Forward(w, r, partition)
			return
		}
		e.mu.Lock()
		e.count[id]++
		e.mu.Unlock()
		time.Sleep(rand.N(10 * time.Millisecond))
		_, _ = io.WriteString(w, ck.GetMyNodeID())
	})
}

// Requests go through any node, while primaries move and die. An answered
// request was executed once, and a refused one was not executed. No request was
// executed twice.
func TestForwardExecutesOnce(t *testing.T) {
	e := &executions{count: map[string]int{}}
	inCluster(t, clustertest.Config{Cluster: fourPartitions, Prepare: e.routes}, func(t *testing.T, c *clustertest.Cluster) {
		stop := make(chan struct{})
		status := make([]map[string]int, 4)
		var clients sync.WaitGroup
		for client := range status {
			status[client] = map[string]int{}
			clients.Go(func() {
				for i := 0; ; i++ {
					select {
					case <-stop:
						return
					case <-time.After(rand.N(20 * time.Millisecond)):
					}
					id := fmt.Sprintf("%d/%d", client, i)
					node := fmt.Sprintf("node-%d:8080", 1+rand.N(3))
					resp, err := c.HTTPClient().PostForm("http://"+node+"/execute", url.Values{"id": {id}})
					if err != nil {
						continue // the node that received the request is down
					}
					_ = resp.Body.Close()
					status[client][id] = resp.StatusCode
				}
			})
		}
		time.Sleep(time.Second)
		c.Kill("node-1")
		time.Sleep(3 * time.Second)
		c.Restart("node-1")
		c.WaitReady()
		c.WaitHealthy()
		c.Stop("node-2")
		c.Restart("node-2")
		c.WaitReady()
		c.WaitHealthy()
		close(stop)
		clients.Wait()

		answered := map[int]int{}
		for _, ids := range status {
			for id, status := range ids {
				answered[status]++
				if times := e.count[id]; times > 1 || status == http.StatusOK && times != 1 || status == http.StatusServiceUnavailable && times != 0 {
					t.Errorf("%s was executed %d times, and the answer was %d", id, times, status)
				}
			}
		}
		if answered[http.StatusOK] < 100 || answered[http.StatusNotFound] > 0 {
			t.Errorf("answers by status: %v", answered)
		}
		t.Logf("answers by status: %v", answered)
	})
}

// The primary gets the body that the client has sent, even if a handler before
// Forward has read a form from it.
func TestForwardSendsTheBody(t *testing.T) {
	routes := func(ck *clusterkit.ClusterKit) {
		ck.HandleFunc("/echo/{key}", func(w http.ResponseWriter, r *http.Request) {
			partition, err := ck.GetPartition(r.PathValue("key"))
			if err != nil {
				t.Error(err)
			}
			if r.URL.Query().Has("form") {
				_ = r.FormValue("value")
			}
			if !ck.IsPrimary(partition) {
				ck.Forward(w, r, partition)
				return
			}
			if r.URL.Query().Has("form") {
				_, _ = io.WriteString(w, r.PostFormValue("value"))
				return
			}
			_, _ = io.Copy(w, r.Body)
		})
	}
	inCluster(t, clustertest.Config{Prepare: routes}, func(t *testing.T, c *clustertest.Cluster) {
		for _, node := range c.Nodes() {
			for query, contentType := range map[string]string{"": "text/plain", "?form": "application/x-www-form-urlencoded"} {
				sent, want := "value=a+b&other=c", "value=a+b&other=c"
				if query != "" {
					want = "a b"
				}
				resp, err := c.HTTPClient().Post("http://"+node.Self().IP+"/echo/key"+query, contentType, strings.NewReader(sent))
				if err != nil {
					t.Fatal(err)
				}
				got, err := io.ReadAll(resp.Body)
				_ = resp.Body.Close()
				if err != nil || string(got) != want {
					t.Errorf("through %s%s: %q, %v; want %q", node.GetMyNodeID(), query, got, err, want)
				}
			}
		}
	})
}

// onPrimary runs the handler for the path on the primary of one key.
func onPrimary(path string, handler http.HandlerFunc) clustertest.Config {
	return clustertest.Config{Prepare: func(ck *clusterkit.ClusterKit) {
		ck.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			partition, err := ck.GetPartition("key")
			switch {
			case err != nil:
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			case !ck.IsPrimary(partition):
				ck.Forward(w, r, partition)
			default:
				handler(w, r)
			}
		})
	}}
}

// forwarder returns a node that is not the primary of the test's key.
func forwarder(t *testing.T, c *clustertest.Cluster) *clusterkit.ClusterKit {
	for _, ck := range c.Nodes() {
		if p, err := ck.GetPartition("key"); err == nil && !ck.IsPrimary(p) {
			return ck
		}
	}
	t.Fatal("no node forwards the key")
	return nil
}

// net/http repeats a GET if a reused connection breaks. Forward must not let it
// repeat a request that was executed.
func TestForwardRepeatsNothingThatWasExecuted(t *testing.T) {
	var executed atomic.Int32
	config := onPrimary("/execute", func(_ http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			t.Errorf("%s has a body of %d bytes", r.Method, r.ContentLength)
		}
		if executed.Add(1) == 2 {
			panic(http.ErrAbortHandler) // breaks the connection
		}
	})
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		node := forwarder(t, c)
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost} {
			executed.Store(0)
			for _, want := range []int{http.StatusOK, http.StatusBadGateway} {
				req, err := http.NewRequestWithContext(t.Context(), method, "http://"+node.Self().IP+"/execute", nil)
				if err != nil {
					t.Fatal(err)
				}
				req.Header.Set("Idempotency-Key", "1")
				resp, err := c.HTTPClient().Do(req)
				if err != nil {
					t.Fatal(err)
				}
				_ = resp.Body.Close()
				if resp.StatusCode != want {
					t.Errorf("%s: %s, want %d", method, resp.Status, want)
				}
			}
			if n := executed.Load(); n != 2 {
				t.Errorf("2 requests with %s were executed %d times", method, n)
			}
		}
	})
}

// The handler on the primary sees the request as the client sent it, including
// the headers of a proxy in front of the nodes.
func TestForwardKeepsTheRequest(t *testing.T) {
	sent := map[string]string{"X-Forwarded-Proto": "https", "X-Forwarded-Host": "example.com", "Forwarded": "for=192.0.2.1"}
	const query = "a=1;b=%zz"
	config := onPrimary("/", func(_ http.ResponseWriter, r *http.Request) {
		for name, want := range sent {
			if got := r.Header.Get(name); got != want {
				t.Errorf("%s: %q, want %q", name, got, want)
			}
		}
		if got := r.Header.Get("X-Forwarded-For"); !strings.HasPrefix(got, "192.0.2.1,") {
			t.Errorf("X-Forwarded-For: %q", got)
		}
		if r.URL.RawQuery != query {
			t.Errorf("query: %q, want %q", r.URL.RawQuery, query)
		}
	})
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+forwarder(t, c).Self().IP+"/?"+query, nil)
		if err != nil {
			t.Fatal(err)
		}
		for name, value := range sent {
			req.Header.Set(name, value)
		}
		req.Header.Set("X-Forwarded-For", "192.0.2.1")
		resp, err := c.HTTPClient().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Error(resp.Status)
		}
	})
}

// The primary sees the certificate of the node that has forwarded the request. The client
// must not get the rights of that node.
func TestForwardGivesClientsNoRightsOfNodes(t *testing.T) {
	config := clustertest.Config{
		Options: func(o *clusterkit.Options) { o.Token, o.Insecure = "a token of more than 16 bytes", true },
		Prepare: func(ck *clusterkit.ClusterKit) {
			ck.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
				if partition, err := ck.GetPartition("key"); err != nil || !ck.IsPrimary(partition) {
					ck.Forward(w, r, partition)
					return
				}
				_, _ = fmt.Fprint(w, ck.FromNode(r))
			})
		},
	}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		other := forwarder(t, c)
		asNode := &http.Client{Transport: &http.Transport{DialContext: other.DialContext, DisableKeepAlives: true}}
		for _, tt := range []struct {
			name, node string
			client     *http.Client
			want       string
		}{
			{"a client of the primary", c.WaitPrimary("key"), c.HTTPClient(), "false"},
			{"a client of another node", other.GetMyNodeID(), c.HTTPClient(), "false"},
			{"a node", c.WaitPrimary("key"), asNode, "true"},
		} {
			resp, err := tt.client.Get("http://" + tt.node + ":8080/")
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			if err != nil || string(got) != tt.want {
				t.Errorf("%s: FromNode is %s, %v; want %s", tt.name, got, err, tt.want)
			}
		}
	})
}

// The handler reads the body on both nodes. The primary refuses the first attempt.
func TestForwardAfterTheBodyWasRead(t *testing.T) {
	var attempts atomic.Int32
	config := clustertest.Config{Prepare: func(ck *clusterkit.ClusterKit) {
		ck.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			if partition, err := ck.GetPartition("key"); err != nil || !ck.IsPrimary(partition) || attempts.Add(1)%2 == 1 {
				ck.Forward(w, r, partition)
				return
			}
			_, _ = w.Write(body)
		})
	}}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		for _, tt := range []struct {
			sent, answer string
			status       int
		}{
			{"a value", "a value", http.StatusOK},
			{strings.Repeat("x", 1<<20+1), "put the bytes back", http.StatusInternalServerError},
		} {
			withLength, chunked := strings.NewReader(tt.sent), io.MultiReader(strings.NewReader(tt.sent))
			for _, body := range []io.Reader{withLength, chunked} {
				resp, err := c.HTTPClient().Post("http://"+forwarder(t, c).Self().IP, "text/plain", body)
				if err != nil {
					t.Fatal(err)
				}
				answer, err := io.ReadAll(resp.Body)
				_ = resp.Body.Close()
				if err != nil || resp.StatusCode != tt.status || !strings.Contains(string(answer), tt.answer) {
					t.Errorf("%d bytes in a %T: %s: %.200s, %v", len(tt.sent), body, resp.Status, answer, err)
				}
			}
		}
	})
}

// A connection that changes its protocol, such as a WebSocket, passes through
// the forwarding node. It ends when that node stops.
func TestForwardUpgrades(t *testing.T) {
	config := onPrimary("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Upgrade", "echo")
		w.WriteHeader(http.StatusSwitchingProtocols)
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		_, _ = io.Copy(conn, conn)
	})
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		node := forwarder(t, c)
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+node.Self().IP, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Connection", "Upgrade")
		req.Header.Set("Upgrade", "echo")
		resp, err := c.HTTPClient().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		conn, ok := resp.Body.(io.ReadWriter)
		if !ok {
			t.Fatal(resp.Status)
		}
		echo := make([]byte, 5)
		if _, err := io.WriteString(conn, "hello"); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(conn, echo); err != nil || string(echo) != "hello" {
			t.Errorf("%q, %v", echo, err)
		}
		if err := node.Stop(); err != nil {
			t.Error(err)
		}
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			_, _ = conn.Read(echo)
		}()
		select {
		case <-ended:
		case <-time.After(time.Minute):
			t.Error("the connection has outlived the node")
		}
	})
}

// A web page of another site must not change anything through a route of the application.
func TestHandleFuncRefusesPagesOfOtherSites(t *testing.T) {
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{NodeID: "node-1", HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0", DataDir: t.TempDir(), Bootstrap: true})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := ck.Stop(); err != nil {
			t.Error(err)
		}
	}()
	ck.HandleFunc("/keys", func(http.ResponseWriter, *http.Request) {})
	for site, want := range map[string]int{"": http.StatusOK, "same-origin": http.StatusOK, "cross-site": http.StatusForbidden} {
		r := httptest.NewRequest(http.MethodPost, "/keys", nil)
		r.Header.Set("Sec-Fetch-Site", site)
		w := httptest.NewRecorder()
		ck.Handler().ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("Sec-Fetch-Site %q: status %d, want %d", site, w.Code, want)
		}
	}
}

func TestHandleFuncRefusesEndpointsOfClusterKit(t *testing.T) {
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{NodeID: "node-1", HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0", DataDir: t.TempDir(), Bootstrap: true})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := ck.Stop(); err != nil {
			t.Error(err)
		}
	}()
	ck.HandleFunc("GET /keys", func(http.ResponseWriter, *http.Request) {})
	for _, pattern := range []string{"/health", "POST /cluster/join", "/nodes/node-1", "/metrics"} {
		func() {
			defer func() {
				if r := fmt.Sprint(recover()); !strings.Contains(r, "choose another path") {
					t.Errorf("%s: %s", pattern, r)
				}
			}()
			ck.HandleFunc(pattern, func(http.ResponseWriter, *http.Request) {})
		}()
	}
}
