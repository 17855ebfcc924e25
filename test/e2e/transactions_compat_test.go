//go:build compat

package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// stalledTransaction overwrites keys of several partitions in one database.
type stalledTransaction struct {
	database int
	stage    string // see release.EditedNode
}

func (s stalledTransaction) keys() (keys []string) {
	for i := range 8 {
		keys = append(keys, fmt.Sprintf("db%02d/%d/%s", s.database, i, s.stage))
	}
	return keys
}

// set writes a value to all keys in one transaction.
func (s stalledTransaction) set(ctx context.Context, cl *client.Client, value string) error {
	var commands []api.Command
	for _, key := range s.keys() {
		commands = append(commands, api.Command{Op: api.OpSet, Key: []byte(key), Value: []byte(value)})
	}
	_, err := cl.Database(s.database).Batch(ctx, commands...)
	return err
}

func (s stalledTransaction) expect(t *testing.T, ctx context.Context, cl *client.Client, want string) {
	t.Helper()
	for _, key := range s.keys() {
		got, err := cl.Database(s.database).Get(ctx, key)
		must(t, "get "+key, err)
		if string(got.Data) != want {
			t.Errorf("%s is %.20q (%d bytes), want %.20q (%d bytes)", key, got.Data, len(got.Data), want, len(want))
		}
	}
}

func TestCompatTransactionsInFlight(t *testing.T) {
	eachRelease(t, protocol.Transactions, func(t *testing.T, r release.Release) { upgradeWithIntents(t, r, kvnode) })
}

// upgradeWithIntents kills all nodes of a release while their logs have intents, with and
// without a decision. The other kvnode must complete the first kind, and drop the second.
func upgradeWithIntents(t *testing.T, r release.Release, binary string) {
	transactions := []stalledTransaction{{0, "undecided"}, {0, "committed"}, {7, "undecided"}, {7, "committed"}}
	upgradeWhileStalled(t, r, binary, transactions, "after")
}

func TestCompatLargeRequestsInFlight(t *testing.T) {
	eachRelease(t, protocol.LargeRequests, func(t *testing.T, r release.Release) { upgradeWithStagedWrites(t, r, kvnode) })
}

// upgradeWithStagedWrites is like upgradeWithIntents for a large request, whose writes take several
// log entries in each partition. Each case has its own cluster, because large requests wait for each other.
func upgradeWithStagedWrites(t *testing.T, r release.Release, binary string) {
	value := strings.Repeat("after", 300_000)
	for _, s := range []stalledTransaction{{0, "staged"}, {7, "committed"}} {
		t.Run(s.stage, func(t *testing.T) { upgradeWhileStalled(t, r, binary, []stalledTransaction{s}, value) })
	}
}

// upgradeWhileStalled starts transactions that write the value, kills all nodes once they hang, and
// checks their keys with the other kvnode.
func upgradeWhileStalled(t *testing.T, r release.Release, binary string, transactions []stalledTransaction, value string) {
	o := startFilled(t, harness.NewCluster(t, 3, "PARTITION_COUNT=4"), release.EditedNode(t, r.Commit))
	harness.Ctl(t, o.ctx, o.Cluster, "cluster", "wait", "--for", "balanced")
	cl := harness.ClientOf(t, o.Cluster, 0)
	waiting, giveUp := context.WithCancel(o.ctx)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer giveUp()
	for _, s := range transactions {
		for _, key := range s.keys() {
			_, err := cl.Database(s.database).Set(o.ctx, key, []byte("before"))
			must(t, "set", err)
		}
	}
	for _, s := range transactions {
		own := harness.ClientOf(t, o.Cluster, 0) // a stalled request holds up its connection
		clients.Go(func() { _ = s.set(waiting, own, value) })
		line := fmt.Sprintf("stalled: db%02d%s", s.database, s.stage)
		await.True(t, "the log line "+line, func() bool { return o.logged(line) > 0 })
	}
	must(t, "kill", o.KillAll(o.ctx))
	giveUp()
	clients.Wait()

	o.startAll(binary)
	cl = harness.ClientOf(t, o.Cluster, 0)
	for _, s := range transactions {
		want := "before"
		if s.stage == "committed" {
			want = value
		}
		s.expect(t, o.ctx, cl, want)
		must(t, "write the keys again", s.set(o.ctx, cl, "later"))
		s.expect(t, o.ctx, cl, "later")
	}
	o.check()
}
