package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kubernetes"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// runWith runs a program with only these environment variables, and returns all its output.
func runWith(ctx context.Context, env []string, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append([]string{}, env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// saveAuthority runs "kvctl authority > ca.pem" with a token in the environment.
func saveAuthority(t *testing.T, ctx context.Context, n *localcluster.Node, token string) (file string, pool *x509.CertPool) {
	t.Helper()
	out, err := runWith(ctx, []string{token}, kvctl, "--endpoints", n.HTTPAddr, "authority")
	must(t, "kvctl authority: "+out, err)
	file, pool = filepath.Join(t.TempDir(), "ca.pem"), x509.NewCertPool()
	must(t, "write", os.WriteFile(file, []byte(out), 0o600))
	pool.AppendCertsFromPEM([]byte(out))
	return file, pool
}

// curlAs asks a node for /livez under a name, which no name server has to know.
func curlAs(ctx context.Context, n *localcluster.Node, name, ca string) (string, error) {
	return runWith(ctx, nil, "curl", "-sSf", "--cacert", ca, "--connect-to", "::"+n.HTTPAddr, "https://"+name+":8080/livez")
}

// TestCertificatesForRealClients gives a node the names of the Kubernetes manifest, and replaces its
// token.
func TestCertificatesForRealClients(t *testing.T) {
	t.Parallel()
	need.Time(t)
	need.Program(t, "curl")
	need.Program(t, "redis-cli")
	ctx := harness.Within(t, 2*time.Minute)
	file, old, next := filepath.Join(t.TempDir(), "token"), identity.NewToken(), identity.NewToken()
	must(t, "write", os.WriteFile(file, []byte(old), 0o600))
	env := kubernetes.ReadManifests(t).Set.Spec.Template.Spec.Containers[0].Environment(kubernetes.FieldsOf("kvnode-0"))
	names := env[slices.IndexFunc(env, func(v string) bool { return strings.HasPrefix(v, "HOST_NAMES=") })]
	n := harness.NewCluster(t, 1, "PARTITION_COUNT=1", "ANONYMOUS=false", "JOIN_TOKEN_FILE="+file, names+" *.KV.example. https://[fd00::7]:443/").Nodes()[0]
	must(t, "start", n.Start(ctx))
	user, err := runWith(ctx, []string{"JOIN_TOKEN=" + old}, "/bin/sh", "-c", `"$0" --endpoints "$1" user create ann --role admin 2>/dev/null`, kvctl, n.HTTPAddr)
	must(t, "create a user", err)
	user = strings.TrimSpace(user)

	ca, _ := saveAuthority(t, ctx, n, "KVCTL_TOKEN="+user)
	for name, known := range map[string]bool{
		"kvnode": true, "kvnode.default": true, "kvnode.default.svc": true, "kvnode.default.svc.cluster.local.": true,
		"kvnode-0.kvnode-nodes": true, "a.kv.example": true, "[fd00::7]": true, "localhost": true, "kvnode.other": false,
	} {
		if out, err := curlAs(ctx, n, name, ca); (err == nil) != known {
			t.Errorf("curl to %s: %v: %s", name, err, out)
		}
	}

	type trust struct {
		tokens []string
		file   string
		pool   *x509.CertPool
	}
	var files []trust
	for _, tokens := range [][]string{{old}, {next}, {old, next}} {
		file, pool := saveAuthority(t, ctx, n, "JOIN_TOKEN="+strings.Join(tokens, ","))
		files = append(files, trust{tokens, file, pool})
	}
	_, redisPort, _ := net.SplitHostPort(n.RESPAddr)
	for step, tokens := range [][]string{{old}, {old, next}, {next, old}, {next}} {
		must(t, "write", os.WriteFile(file+".new", []byte(strings.Join(tokens, ",")), 0o600))
		must(t, "rename", os.Rename(file+".new", file))
		await.True(t, "the node has read the file", func() bool {
			log, err := os.ReadFile(n.LogFile)
			return err == nil && strings.Count(string(log), "token replaced") == step
		})
		if step == 1 { // as the documentation says
			file, pool := saveAuthority(t, ctx, n, "KVCTL_TOKEN="+user)
			files = append(files, trust{tokens, file, pool})
		}
		for i, f := range files {
			want := slices.ContainsFunc(f.tokens, func(token string) bool { return slices.Contains(tokens, token) })
			if out, err := curlAs(ctx, n, "kvnode", f.file); (err == nil) != want {
				t.Errorf("step %d, file %d: curl: %v: %s", step, i, err, out)
			}
			if out, _ := runWith(ctx, []string{"REDISCLI_AUTH=" + user}, "redis-cli", "--tls", "--cacert", f.file, "-p", redisPort, "ping"); (out == "PONG\n") != want {
				t.Errorf("step %d, file %d: redis-cli: %s", step, i, out)
			}
			conn, err := tls.Dial("tcp", n.RESPClusterAddr, &tls.Config{RootCAs: f.pool, ServerName: "kvnode"})
			if (err == nil) != want {
				t.Errorf("step %d, file %d: Go: %v", step, i, err)
			}
			if err == nil {
				must(t, "close", conn.Close())
			}
		}
	}
}

// useAllSlots writes keys all over the cluster with redis-cli and go-redis, and lists them.
func useAllSlots(t *testing.T, ctx context.Context, addr string, config *tls.Config, password string, cliArgs ...string) {
	t.Helper()
	const keys = 8
	host, port, _ := net.SplitHostPort(addr)
	cl := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{addr}, TLSConfig: config, Password: password})
	defer func() { must(t, "close", cl.Close()) }()
	for i := range keys {
		key := fmt.Sprint("key-", i)
		await.True(t, "redis-cli has written "+key, func() bool {
			out, err := runWith(ctx, nil, "redis-cli", slices.Concat(cliArgs, []string{"-c", "-h", host, "-p", port, "set", key, addr})...)
			if out != "OK\n" && !strings.HasPrefix(out, "CLUSTERDOWN") && !strings.HasPrefix(out, "UNKNOWN") {
				t.Fatalf("redis-cli: %v: %s", err, out)
			}
			return out == "OK\n"
		})
		await.True(t, "go-redis has read "+key, func() bool { return cl.Get(ctx, key).Val() == addr })
	}
	await.True(t, "go-redis counts each key once", func() bool {
		cl.ReloadState(ctx)
		return cl.DBSize(ctx).Val() == keys
	})
}

func TestClusterOnIPv6(t *testing.T) {
	t.Parallel()
	need.Time(t)
	need.Program(t, "redis-cli")
	probe, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		need.Missing(t, "no IPv6 on the loopback interface: %v", err)
	}
	must(t, "close", probe.Close())
	ctx := harness.Within(t, 2*time.Minute)
	c := harness.NewCluster(t, 2, "PARTITION_COUNT=4", "REPLICATION_FACTOR=2")
	for _, n := range c.Nodes() {
		for _, addr := range []*string{&n.RESPAddr, &n.RESPClusterAddr, &n.RaftAddr} {
			*addr = strings.Replace(*addr, "127.0.0.1", "[::1]", 1)
		}
		must(t, "start", n.Start(ctx))
	}
	must(t, "wait", c.WaitInSync(ctx))
	harness.WaitBalanced(t, ctx, c)
	useAllSlots(t, ctx, c.Nodes()[0].RESPClusterAddr, nil, "")
}

// balance passes each connection to the next of the addresses, until the test ends.
func balance(t *testing.T, l net.Listener, to ...string) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	context.AfterFunc(t.Context(), func() { _ = l.Close() })
	running.Go(func() {
		for i := 0; ; i++ {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to[i%len(to)])
			if err != nil {
				_ = in.Close()
				continue
			}
			for _, pair := range [][2]net.Conn{{in, out}, {out, in}} {
				running.Go(func() {
					_, _ = io.Copy(pair[0], pair[1])
					_ = pair[0].Close()
				})
			}
		}
	})
}

// TestClusterBehindALoadBalancer gives the balancer an address that only the settings name.
func TestClusterBehindALoadBalancer(t *testing.T) {
	t.Parallel()
	need.Time(t)
	need.Program(t, "redis-cli")
	front, err := net.Listen("tcp", "127.0.0.7:0")
	if err != nil {
		need.Missing(t, "no second loopback address: %v", err)
	}
	ctx, token := harness.Within(t, 2*time.Minute), identity.NewToken()
	c := harness.Start(t, ctx, localcluster.Options{
		Nodes: 2, JoinToken: token,
		Env: []string{"ANONYMOUS=false", "PARTITION_COUNT=4", "REPLICATION_FACTOR=2", "RESP_ADVERTISE_ADDR=" + front.Addr().String()},
	})
	must(t, "wait", c.WaitInSync(ctx))
	login, err := c.CreateUser(ctx, "ann")
	must(t, "create a user", err)
	a, b := c.Nodes()[0], c.Nodes()[1]
	for _, n := range c.Nodes() {
		await.True(t, n.ID+" knows the user", func() bool {
			status, _ := login.Try(ctx, n.HTTPAddr)
			return status == http.StatusOK
		})
	}
	balance(t, front, a.RESPClusterAddr, b.RESPAddr)
	ca, pool := saveAuthority(t, ctx, a, "JOIN_TOKEN="+token)
	useAllSlots(t, ctx, front.Addr().String(), &tls.Config{RootCAs: pool}, login.Token, "--tls", "--cacert", ca, "--no-auth-warning", "-a", login.Token)

	// The Go client cannot reach the addresses of the nodes.
	web, err := net.Listen("tcp", "127.0.0.7:0")
	must(t, "listen", err)
	balance(t, web, a.HTTPAddr, b.HTTPAddr)
	cl, err := client.New(client.Config{Endpoints: []string{web.Addr().String()}, Token: login.Token, Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr != web.Addr().String() {
			return nil, net.UnknownNetworkError("behind the balancer")
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}})
	must(t, "client", err)
	defer cl.Close()
	for i := range 64 {
		_, err := cl.Get(ctx, fmt.Sprint("key-", i%8))
		must(t, "get", err)
	}
}

// TestNothingGoesThroughAProxy calls the nodes LOCALHOST. Go uses no proxy for localhost and
// 127.0.0.1, but does for this spelling.
func TestNothingGoesThroughAProxy(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 2*time.Minute)
	var asked atomic.Int64
	proxy := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked.Add(1) }))
	defer proxy.Close()
	var env []string
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "http_proxy", "https_proxy", "all_proxy"} {
		env = append(env, name+"="+proxy.URL)
	}
	c := harness.StartCluster(t, ctx, 3, append(env, "ADVERTISE_ADDR=LOCALHOST", "PARTITION_COUNT=2")...)
	named := func(addr string) string { return strings.Replace(addr, "127.0.0.1", "LOCALHOST", 1) }
	first := named(c.Nodes()[0].HTTPAddr)
	env = append(env, "KVCTL_ENDPOINTS="+first, "HTTP_ADDR="+first)
	preStop := kubernetes.ReadManifests(t).Set.Spec.Template.Spec.Containers[0].Lifecycle.PreStop.Exec.Command
	run := func(program string, args ...string) {
		out, err := runWith(ctx, env, program, args...)
		must(t, fmt.Sprint(args, out), err)
	}
	run(kvnode, "healthcheck")
	run(kvctl, preStop[1:]...)
	must(t, "kill", c.Kill9(ctx, 2)) // its companion reports that
	run(kvctl, "set", "key", "value")
	if out, err := runWith(ctx, env, kvnode, "healthcheck", "--http-addr", named(freeport.Addr(t))); err == nil {
		t.Errorf("a node that does not run is healthy: %s", out)
	}
	if asked.Load() != 0 {
		t.Errorf("the proxy got %d requests", asked.Load())
	}
}
