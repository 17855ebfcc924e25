package e2e

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// programs are the binaries of one release, and the latest protocol version that they know.
type programs struct {
	kvnode, kvctl string
	protocol      int
}

func todaysPrograms() programs { return programs{kvnode, kvctl, protocol.Latest} }

// deployment is a cluster of three nodes with TLS, users and data, for tests of upgrades.
// Its operator keeps the kvctl of the release that created it.
type deployment struct {
	*localcluster.Cluster
	t     *testing.T
	ctx   context.Context
	kvctl string
	owner *client.Client
	// data has the keys of each database that is in use.
	data map[int]dataset
	// collections has those of each database, if the cluster has collections.
	collections []*collectionSet
	// members is the first result of membership.
	members string
	tokens  struct{ join, writer, reader, rotated, deleted string }
}

func startDeployment(t *testing.T, p programs) *deployment {
	t.Helper()
	d := &deployment{t: t, ctx: harness.Within(t, 8*time.Minute), kvctl: p.kvctl, data: map[int]dataset{0: {}}}
	if p.protocol >= protocol.Databases {
		d.data[1] = dataset{}
		d.data[15] = dataset{}
	}
	if p.protocol >= protocol.Collections {
		for database := range d.data {
			d.collections = append(d.collections, &collectionSet{database: database})
		}
	}
	d.Cluster, d.tokens.join = harness.StartSecure(t, d.ctx, p.kvnode)
	var err error
	d.owner, err = client.New(client.Config{Endpoints: d.Endpoints(), JoinToken: d.tokens.join, Timeout: requestTimeout, RequestIDs: client.OnAllWrites})
	must(t, "client", err)
	t.Cleanup(d.owner.Close)
	d.settle()
	d.tokens.writer = d.ctl("user", "create", "writer", "--role", "read-write", "--prefix", "app/", "--prefix", "lock/app/")
	d.tokens.reader = d.ctl("user", "create", "reader", "--role", "read-only")
	d.tokens.rotated = d.ctl("user", "rotate", "reader")
	d.tokens.deleted = d.ctl("user", "create", "former", "--role", "admin")
	d.ctl("user", "delete", "former")
	d.members = d.membership()
	d.grow()
	if p.protocol >= protocol.LargeRequests {
		d.data[1].addLarge(t, d.ctx, d.owner.Database(1), 3<<20)
	}
	return d
}

// grow stores more keys in each database.
func (d *deployment) grow() {
	d.t.Helper()
	for database, data := range d.data {
		data.grow(d.t, d.ctx, d.owner.Database(database))
	}
	for _, collections := range d.collections {
		collections.grow(d.t, d.ctx, d.owner)
	}
}

// ctl runs kvctl with the join token, and returns its standard output.
func (d *deployment) ctl(args ...string) string {
	d.t.Helper()
	cmd := exec.CommandContext(d.ctx, d.kvctl, append(args, "--timeout", "1m", "--endpoints", strings.Join(d.Endpoints(), ","))...)
	cmd.Env, cmd.Stderr = []string{"JOIN_TOKEN=" + d.tokens.join}, d.t.Output()
	out, err := cmd.Output()
	must(d.t, fmt.Sprintf("kvctl %v %s", args, out), err)
	return strings.TrimSpace(string(out))
}

// settle waits until all copies are in sync, and every node has its share of the primaries.
func (d *deployment) settle() {
	d.t.Helper()
	must(d.t, "wait", d.WaitInSync(harness.Within(d.t, time.Minute)))
	d.ctl("cluster", "wait", "--for", "balanced")
}

func (d *deployment) status() *client.Status {
	d.t.Helper()
	s, err := d.owner.Status(d.ctx)
	must(d.t, "status", err)
	return s
}

func (d *deployment) awaitProtocol(version int) {
	d.t.Helper()
	await.True(d.t, fmt.Sprint("protocol version ", version), func() bool { return d.status().Protocol == version })
}

// membership describes the cluster and its nodes. A node that starts over gets another RaftID.
func (d *deployment) membership() string {
	d.t.Helper()
	s := d.status()
	text := fmt.Sprintln(s.ClusterName, s.ClusterUUID, s.PartitionCount, s.ReplicationFactor, s.MinInSync)
	for _, n := range s.Nodes {
		text += fmt.Sprintln(n.ID, n.Name, n.IP, n.RaftID)
	}
	return text
}

// check checks the membership, the data on all copies and the users. It then stores more data.
func (d *deployment) check() {
	d.t.Helper()
	if got := d.membership(); got != d.members {
		d.t.Fatalf("the cluster was\n%sand is now\n%s", d.members, got)
	}
	for database, data := range d.data {
		data.check(d.t, d.ctx, d.owner.Database(database))
	}
	for _, collections := range d.collections {
		collections.check(d.t, d.ctx, d.owner)
	}
	d.ctl("partition", "verify", "--all")
	for _, n := range d.Nodes() {
		d.checkRights(n)
	}
	d.grow()
}

func (d *deployment) checkRights(n *localcluster.Node) {
	d.t.Helper()
	for _, tc := range []struct {
		name, token, method string
		want                int
	}{
		{"the reader", d.tokens.reader, http.MethodGet, http.StatusNotFound},
		{"the reader with its second token", d.tokens.rotated, http.MethodPut, http.StatusForbidden},
		{"the writer of another prefix", d.tokens.writer, http.MethodGet, http.StatusForbidden},
		{"a deleted user", d.tokens.deleted, http.MethodGet, http.StatusUnauthorized},
	} {
		user := harness.CallerOf(d.t, n, identity.Login{Token: tc.token})
		await.True(d.t, "an answer of "+n.ID, func() bool {
			got, answer := user.Do(tc.method, "/v1/kv/absent", "")
			if got != tc.want && got != http.StatusServiceUnavailable {
				d.t.Fatalf("%s on %s as %s: %d %s, want %d", tc.method, n.ID, tc.name, got, answer, tc.want)
			}
			return got == tc.want
		})
	}
}

// countersProcess is a process of testdata/counters.
type countersProcess struct {
	t      *testing.T
	cmd    *exec.Cmd
	input  io.WriteCloser
	output *bufio.Scanner
}

// startCounters returns when the program holds its lock, watches and writes.
func (d *deployment) startCounters(binary string, lockTTL time.Duration) *countersProcess {
	d.t.Helper()
	cmd := exec.CommandContext(d.ctx, binary, append([]string{"-token", d.tokens.writer, "-lock-ttl", lockTTL.String()}, d.Endpoints()...)...)
	cmd.Stderr = d.t.Output()
	input, err := cmd.StdinPipe()
	must(d.t, "pipe", err)
	output, err := cmd.StdoutPipe()
	must(d.t, "pipe", err)
	must(d.t, "start the client", cmd.Start())
	d.t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	p := &countersProcess{d.t, cmd, input, bufio.NewScanner(output)}
	p.check()
	return p
}

// check waits until the program has made more writes, and its watch has reported them.
func (p *countersProcess) check() {
	p.t.Helper()
	if _, err := fmt.Fprintln(p.input); err != nil || !p.output.Scan() {
		p.t.Fatalf("the client has failed: %v", p.cmd.Wait())
	}
}

// finish waits for the last checks of the program.
func (p *countersProcess) finish() {
	p.t.Helper()
	must(p.t, "stop the client", p.input.Close())
	must(p.t, "the client", p.cmd.Wait())
}
