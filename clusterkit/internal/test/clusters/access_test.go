package clusters_test

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
)

// onLoopback starts a node with the route /own on real ports, and returns its URL.
func onLoopback(t *testing.T, o clusterkit.Options) string {
	t.Helper()
	o.NodeID, o.HTTPAddr, o.RaftAddr, o.DataDir = "node-1", ":0", ":0", t.TempDir()
	o.Bootstrap, o.Logger = true, slog.New(slog.DiscardHandler)
	var external net.Listener
	if o.ExternalHTTP {
		var err error
		external, err = net.Listen("tcp", "127.0.0.1:0")
		succeeds(t, err)
		o.HTTPAddr = external.Addr().String()
	}
	ck, err := clusterkit.NewClusterKit(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { succeeds(t, ck.Stop()) })
	ck.HandleFunc("/own", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	clusterkit.NewEndpoint(ck, "call", func(context.Context, struct{}) (struct{}, error) { return struct{}{}, nil })
	if o.ExternalHTTP {
		server := &http.Server{Handler: ck.Handler(), ReadHeaderTimeout: time.Second}
		secured := ck.SecureHTTP(server, external)
		go func() { _ = server.Serve(secured) }()
		t.Cleanup(func() { _ = server.Close() })
	}
	succeeds(t, ck.StartInBackground())
	return "http://" + ck.Self().IP
}

// expectAccess sends each request, and demands status 403 for exactly those that are false.
func expectAccess(t *testing.T, base string, header []string, allowed map[string]bool) {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for request, want := range allowed {
		method, path, _ := strings.Cut(request, " ")
		if resp, body := exchange(t, client, method, base+path, header...); (resp.StatusCode != http.StatusForbidden) != want {
			t.Errorf("%s with %q: %s, %.200s", request, header, resp.Status, body)
		}
	}
}

func TestATokenProtectsTheAPIOnLoopback(t *testing.T) {
	for _, external := range []bool{false, true} {
		t.Run("", func(t *testing.T) {
			t.Parallel()
			base := onLoopback(t, clusterkit.Options{Token: "a token of more than 16 bytes", ExternalHTTP: external})
			expectAccess(t, base, nil, map[string]bool{
				"POST /moves/pause": false, "PUT /cluster/replication-factor": false, "GET /metadata": false,
				"GET /clusterkit/debug/settings": false, "POST /clusterkit/endpoints/call": false,
				"GET /readyz": true, "GET /health": true, "GET /metrics": true, "POST /own": true,
			})
			expectAccess(t, base, []string{"Host", "app.example.com"}, map[string]bool{"POST /own": true})
		})
	}
}

func TestANodeOnLoopbackRefusesThePagesOfOtherSites(t *testing.T) {
	t.Parallel()
	base := onLoopback(t, clusterkit.Options{HostNames: "admin.example.com", TrustedOrigins: []string{"HTTPS://App.example.com:443/"}})
	_, cluster := exchange(t, &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}, http.MethodGet, base+"/health/detailed")
	var health struct {
		ClusterUUID string `json:"cluster_uuid"`
	}
	succeeds(t, json.Unmarshal([]byte(cluster), &health))
	expect := func(header []string, allowed map[string]bool) {
		expectAccess(t, base, append(header, peer.ClusterHeader, health.ClusterUUID), allowed)
	}
	all := func(own, others bool) map[string]bool {
		return map[string]bool{"POST /own": own, "POST /moves/pause": others, "POST /cluster/join": others, "POST /clusterkit/endpoints/call": others}
	}
	expect(nil, all(true, true))
	expect([]string{"Host", "admin.example.com", "Origin", "http://admin.example.com"}, all(true, true))
	expect([]string{"Host", "evil.example.com", "Origin", "http://evil.example.com"}, all(false, false))
	expect([]string{"Host", "evil.example.com"}, map[string]bool{"GET /own": false, "GET /metadata": false, "GET /readyz": true})
	expect([]string{"Origin", "https://evil.example.com", "Sec-Fetch-Site", "cross-site"}, all(false, false))
	expect([]string{"Origin", "https://app.example.com", "Sec-Fetch-Site", "cross-site"}, all(true, false))
	expect([]string{"Host", "app.example.com"}, all(true, false))
}

func TestAnInvalidOriginNamesTheOption(t *testing.T) {
	for _, origin := range []string{"", "app.example.com", "https://app.example.com/path", "https://*.example.com", "https://a.example.com, https://b.example.com"} {
		err := clusterkit.Options{NodeID: "a", HTTPAddr: ":1", RaftAddr: ":2", DataDir: "data", TrustedOrigins: []string{origin}}.Validate()
		if !errors.Is(err, clusterkit.ErrOptions) || !strings.Contains(err.Error(), "TrustedOrigins") {
			t.Errorf("%q: %v", origin, err)
		}
	}
}

func TestRunEndsWithItsContextDuringTheStart(t *testing.T) {
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{NodeID: "a", HTTPAddr: ":0", RaftAddr: ":0", DataDir: t.TempDir(), Bootstrap: true, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	succeeds(t, clusterkit.Run(ctx, ck))
	if ck.Map() != nil {
		t.Error("the node has created a cluster after the end of its context")
	}
}
