package e2e

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// TestAttacks sends what an attacker on the network could try to a cluster with users. The
// rows follow "Threat model" in kvstore/DESIGN.md.
func TestAttacks(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 2*time.Minute)
	c, token := harness.StartSecure(t, ctx, kvnode)
	target := c.Nodes()[0]

	owner, err := client.New(client.Config{Endpoints: c.Endpoints(), JoinToken: token})
	must(t, "client", err)
	defer owner.Close()
	_, err = owner.Set(ctx, "app/key", []byte("value"))
	must(t, "set", err)
	_, err = owner.Set(ctx, "secret", []byte("value"))
	must(t, "set", err)
	operator := harness.CallerOf(t, target, identity.Login{JoinToken: token})
	create := func(name, rights string) identity.Login {
		t.Helper()
		status, answer := operator.Do("PUT", kvwire.PathUsers+name, rights)
		if status != http.StatusOK {
			t.Fatalf("create %s: %d %s", name, status, answer)
		}
		return identity.Login{Token: strings.Split(answer, `"`)[7]}
	}
	reader := create("reader", `{"role":"read-only","prefixes":["app/"]}`)
	writer := create("writer", `{"role":"read-write","prefixes":["app/"]}`)

	const unknown, denied = http.StatusUnauthorized, http.StatusForbidden
	for _, tc := range []struct {
		method, path, body string
		// What a stranger, the reader and the writer are told.
		stranger, reader, writer int
	}{
		{"GET", "/v1/kv/app/key", "", unknown, 200, 200},
		{"GET", "/v1/kv/secret", "", unknown, denied, denied},
		{"PUT", "/v1/kv/app/key", "value", unknown, denied, 204},
		{"PUT", "/v1/kv/secret", "stolen", unknown, denied, denied},
		{"DELETE", "/v1/kv/secret", "", unknown, denied, denied},
		{"POST", "/v1/batch", `{"commands":[{"op":"get","key":"app/key"}]}`, unknown, 200, 200},
		{"POST", "/v1/batch", `{"commands":[{"op":"get","key":"secret"}]}`, unknown, denied, denied},
		{"POST", "/v1/batch", `{"commands":[{"op":"set","key":"app/key","value":"value"}]}`, unknown, denied, 200},
		{"POST", "/v1/mget", `{"keys":["app/key"]}`, unknown, 200, 200},
		{"POST", "/v1/mget", `{"keys":["app/key","secret"]}`, unknown, denied, denied},
		{"GET", "/v1/scan?prefix=app/", "", unknown, 200, 200},
		{"GET", "/v1/scan", "", unknown, denied, denied},
		{"POST", "/nodes/node-2/drain", "", unknown, denied, denied},
		{"DELETE", "/nodes/node-2", "", unknown, denied, denied},
		{"POST", "/moves/pause", "", unknown, denied, denied},
		{"PUT", "/metadata/kvstore.user.reader", `{"value":"{}"}`, unknown, denied, denied},
		{"POST", "/partitions/partition-0/accept-data-loss", `{"node":"node-2"}`, unknown, denied, denied},
		{"POST", "/v1/partitions/partition-0/verify", "", unknown, denied, denied},
		{"GET", kvwire.PathUsers, "", unknown, denied, denied},
		{"PUT", kvwire.PathUsers + "me", `{"role":"admin"}`, unknown, denied, denied},
		{"POST", "/cluster/join", `{"node_id":"ghost","store":"` + strings.Repeat("x", 400_000) + `"}`, denied, denied, denied},
		{"POST", "/cluster/announce", `{}`, denied, denied, denied},
		{"POST", "/internal/replication", "", denied, denied, denied},
		{"GET", "/internal/snapshot", "", denied, denied, denied},
		{"POST", "/internal/copies", "", denied, denied, denied},
		{"GET", "/livez", "", 200, 200, 200},
		{"GET", "/readyz", "", 200, 200, 200},
	} {
		for _, as := range []struct {
			name  string
			login identity.Login
			want  int
		}{{"a stranger", identity.Login{}, tc.stranger}, {"the reader", reader, tc.reader}, {"the writer", writer, tc.writer}} {
			if got, answer := harness.CallerOf(t, target, as.login).Do(tc.method, tc.path, tc.body); got != as.want {
				t.Errorf("%s %s as %s: %d %.200s, want %d", tc.method, tc.path, as.name, got, answer, as.want)
			}
		}
	}

	t.Run("without TLS", func(t *testing.T) {
		if a := harness.Request(t, ctx, "GET", "http://"+target.HTTPAddr+"/v1/kv/secret", nil); a.Status != unknown {
			t.Errorf("%d %s", a.Status, a.Body)
		}
	})
	t.Run("a node speaks for another one", func(t *testing.T) {
		if status, answer := operator.Do("POST", "/cluster/join", `{"node_id":"node-2"}`); status != denied {
			t.Errorf("join: %d %s", status, answer)
		}
	})
	t.Run("ports between nodes", func(t *testing.T) {
		conn, err := tls.Dial("tcp", target.RaftAddr, &tls.Config{InsecureSkipVerify: true})
		if err == nil { // the server refuses a client without a certificate after the client's handshake
			defer conn.Close()
			_, err = io.ReadFull(conn, make([]byte, 1))
		}
		if !errors.As(err, new(*net.OpError)) || !strings.Contains(err.Error(), "certificate required") {
			t.Errorf("a stranger gets %v", err)
		}
	})
	t.Run("Redis", func(t *testing.T) { redisAttacks(t, ctx, target, writer.Token) })
	t.Run("a deleted user", func(t *testing.T) {
		open := harness.CallerOf(t, target, reader)
		if status, answer := open.Do("GET", "/v1/kv/app/key", ""); status != http.StatusOK {
			t.Fatalf("before: %d %s", status, answer)
		}
		operator.Do("DELETE", kvwire.PathUsers+"reader", "")
		if status, _ := open.Do("GET", "/v1/kv/app/key", ""); status != unknown {
			t.Errorf("after: %d", status)
		}
	})
	value, err := owner.Get(ctx, "secret")
	if err != nil || string(value.Data) != "value" {
		t.Errorf("the secret is now %q, %v", value.Data, err)
	}
}

func redisAttacks(t *testing.T, ctx context.Context, n *localcluster.Node, token string) {
	for _, tc := range []struct{ password, command, key, want string }{
		{"", "get", "app/key", "NOAUTH"},
		{"guess", "get", "app/key", "WRONGPASS"},
		{token, "get", "secret", "NOPERM"},
		{token, "del", "secret", "NOPERM"},
		{token, "get", "app/key", ""},
	} {
		cl := redis.NewClient(&redis.Options{Addr: n.RESPAddr, Password: tc.password, TLSConfig: &tls.Config{InsecureSkipVerify: true}, MaxRetries: -1})
		err := cl.Do(ctx, tc.command, tc.key).Err()
		if tc.want == "" && err != nil && !strings.HasPrefix(err.Error(), "MOVED") || tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("%s %s: %v, want %q", tc.command, tc.key, err, tc.want)
		}
		must(t, "close", cl.Close())
	}
	cl := redis.NewClient(&redis.Options{Addr: n.RESPAddr, Password: token, TLSConfig: &tls.Config{InsecureSkipVerify: true}})
	defer cl.Close()
	for range 30 { // each begins in a random partition
		if key, err := cl.RandomKey(ctx).Result(); err != nil || key != "app/key" {
			t.Fatalf("a random key for a user of app/: %q, %v", key, err)
		}
	}
}

// TestTokenIsReplacedUnderLoad replaces the token of a cluster in the three steps that the
// documentation describes. No request fails.
func TestTokenIsReplacedUnderLoad(t *testing.T) {
	t.Parallel()
	need.Time(t)
	file := filepath.Join(t.TempDir(), "token")
	old, next := identity.NewToken(), identity.NewToken()
	// Deriving the keys of a token takes many seconds under the race detector, so it precedes the deadline.
	keyrings := map[string]*identity.Keyring{}
	for _, tokens := range []string{next + "," + old, next, old + "," + next} {
		k, err := identity.NewKeyring("node-9", nil, tokens)
		must(t, "keyring", err)
		keyrings[tokens] = k
	}
	ctx := harness.Within(t, 2*time.Minute)
	write := func(tokens string) {
		t.Helper()
		must(t, "write", os.WriteFile(file+".new", []byte(tokens), 0o600))
		must(t, "rename", os.Rename(file+".new", file))
	}
	write(old)
	c := harness.StartCluster(t, ctx, 3, "JOIN_TOKEN_FILE="+file)
	// accepts reports whether a node and a member with these tokens accept each other.
	accepts := func(n *localcluster.Node, tokens string) bool {
		raw, err := net.Dial("tcp", n.RaftAddr)
		must(t, "dial", err)
		defer raw.Close()
		conn, err := keyrings[tokens].Connect(ctx, raw)
		if err != nil {
			return false
		}
		// A node that refuses the certificate says so after the handshake. One that accepts
		// it waits for a greeting, and answers that it does not understand this one.
		_, _ = conn.Write(make([]byte, 16))
		n1, _ := conn.Read(make([]byte, 1))
		return n1 == 1
	}
	underLoad(t, ctx, c, func() {
		for _, step := range []struct {
			tokens, probe string
			accepted      bool
		}{
			{old + "," + next, next + "," + old, true},
			{next + "," + old, next, true},
			{next, old + "," + next, false},
		} {
			write(step.tokens)
			for _, n := range c.Nodes() {
				await.True(t, n.ID+" has read the file", func() bool { return accepts(n, step.probe) == step.accepted })
			}
		}
	})
	// New connections use the new token.
	must(t, "kill", c.Kill9(ctx, 1))
	must(t, "restart", c.Restart(ctx, 1))
	must(t, "wait", c.WaitInSync(ctx))
}
