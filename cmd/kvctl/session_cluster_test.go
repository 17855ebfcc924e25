package main

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// nodeOfCluster starts a node that passes the requests for its cluster to h, and rejects others.
func nodeOfCluster(t *testing.T, uuid func() string, h http.HandlerFunc) (addr string) {
	server := newServer(t, live(h))
	next := server.Config.Handler
	server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		own, expected := uuid(), r.Header.Get(kvwire.HeaderCluster)
		if expected != "" {
			w.Header().Set(kvwire.HeaderCluster, own)
		}
		if expected == "" || expected == kvwire.AnyCluster || expected == own {
			next.ServeHTTP(w, r)
			return
		}
		refuse(w, api.ErrConflict)
	})
	server.Start()
	return server.Listener.Addr().String()
}

func wantBothClusters(t *testing.T, command, endpoints string) {
	t.Helper()
	r := kvctlRun(t, "", append(strings.Fields(command), "--endpoints", endpoints)...)
	if r.code != session.ExitError || !strings.Contains(r.stderr, "uuid-0") || !strings.Contains(r.stderr, "uuid-1") {
		t.Errorf("%s: exit code %d, %s", command, r.code, r.stderr)
	}
}

func TestEndpointsOfTwoClustersAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		forbidden := func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s %s was sent", r.Method, r.URL) }
		first := nodeOfCluster(t, func() string { return "uuid-0" }, forbidden)
		second := nodeOfCluster(t, func() string { return "uuid-1" }, forbidden)
		for _, command := range []string{"set k v", "scan", "watch", "status", "cluster wait", "node drain n1", "user create ann"} {
			wantBothClusters(t, command, first+","+second)
		}
	})
}

func TestCommandEndsWhenItsClusterChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int64
		changesAfterOne := func() string { return fmt.Sprint("uuid-", min(requests.Load(), 1)) }
		proxy := nodeOfCluster(t, changesAfterOne, func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			reply(`{"raft_id":"n1/x"}`)(w, r)
		})
		wantBothClusters(t, "node decommission n1", proxy)
		if requests.Load() != 1 {
			t.Error("the command has continued in the other cluster")
		}
	})
}
