package kvstore_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
)

func TestAStoreLeavesNoMetricsBehind(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	control := onFreePorts(t)
	control.Registerer = registry
	expectEmpty := func(after string) {
		t.Helper()
		if families, err := registry.Gather(); err != nil || len(families) > 0 {
			t.Fatalf("%d metrics are left after %s: %v", len(families), after, err)
		}
	}
	for range 2 {
		s, err := kvstore.Start(t.Context(), control, kvstore.Options{})
		must(t, err)
		must(t, s.Close())
		expectEmpty("Close")
	}

	used, err := net.Listen("tcp", freeport.Addr(t))
	must(t, err)
	defer used.Close()
	if _, err := kvstore.Start(t.Context(), control, kvstore.Options{RedisAddr: used.Addr().String()}); err == nil {
		t.Fatal("the store has started on a used port")
	}
	expectEmpty("a failed start")
}

func TestShutdownGivesARouteTheTimeOfItsContext(t *testing.T) {
	for _, tt := range []struct {
		request, timeout time.Duration
		want             error
		response         string
	}{
		{20 * time.Second, 30 * time.Second, nil, "<nil>"},
		{time.Hour, 3 * time.Second, context.DeadlineExceeded, "canceled"},
	} {
		synctest.Test(t, func(t *testing.T) {
			entered := make(chan struct{})
			w := startWithRoutes(t, func(s *kvstore.Store) {
				s.HandleFunc("POST /slow", func(w http.ResponseWriter, r *http.Request) {
					close(entered)
					select {
					case <-time.After(tt.request):
						_, err := s.Client().Set(r.Context(), "last", nil)
						fmt.Fprint(w, err)
					case <-r.Context().Done():
						fmt.Fprint(w, "canceled")
					}
				})
			})
			response := make(chan string, 1)
			go func() {
				_, text := w.Send(anonymous, "POST /slow", nil)
				response <- text
			}()
			<-entered
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
			defer cancel()
			err := w.Store.Shutdown(ctx)
			if took, got := time.Since(began), <-response; !errors.Is(err, tt.want) || took > tt.timeout || got != tt.response {
				t.Errorf("%+v: %v after %s, with the response %q", tt, err, took, got)
			}
			must(t, w.Store.Close())
		})
	}
}

func TestOnlyTheApplicationsRoutesTrustItsOrigins(t *testing.T) {
	t.Parallel()
	control := onFreePorts(t)
	control.TrustedOrigins = []string{"https://app.example.com"}
	s := embed(t, control, kvstore.Options{})
	s.HandleFunc("/own", func(http.ResponseWriter, *http.Request) {})
	must(t, s.Start(t.Context()))
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for _, tt := range []struct {
		header, value string
		ownAllowed    bool
	}{
		{"Origin", "https://app.example.com", true},
		{"Origin", "https://evil.example.com", false},
		{"Host", "app.example.com", true},
		{"Host", "evil.example.com", false},
		{protocol.ForwardedHeader, "node-2", true},
	} {
		for path, want := range map[string]bool{"/own": tt.ownAllowed, "/moves/pause": false, "/v1/batch": false} {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+s.ClusterKit().Self().IP+path, nil)
			must(t, err)
			req.Header.Set(tt.header, tt.value)
			req.Host = req.Header.Get("Host")
			resp, err := client.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			must(t, resp.Body.Close())
			if (resp.StatusCode != http.StatusForbidden) != want {
				t.Errorf("%s with %s %s: %s", path, tt.header, tt.value, resp.Status)
			}
		}
	}
}
