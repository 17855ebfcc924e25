package main

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestEndpointsFromEnvironment(t *testing.T) {
	env := map[string]string{"KVCTL_ENDPOINTS": answering(t, api.CodeNotFound) + "," + answering(t, api.CodeNotFound)}
	getenv := func(name string) string { return env[name] }
	if got := kvctlRunWith(t, getenv, "", "get", "k"); got.code != session.ExitNotFound {
		t.Errorf("%+v", got)
	}
}

func TestAdministrationAsksTheNextNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int32
		busy := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			asked.Add(1)
			w.WriteHeader(http.StatusServiceUnavailable)
			io.WriteString(w, `{"error":{"code":"no_leader","message":"none is elected"}}`)
		})
		ready := script(t, map[string]string{"POST /nodes/n1/drain": "204"})
		if got := kvctlRun(t, "", "--endpoints", busy+","+ready, "node", "drain", "n1"); got.code != session.ExitOK || asked.Load() != 1 {
			t.Errorf("%+v, the first node got %d requests", got, asked.Load())
		}
		if got := kvctlRun(t, "", "--endpoints", busy, "--timeout", "250ms", "node", "drain", "n1"); got.code != session.ExitUnavailable || !strings.Contains(got.stderr, "none is elected") {
			t.Errorf("%+v", got)
		}
		if got := kvctlRun(t, "", "--endpoints", answering(t, api.CodeForbidden), "node", "drain", "n1"); got.code != session.ExitAuthentication {
			t.Errorf("%+v", got)
		}
	})
}

func TestURLsAsEndpoints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addr := kvtest.HTTPAddr("node-1")
		cluster := kvtest.New(t, singleNode(1))
		o := operatorOf(t, cluster, "KVCTL_ENDPOINTS=HTTP://"+addr+"/, "+addr)
		o.run("set", "k", "stored")
		o.says("get k --endpoints http://"+addr, "stored")
		o.says("node ls", "node-1")
		o.says("__complete node drain n", "node-1")
		o.refused("same scheme", "status", "--endpoints", "http://"+addr, "--endpoints", "https://"+addr)
		o.run("logout", "--endpoints", "redis://"+addr)

		_, err := cluster.ClientWith(client.Config{Endpoints: []string{"http://" + addr + "/"}}).Get(t.Context(), "k")
		must(t, "read with the Go client", err)
	})
}

func TestHTTPSEndpointsWorkWithEachKindOfToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		joinToken := identity.NewToken()
		url := "https://" + kvtest.HTTPAddr("node-1")
		cluster := kvtest.New(t, secure(singleNode(1), joinToken))
		token := operatorOf(t, cluster, "KVCTL_ENDPOINTS="+url, "JOIN_TOKEN="+joinToken).createUser("ann")

		ann := operatorOf(t, cluster, "KVCTL_ENDPOINTS=")
		if got := ann.try(t.Context(), token, "login", "--endpoints", url); got.code != session.ExitOK {
			t.Fatalf("login: %+v", got)
		}
		ann.run("set", "k", "stored")
		ann.says("get k --endpoints "+url, "stored")
		ann.says("get k --endpoints http://"+kvtest.HTTPAddr("node-1"), "stored") // the token still enables TLS
	})
}

func TestHTTPSEndpointsNeverFallBackToPlaintext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plain := newServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			t.Errorf("%s was requested without TLS", r.URL)
		}))
		plain.Start()
		for _, tc := range []struct{ variable, token, want string }{
			{"KVCTL_TOKEN", "", "require a token"},
			{"KVCTL_TOKEN", "a.b", "To enable TLS, start all nodes with the same JOIN_TOKEN"},
			{"JOIN_TOKEN", identity.NewToken(), "does not use TLS"},
		} {
			env := map[string]string{"KVCTL_ENDPOINTS": "https://" + plain.Listener.Addr().String(), tc.variable: tc.token}
			for _, typed := range []string{"set k v", "status", "node ls", "user create ann", "export", "watch", "cluster wait"} {
				got := kvctlRunWith(t, func(name string) string { return env[name] }, "", strings.Fields(typed)...)
				if got.code == session.ExitOK || !strings.Contains(got.stderr, tc.want) {
					t.Errorf("%s=%s kvctl %s: %+v, want %q", tc.variable, tc.token, typed, got, tc.want)
				}
			}
		}
	})
}

func TestRaftPortAsEndpointNamesTheFix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, singleNode(1))
		o := operatorOf(t, c, "KVCTL_ENDPOINTS="+c.Map().Nodes[0].RaftAddr)
		for _, command := range []string{"get k", "set k v", "node ls"} {
			got := o.try(t.Context(), "", strings.Fields(command)...)
			if got.code != session.ExitUnavailable || !strings.Contains(got.stderr, "not its Raft or Redis port") || strings.Contains(got.stderr, "malformed") {
				t.Errorf("%s: %+v", command, got)
			}
		}
	})
}

func TestPortThatClosesConnectionsMayBeTheWrongOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
		server.Start()
		for _, command := range [][]string{{"status"}, {"node", "ls"}} {
			got := kvctlRun(t, "", append(command, "--endpoints", server.Listener.Addr().String())...)
			if !strings.Contains(got.stderr, "these are their HTTP ports") {
				t.Errorf("%s: %+v", command, got)
			}
		}
	})
}
