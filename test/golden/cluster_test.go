package golden

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// cluster is a set of processes of a release or of this tree, and their operator.
type cluster struct {
	*localcluster.Cluster
	t   *testing.T
	ctx context.Context
	// dir has the data directories.
	dir   string
	kvctl string
	// joinToken is "" in a cluster without TLS and users.
	joinToken string
	owner     *client.Client
}

// newCluster prepares a cluster, and starts no node.
func newCluster(t *testing.T, o localcluster.Options) *cluster {
	t.Helper()
	o.Env = append([]string{"PARTITION_COUNT=4"}, o.Env...)
	if o.JoinToken != "" {
		o.Env = append(o.Env, "ANONYMOUS=false")
	}
	c := &cluster{
		Cluster:   harness.New(t, o),
		t:         t,
		ctx:       harness.Within(t, 5*time.Minute),
		dir:       o.Dir,
		kvctl:     kvctl,
		joinToken: o.JoinToken,
	}
	c.owner = c.newClient()
	return c
}

// program returns this tree's build of a program in testdata/programs.
func program(t *testing.T, name string) string {
	t.Helper()
	return gobuild.Program(t, "test/golden/testdata/programs/"+name)
}

func (c *cluster) newClient() *client.Client {
	c.t.Helper()
	cl, err := client.New(client.Config{Endpoints: c.Endpoints(), JoinToken: c.joinToken, Timeout: time.Minute, RequestIDs: client.OnAllWrites})
	must(c.t, "client", err)
	c.t.Cleanup(cl.Close)
	return cl
}

// startAll starts the nodes that are not running, and waits until all replicas are in sync.
func (c *cluster) startAll() {
	c.t.Helper()
	for _, n := range c.Nodes() {
		if !n.Running() {
			must(c.t, "start", n.Start(c.ctx))
		}
	}
	must(c.t, "wait", c.WaitInSync(harness.Within(c.t, 2*time.Minute)))
}

// ctl runs kvctl, and returns its standard output.
func (c *cluster) ctl(args ...string) string {
	c.t.Helper()
	return harness.Kvctl{Program: c.kvctl, Endpoints: c.Endpoints(), Token: c.joinToken}.Run(c.t, c.ctx, args...)
}

func (c *cluster) status() *client.Status {
	c.t.Helper()
	s, err := c.owner.Status(c.ctx)
	must(c.t, "status", err)
	return s
}

// membership describes the cluster and its nodes. A node that starts over gets another RaftID.
func (c *cluster) membership() string {
	c.t.Helper()
	s := c.status()
	text := fmt.Sprintln(s.ClusterName, s.ClusterUUID, s.PartitionCount, s.ReplicationFactor)
	for _, n := range s.Nodes {
		text += fmt.Sprintln(n.ID, n.RaftID)
	}
	return text
}

// logged counts a text in the log output of all nodes.
func (c *cluster) logged(text string) (count int) {
	c.t.Helper()
	for _, n := range c.Nodes() {
		log, err := os.ReadFile(n.LogFile)
		if !os.IsNotExist(err) {
			must(c.t, "read the log", err)
		}
		count += bytes.Count(log, []byte(text))
	}
	return count
}

// checkUpgraded checks that the same nodes form the same cluster, in the latest protocol version.
// They have replayed the old Raft log from different snapshots, and must have reached equal maps.
func (c *cluster) checkUpgraded(membership string) {
	c.t.Helper()
	if got := c.membership(); got != membership {
		c.t.Fatalf("the cluster was\n%sand is now\n%s", membership, got)
	}
	await.True(c.t, "the latest protocol version", func() bool { return c.status().Protocol == protocol.Latest })
	must(c.t, "wait", c.WaitBalanced(c.ctx))
	await.NoError(c.t, "equal maps", func() error {
		first := c.mapOf(c.Nodes()[0])
		for _, n := range c.Nodes()[1:] {
			if other := c.mapOf(n); other != first {
				return fmt.Errorf("the first node has\n%s\nand %s has\n%s", first, n.ID, other)
			}
		}
		return nil
	})
}

// mapOf returns a node's own copy of the cluster map.
func (c *cluster) mapOf(n *localcluster.Node) (text string) {
	c.t.Helper()
	for _, path := range []string{"/clusterkit/debug/map", "/metadata"} {
		text += c.request(n, http.MethodGet, path, "")
	}
	return text
}

// request retries an HTTP request until it succeeds, and returns the body of the response.
func (c *cluster) request(n *localcluster.Node, method, path, body string) (response string) {
	c.t.Helper()
	await.NoError(c.t, method+" "+path, func() (err error) {
		response, err = c.tryRequest(c.ctx, n, method, path, body)
		return err
	})
	return response
}

func (c *cluster) tryRequest(ctx context.Context, n *localcluster.Node, method, path, body string) (string, error) {
	transport := &http.Transport{DisableKeepAlives: true}
	scheme, err := identity.Login{JoinToken: c.joinToken}.Prepare(transport)
	if err != nil {
		return "", err
	}
	req, err := http.NewRequestWithContext(ctx, method, scheme+"://"+n.HTTPAddr+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, text)
	}
	return string(text), err
}
