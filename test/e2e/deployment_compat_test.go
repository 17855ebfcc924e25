//go:build compat

package e2e

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// deployment is a cluster of three nodes with TLS, users and data. The last release has created it,
// and its operator keeps the kvctl of that release.
type deployment struct {
	*localcluster.Cluster
	t     *testing.T
	ctx   context.Context
	kvctl string
	owner *client.Client
	// strings has the keys of each database that is in use.
	strings     map[int]harness.Strings
	collections *harness.Collections
	users       harness.Users
	joinToken   string
	// members is the first result of membership.
	members string
}

func startDeployment(t *testing.T, old programs) *deployment {
	t.Helper()
	d := &deployment{
		t:           t,
		ctx:         harness.Within(t, 8*time.Minute),
		kvctl:       old.kvctl,
		strings:     map[int]harness.Strings{0: {}, 15: {}},
		collections: &harness.Collections{Database: 15},
	}
	d.Cluster, d.joinToken = harness.StartSecure(t, d.ctx, old.kvnode)
	var err error
	d.owner, err = client.New(client.Config{Endpoints: d.Endpoints(), JoinToken: d.joinToken, Timeout: requestTimeout, RequestIDs: client.OnAllWrites})
	must(t, "client", err)
	t.Cleanup(d.owner.Close)
	d.settle()
	d.users = harness.CreateUsers(d.ctl)
	d.members = d.membership()
	d.grow()
	d.strings[0].AddLarge(t, d.ctx, d.owner, 3<<20)
	return d
}

// grow stores more keys in each database.
func (d *deployment) grow() {
	d.t.Helper()
	for database, keys := range d.strings {
		keys.Grow(d.t, d.ctx, d.owner.Database(database))
	}
	d.collections.Grow(d.t, d.ctx, d.owner)
}

// ctl runs kvctl with the join token, and returns its standard output.
func (d *deployment) ctl(args ...string) string {
	d.t.Helper()
	return harness.Kvctl{Program: d.kvctl, Endpoints: d.Endpoints(), Token: d.joinToken}.Run(d.t, d.ctx, args...)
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
	for database, keys := range d.strings {
		keys.Check(d.t, d.ctx, d.owner.Database(database))
	}
	d.collections.Check(d.t, d.ctx, d.owner)
	d.ctl("partition", "verify", "--all")
	for _, n := range d.Nodes() {
		d.users.Check(d.t, n)
	}
	d.checkRedis()
	d.grow()
}

// checkRedis sends commands to each node, for keys of all partitions. So they
// pass between old and new programs in both directions.
func (d *deployment) checkRedis() {
	d.t.Helper()
	for _, n := range d.Nodes() {
		cl := redis.NewClient(&redis.Options{
			Addr: n.RESPAddr, Password: d.users.Writer, TLSConfig: &tls.Config{InsecureSkipVerify: true},
			MaxRetries: -1, ReadTimeout: 30 * time.Second,
		})
		// Not at the end of the test: closing a TLS connection to a node that has ended can fail.
		defer func() { must(d.t, "close", cl.Close()) }()
		for i := range 12 {
			key := fmt.Sprintf("app/{%d}%d", i, rand.Uint64())
			var all []redis.Cmder
			await.NoError(d.t, "a pipeline on "+n.ID, func() (err error) {
				all, err = cl.Pipelined(d.ctx, func(p redis.Pipeliner) error {
					for _, command := range [][]any{
						{"set", key, "1"}, {"incr", key}, {"incrbyfloat", key, "0.5"}, {"setrange", key, 0, "7"},
						{"append", key, "!"}, {"rename", key, key + "+"}, {"exists", key}, {"getdel", key + "+"},
					} {
						p.Do(d.ctx, command...)
					}
					return nil
				})
				return err
			})
			var got []any
			for _, answer := range all {
				got = append(got, answer.(*redis.Cmd).Val())
			}
			if want := "[OK 2 2.5 3 4 OK 0 7.5!]"; fmt.Sprint(got) != want {
				d.t.Fatalf("%s answers %v for %s, want %s", n.ID, got, key, want)
			}
		}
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
func (d *deployment) startCounters(binary string) *countersProcess {
	d.t.Helper()
	cmd := exec.CommandContext(d.ctx, binary, append([]string{"-token", d.users.Writer, "-lock-ttl", "30s"}, d.Endpoints()...)...)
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
