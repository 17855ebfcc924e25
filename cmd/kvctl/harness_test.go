package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/client/connect"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// runInBubble runs a subtest on virtual time.
func runInBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// result is the result of one run of the program.
type result struct {
	code           int
	stdout, stderr string
}

// transcript collects output. Like a file, it is safe for concurrent use.
type transcript struct {
	mu   sync.Mutex
	text strings.Builder
}

func (tr *transcript) Write(p []byte) (int, error) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return tr.text.Write(p)
}

func (tr *transcript) String() string {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return tr.text.String()
}

func noEnv(string) string { return "" }

func kvctlRun(t *testing.T, stdin string, args ...string) result {
	t.Helper()
	return kvctlRunWith(t, noEnv, stdin, args...)
}

func kvctlRunWith(t *testing.T, getenv func(string) string, stdin string, args ...string) result {
	t.Helper()
	var stdout, stderr transcript
	code := run(t.Context(), args, getenv, loopback.DialContext, strings.NewReader(stdin), &stdout, &stderr)
	return result{code, stdout.String(), stderr.String()}
}

// operator runs kvctl against real nodes in a synctest bubble. Its commands also reach [loopback].
type operator struct {
	t       *testing.T
	cluster *kvtest.Cluster
	env     map[string]string
}

// operatorOf returns an operator whose endpoints are all nodes that exist now. env has more
// variables, as NAME=value.
func operatorOf(t *testing.T, c *kvtest.Cluster, env ...string) operator {
	var endpoints []string
	for _, id := range c.IDs() {
		endpoints = append(endpoints, kvtest.HTTPAddr(id))
	}
	o := operator{t, c, map[string]string{"KVCTL_ENDPOINTS": strings.Join(endpoints, ","), "HOME": t.TempDir()}}
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		o.env[name] = value
	}
	return o
}

func (o operator) getenv(name string) string { return o.env[name] }

func (o operator) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if strings.HasPrefix(address, loopbackHost+":") {
		return loopback.DialContext(ctx, network, address)
	}
	return o.cluster.Dial(ctx, network, address)
}

// try runs a command. The end of ctx is like a signal. It may be called concurrently.
func (o operator) try(ctx context.Context, stdin string, args ...string) result {
	var stdout, stderr transcript
	code := run(ctx, args, o.getenv, o.dial, strings.NewReader(stdin), &stdout, &stderr)
	return result{code, stdout.String(), stderr.String()}
}

// run runs a command that must succeed, and returns its stdout, followed by its stderr.
func (o operator) run(args ...string) string {
	o.t.Helper()
	got := o.try(o.t.Context(), "", args...)
	if got.code != session.ExitOK {
		o.t.Fatalf("kvctl %s: %+v", strings.Join(args, " "), got)
	}
	return got.stdout + got.stderr
}

// refused runs a command that must fail, and say why.
func (o operator) refused(why string, args ...string) {
	o.t.Helper()
	if got := o.try(o.t.Context(), "", args...); got.code == session.ExitOK || !strings.Contains(got.stderr, why) {
		o.t.Errorf("kvctl %s: %+v, want an error with %q", strings.Join(args, " "), got, why)
	}
}

// request sends one HTTP request to node-1 with the token of the operator.
func (o operator) request(method, path, body string) (status int, answer string) {
	o.t.Helper()
	login := identity.Login{Token: o.env[connect.TokenVar], JoinToken: o.env[connect.JoinTokenVar]}
	transport := &http.Transport{DialContext: o.dial, DisableKeepAlives: true}
	scheme, err := login.Prepare(transport)
	must(o.t, "log in", err)
	url := scheme + "://" + kvtest.HTTPAddr("node-1") + path
	req, err := http.NewRequestWithContext(o.t.Context(), method, url, strings.NewReader(body))
	must(o.t, "request", err)
	login.Authorize(req.Header)
	resp, err := transport.RoundTrip(req)
	must(o.t, method+" "+path, err)
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	must(o.t, "read the answer", err)
	return resp.StatusCode, string(content)
}

// createUser runs kvctl user create, and returns the token.
func (o operator) createUser(args ...string) (token string) {
	o.t.Helper()
	token, _, _ = strings.Cut(o.run(append([]string{"user", "create"}, args...)...), "\n")
	return token
}

// singleNode configures a cluster of one node.
func singleNode(partitions int) kvtest.Config {
	return kvtest.Config{Nodes: 1, Cluster: clusterkit.Config{PartitionCount: partitions, ReplicationFactor: 1}}
}

// threeNodes configures a cluster in which each node has a copy of each partition.
func threeNodes(partitions int) kvtest.Config {
	return kvtest.Config{Cluster: clusterkit.Config{PartitionCount: partitions}}
}

// secure makes a cluster let only users in.
func secure(config kvtest.Config, joinToken string) kvtest.Config {
	config.Options = func(control *clusterkit.Options, _ *kvstore.Options) { control.Token = joinToken }
	return config
}

// delayClients makes each request take time. Otherwise a whole command would run at one instant,
// and no write of another client would fall into it.
func delayClients(c *kvtest.Cluster) {
	for _, id := range c.IDs() {
		c.SetDelay(clustertest.Outside, id, 5*time.Millisecond)
	}
}

// says runs a command that must succeed, and print all the texts.
func (o operator) says(command string, texts ...string) {
	o.t.Helper()
	got := o.run(strings.Fields(command)...)
	for _, text := range texts {
		if !strings.Contains(got, text) {
			o.t.Errorf("kvctl %s does not say %q:\n%s", command, text, got)
		}
	}
}
