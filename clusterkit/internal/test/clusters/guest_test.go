package clusters_test

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// responseHead is a response without its body.
type responseHead struct {
	Status     string
	StatusCode int
	Header     http.Header
}

// exchange returns the response with its body.
func exchange(t *testing.T, client *http.Client, method, url string, header ...string) (responseHead, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	succeeds(t, err)
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	req.Host = req.Header.Get("Host")
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	succeeds(t, err)
	return responseHead{Status: resp.Status, StatusCode: resp.StatusCode, Header: resp.Header}, string(body)
}

// viaPrimary forwards to the primary of "key", which calls the handler.
func viaPrimary(ck *clusterkit.ClusterKit, handler http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if partition, err := ck.GetPartition("key"); err != nil || !ck.IsPrimary(partition) {
			ck.Forward(w, r, partition)
			return
		}
		handler(w, r)
	})
}

func TestForwardSendsTheClientsPathAndNeverReachesTheClusterAPI(t *testing.T) {
	config := clustertest.Config{Prepare: func(ck *clusterkit.ClusterKit) {
		echo := viaPrimary(ck, func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.URL.RequestURI()) })
		ck.HandleFunc("/api/", http.StripPrefix("/api", echo).ServeHTTP)
		ck.HandleFunc("/rewrite/{path...}", func(w http.ResponseWriter, r *http.Request) {
			r.URL.Path, r.RequestURI = "/"+r.PathValue("path"), ""
			echo.ServeHTTP(w, r)
		})
		clusterkit.NewEndpoint(ck, "internal", func(context.Context, struct{}) (struct{}, error) { return struct{}{}, nil })
	}}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		base := "http://" + forwarder(t, c).GetMyNodeID() + ":8080"
		for _, path := range []string{"/nodes/node-3", "/a%2Fb?q=%zz"} {
			if resp, body := exchange(t, c.HTTPClient(), http.MethodDelete, base+"/api"+path); resp.StatusCode != http.StatusOK || body != path {
				t.Errorf("%s: %s, %q", path, resp.Status, body)
			}
		}
		mounted := httptest.NewRecorder()
		http.StripPrefix("/v2", forwarder(t, c).Handler()).ServeHTTP(mounted, httptest.NewRequest(http.MethodGet, "/v2/api/users", nil))
		if body := mounted.Body.String(); body != "/users" {
			t.Errorf("below a prefix of another server: %q", body)
		}
		for _, path := range []string{"/moves/pause", "/cluster/join", "/clusterkit/endpoints/internal"} {
			if resp, body := exchange(t, c.HTTPClient(), http.MethodPost, base+"/rewrite"+path); resp.StatusCode != http.StatusForbidden {
				t.Errorf("%s: %s, %q", path, resp.Status, body)
			}
		}
	})
}

type gzipWriter struct {
	http.ResponseWriter
	io.Writer
}

func (w gzipWriter) Write(data []byte) (int, error) { return w.Writer.Write(data) }

func TestForwardBelowMiddlewareReturnsTheResponseOfThePrimary(t *testing.T) {
	middleware := func(nodeID string, next http.Handler) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Access-Control-Allow-Origin", "*")
			w.Header().Add("Vary", "Origin")
			w.Header().Set("X-Served-By", nodeID)
			http.SetCookie(w, &http.Cookie{Name: "session", Value: nodeID})
			if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
				w.Header().Set("Content-Encoding", "gzip")
				compressed := gzip.NewWriter(w)
				defer compressed.Close()
				w = gzipWriter{w, compressed}
			}
			next.ServeHTTP(w, r)
		}
	}
	config := clustertest.Config{Prepare: func(ck *clusterkit.ClusterKit) {
		hello := viaPrimary(ck, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "hello") })
		ck.HandleFunc("/hello", middleware(ck.GetMyNodeID(), hello))
	}}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		for _, header := range [][]string{nil, {"Accept-Encoding", "identity"}} { // Go's client asks for gzip by default
			var responses []string
			for _, id := range []string{c.WaitPrimary("key"), forwarder(t, c).GetMyNodeID()} {
				resp, body := exchange(t, c.HTTPClient(), http.MethodGet, "http://"+id+":8080/hello", header...)
				resp.Header.Del("Content-Type") // net/http guesses it from the compressed bytes
				responses = append(responses, fmt.Sprint(resp.Header, body))
			}
			if responses[0] != responses[1] {
				t.Errorf("the primary sends %s, and the other node %s", responses[0], responses[1])
			}
		}
	})
}

// withSlowRoute runs a test with a request in flight, whose handler takes this long or ends with its context.
func withSlowRoute(t *testing.T, duration time.Duration, test func(t *testing.T, ck *clusterkit.ClusterKit, response func() string)) {
	began := make(chan struct{}, 1)
	config := clustertest.Config{Prepare: func(ck *clusterkit.ClusterKit) {
		ck.HandleFunc("/slow", func(w http.ResponseWriter, r *http.Request) {
			began <- struct{}{}
			select {
			case <-time.After(duration):
				_, _ = io.WriteString(w, "done")
			case <-r.Context().Done():
			}
		})
	}}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		result := make(chan string, 1)
		go func() {
			defer close(result)
			if resp, err := c.HTTPClient().Get("http://node-2:8080/slow"); err == nil {
				body, _ := io.ReadAll(resp.Body)
				_ = resp.Body.Close()
				result <- string(body)
			}
		}()
		c.Eventually("the request", func() bool { return len(began) > 0 })
		test(t, c.Node("node-2"), func() string { return <-result })
	})
}

func TestShutdownGivesRequestsTheTimeOfItsContext(t *testing.T) {
	for _, tt := range []struct {
		request, timeout, took time.Duration
		want                   error
		response               string
	}{
		{3 * time.Second, 30 * time.Second, 3 * time.Second, nil, "done"},
		{20 * time.Second, 30 * time.Second, 20 * time.Second, nil, "done"},
		{time.Hour, 2 * time.Second, 2 * time.Second, context.DeadlineExceeded, ""},
	} {
		withSlowRoute(t, tt.request, func(t *testing.T, ck *clusterkit.ClusterKit, response func() string) {
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
			defer cancel()
			err := ck.Shutdown(ctx)
			took := time.Since(began)
			if got := response(); !errors.Is(err, tt.want) || got != tt.response || (took-tt.took).Abs() > 600*time.Millisecond {
				t.Errorf("%+v: %v after %s, with the response %q", tt, err, took, got)
			}
		})
	}
}

func TestAnEndlessRequestIsNoErrorOfStop(t *testing.T) {
	withSlowRoute(t, time.Hour, func(t *testing.T, ck *clusterkit.ClusterKit, response func() string) {
		succeeds(t, ck.Stop())
		if got := response(); got != "" {
			t.Errorf("the response is %q", got)
		}
	})
}

func TestARouteForAllPathsGetsThoseThatTheClusterAPILacks(t *testing.T) {
	const answer = "application"
	config := clustertest.Config{Nodes: 1, Prepare: func(ck *clusterkit.ClusterKit) {
		ck.HandleFunc("/{path...}", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, answer) })
	}}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		for path, isOwn := range map[string]bool{
			"/items/1": true, "/nodesets": true, "/health/database": true,
			"/health": false, "/nodes": false, "//nodes": false, "/items/../nodes": false, "/readyz": false,
		} {
			resp, body := exchange(t, c.HTTPClient(), http.MethodGet, "http://node-1:8080"+path)
			if resp.StatusCode != http.StatusOK || (body == answer) != isOwn {
				t.Errorf("%s: %s: %.100s", path, resp.Status, body)
			}
		}
	})
}
