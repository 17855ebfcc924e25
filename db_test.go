package clusterkit_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/gob"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/boltstorage"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newDBCluster starts a single node with a DB.
func newDBCluster(t *testing.T, options func(*clusterkit.Options)) (c *clustertest.Cluster, db *clusterkit.DB) {
	c = clustertest.New(t, clustertest.Config{
		Nodes:   1,
		Cluster: clusterkit.Config{PartitionCount: 2, ReplicationFactor: 1},
		Options: options,
		Prepare: func(ck *clusterkit.ClusterKit) {
			var err error
			db, err = boltstorage.OpenDB(ck)
			must(t, err)
		},
	})
	return c, db
}

// scrape returns the value of a series whose name begins with clusterkit_db_.
func scrape(t *testing.T, ck *clusterkit.ClusterKit, series string) float64 {
	t.Helper()
	w := httptest.NewRecorder()
	ck.Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil))
	_, rest, _ := strings.Cut(w.Body.String(), "\nclusterkit_db_"+series+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	if err != nil {
		t.Fatalf("there is no series %s", series)
	}
	return value
}

func TestTheMetricsShowTheCallsAndTheSizeOfADB(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, db := newDBCluster(t, nil)
		ck := c.Node("node-1")
		ctx := t.Context()
		canceled, cancel := context.WithCancel(ctx)
		cancel()

		must(t, db.Write(ctx, clusterkit.Item{Key: "large", Value: make([]byte, 1<<20)}))
		_ = db.Write(ctx, clusterkit.Item{})
		_, _, _ = db.Read(ctx, "missing")
		_, _, _ = db.Read(canceled, "large")
		_, _ = db.ReadMany(ctx, "large", "missing")
		_ = db.Update(ctx, "large", func(item clusterkit.Item, _ bool) (clusterkit.Item, error) {
			<-time.After(500 * time.Millisecond)
			return item, errors.New("no change")
		})
		for _, err := range db.Scan(ctx, clusterkit.Range{}) {
			if err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Minute)
		}
		for series, want := range map[string]float64{
			`operations_total{operation="write",result="ok"}`:         1,
			`operations_total{operation="write",result="refused"}`:    1,
			`operations_total{operation="read",result="ok"}`:          1,
			`operations_total{operation="read",result="unavailable"}`: 1,
			`operations_total{operation="read_many",result="ok"}`:     1,
			`operations_total{operation="update",result="aborted"}`:   1,
			`operations_total{operation="scan",result="ok"}`:          1,
			`operation_duration_seconds_sum{operation="update"}`:      0.5,
			`operation_duration_seconds_sum{operation="scan"}`:        0,
		} {
			if got := scrape(t, ck, series); got != want {
				t.Errorf("%s is %v, want %v", series, got, want)
			}
		}

		full := scrape(t, ck, "size_bytes")
		must(t, db.Write(ctx, clusterkit.Item{Key: "large", Deleted: true}))
		if empty := scrape(t, ck, "size_bytes"); full < 1<<20 || full > 2<<20 || empty > 1<<19 {
			t.Errorf("the size is %v with an item of 1 MiB, and %v without it", full, empty)
		}
	})
}

// newAdminRequests returns a request of kvctl for each route of the DB.
func newAdminRequests(ctx context.Context, t *testing.T, base, cluster string) (requests []*http.Request) {
	for path, body := range map[string]any{
		protocol.DBReadPath:   "key",
		protocol.DBScanPath:   protocol.DBScan{},
		protocol.DBCreatePath: []protocol.DBItem{{Key: "key"}},
	} {
		var encoded bytes.Buffer
		must(t, gob.NewEncoder(&encoded).Encode(body))
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, base+path, &encoded)
		must(t, err)
		r.Header.Set(kvwire.HeaderCluster, cluster)
		requests = append(requests, r)
	}
	return requests
}

func TestWithATokenOnlyItsHoldersReachTheDB(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const token = "the-token-of-an-application"
		c, _ := newDBCluster(t, func(o *clusterkit.Options) {
			o.Token = token
			o.Insecure = true
		})
		keyring, err := identity.NewKeyring("", nil, token)
		must(t, err)
		consoleToken, err := keyring.Authority().ConsoleToken()
		must(t, err)
		holder := &http.Transport{DialContext: c.Dial, DisableKeepAlives: true}
		_, err = identity.Login{JoinToken: token}.Prepare(holder)
		must(t, err)
		other := &http.Transport{DialContext: c.Dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}

		for _, test := range []struct {
			name, scheme, header, value string
			transport                   *http.Transport
			want                        int
		}{
			{"the join token", "http", "Accept", "*/*", holder, http.StatusOK},
			{"another cluster", "http", kvwire.HeaderCluster, "other", holder, http.StatusServiceUnavailable},
			{"a request that a node forwards", "http", protocol.ForwardedHeader, "1", holder, http.StatusForbidden},
			{"the console token", "https", "Authorization", "Bearer " + consoleToken, other, http.StatusForbidden},
			{"no token", "http", "Accept", "*/*", other, http.StatusForbidden},
		} {
			for _, r := range newAdminRequests(t.Context(), t, test.scheme+"://node-1:8080", c.Map().ClusterUUID) {
				r.Header.Set(test.header, test.value)
				resp, err := test.transport.RoundTrip(r)
				must(t, err)
				must(t, resp.Body.Close())
				if resp.StatusCode != test.want {
					t.Errorf("%s: %s has the status %d, want %d", test.name, r.URL.Path, resp.StatusCode, test.want)
				}
			}
		}
	})
}

func TestWithoutATokenOnlyLocalToolsReachTheDB(t *testing.T) {
	loopback := func(o *clusterkit.Options) { o.HTTPAddr = "127.0.0.1:8080" }
	external := func(o *clusterkit.Options) {
		loopback(o)
		o.ExternalHTTP = true
	}
	for _, test := range []struct {
		name    string
		options func(*clusterkit.Options)
		// arrival is the address at which the request reaches the node.
		arrival, host, header string
		want                  int
	}{
		{"a local tool", loopback, "127.0.0.1", "localhost", "Accept", http.StatusOK},
		{"a browser", loopback, "127.0.0.1", "localhost", "Origin", http.StatusForbidden},
		{"a reverse proxy", loopback, "127.0.0.1", "localhost", "X-Forwarded-For", http.StatusForbidden},
		{"DNS rebinding", loopback, "127.0.0.1", "example.com", "Accept", http.StatusForbidden},
		{"another server with the handler", loopback, "192.0.2.1", "localhost", "Accept", http.StatusForbidden},
		{"Insecure", func(o *clusterkit.Options) { o.Insecure = true }, "127.0.0.1", "localhost", "Accept", http.StatusForbidden},
		{"ExternalHTTP", external, "127.0.0.1", "localhost", "Accept", http.StatusForbidden},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := newDBCluster(t, test.options)
				ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(test.arrival)})
				for _, r := range newAdminRequests(ctx, t, "http://"+test.host, c.Map().ClusterUUID) {
					r.Header.Set(test.header, "http://localhost")
					w := httptest.NewRecorder()
					c.Node("node-1").Handler().ServeHTTP(w, r)
					if w.Code != test.want {
						t.Errorf("%s has the status %d, want %d: %s", r.URL.Path, w.Code, test.want, w.Body)
					}
				}
			})
		})
	}
}
