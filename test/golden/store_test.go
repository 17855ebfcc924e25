package golden

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/release"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// storeData is what the clients of a kvnode have written. A field is empty if the release lacks its feature.
type storeData struct {
	Membership string
	MinInSync  int
	JoinToken  string
	Users      harness.Users
	// Strings has the keys of each database that is in use.
	Strings     map[int]harness.Strings
	Collections []*harness.Collections
	// FencingToken is that of the last holder of lockName.
	FencingToken uint64
	// Acknowledged has the keys that were written just before a kill. Each is its own value.
	Acknowledged []string
	// Increments counts the acknowledged transactions, each of which has incremented all ledgerKeys.
	// One more was in flight.
	Increments int64
	Stalled    []stalledTransaction
	// Misplaced has the prefixes of collections in database 1 that a script of release 0.3.0 has corrupted.
	Misplaced []string
}

const lockName = "app/job"

func TestStoreOpens(t *testing.T) {
	t.Parallel()
	open := func(t *testing.T, a archive) {
		c, data := unpackStore(t, a)
		c.startAll()
		c.checkStore(data)
	}
	eachArchive(t, "store-stopped", 0, open)
	eachArchive(t, "store-killed", 0, open)
	eachArchive(t, "store-decided", withLargeRequests, open)
}

// A quorum serves all data while one node is still down. That node returns later and a new one joins.
// The result of the upgrade must then survive a crash.
func TestStoreOpensWithoutANode(t *testing.T) {
	t.Parallel()
	need.Time(t)
	oldest := release.All[1] // after a conversion from 0.0.1, partitions wait 30 seconds for a missing replica
	for _, r := range []release.Release{oldest, release.Last()} {
		t.Run(r.Number, func(t *testing.T) {
			t.Parallel()
			c, data := unpackStore(t, archive{r, "store-killed"})
			for _, n := range c.Nodes()[:2] {
				must(t, "start", n.Start(c.ctx))
			}
			must(t, "wait", c.WaitReady(c.ctx))
			c.checkValues(data)
			c.grow(data)

			c.startAll()
			c.checkUpgraded(data.Membership)
			harness.Join(t, c.ctx, c.Cluster)
			must(t, "wait", c.WaitBalanced(c.ctx))
			must(t, "kill", c.KillAll(c.ctx))
			c.startAll()
			c.checkValues(data)
			c.checkReplicas()
		})
	}
}

// Two nodes are lost with their disks, and today's program recovers the cluster from the third.
func TestStoreIsRecoveredFromOneNode(t *testing.T) {
	t.Parallel()
	need.Time(t)
	eachArchive(t, "store-killed", withUsers, func(t *testing.T, a archive) {
		c, data := unpackStore(t, a)
		must(t, "wipe", c.Wipe(1))
		must(t, "wipe", c.Wipe(2))
		out, err := c.Recover(c.ctx, 0, "--yes")
		must(t, "recover: "+out, err)
		c.startAll()
		c.checkValues(data)
		data.Users.Check(t, c.Nodes()[1])
		c.checkFencingToken(data.FencingToken)
		c.checkReplicas()
	})
}

func TestStoreBackupIsRestored(t *testing.T) {
	t.Parallel()
	eachArchive(t, "store-backup", withUsers, func(t *testing.T, a archive) {
		data := &storeData{}
		backup := filepath.Join(a.unpack(t, data), "backup")
		c := newCluster(t, localcluster.Options{Nodes: 1, Dir: testdisk.TempDir(t), JoinToken: data.JoinToken, Env: []string{"PARTITION_COUNT=3"}})
		c.startAll()
		c.ctl("backup", "verify", backup)
		if a.release.Protocol >= withTransactions {
			c.ctl("restore", backup, "--users")
			data.Users.Check(t, c.Nodes()[0])
		} else {
			c.ctl("restore", backup)
		}
		for database, keys := range data.Strings {
			data.Strings[database] = keys.WithoutVersions()
		}
		c.checkValues(data)
		c.checkFencingToken(data.FencingToken)
		c.grow(data)
		c.checkValues(data)
	})
}

// unpackStore prepares this tree's kvnode on the three directories of an archive, with new addresses.
func unpackStore(t *testing.T, a archive) (*cluster, *storeData) {
	t.Helper()
	data := &storeData{}
	dir := a.unpack(t, data)
	return newCluster(t, localcluster.Options{Dir: dir, JoinToken: data.JoinToken}), data
}

// checkStore checks that the cluster has all the data, and that clients can change it.
func (c *cluster) checkStore(data *storeData) {
	c.t.Helper()
	c.checkUpgraded(data.Membership)
	if got := c.status().MinInSync; got != data.MinInSync {
		c.t.Errorf("MinInSync is %d, want %d", got, data.MinInSync)
	}
	c.checkValues(data)
	if data.JoinToken != "" {
		for _, n := range c.Nodes() {
			data.Users.Check(c.t, n)
		}
	}
	c.checkFencingToken(data.FencingToken)
	for _, s := range data.Stalled {
		must(c.t, "write the keys of a stalled transaction", s.set(c.ctx, c.owner, "later"))
		c.checkStalled(s, "later")
	}
	c.grow(data)
	c.checkGrown(data)
	c.checkReplicas()
}

// grow adds keys and elements in each database.
func (c *cluster) grow(data *storeData) {
	c.t.Helper()
	for database, keys := range data.Strings {
		keys.Grow(c.t, c.ctx, c.owner.Database(database))
	}
	for _, collections := range data.Collections {
		collections.Grow(c.t, c.ctx, c.owner)
	}
}

// checkGrown checks the data that grow changes.
func (c *cluster) checkGrown(data *storeData) {
	c.t.Helper()
	for database, keys := range data.Strings {
		keys.Check(c.t, c.ctx, c.owner.Database(database))
	}
	for _, collections := range data.Collections {
		collections.Check(c.t, c.ctx, c.owner)
	}
}

// checkValues reads all keys, and changes nothing.
func (c *cluster) checkValues(data *storeData) {
	c.t.Helper()
	c.checkGrown(data)
	for _, key := range data.Acknowledged {
		if got := c.get(0, key); got != key {
			c.t.Errorf("%s is %q", key, got)
		}
	}
	if data.Increments > 0 {
		c.checkLedger(data.Increments)
	}
	for _, s := range data.Stalled {
		c.checkStalled(s, s.outcome())
	}
	for _, prefix := range data.Misplaced {
		await.NoError(c.t, "the repair of misplaced pages", func() error { return c.readScripted(c.ctx, prefix) })
	}
}

// checkReplicas checks that all replicas are equal, and that none was rebuilt to hide a fault.
func (c *cluster) checkReplicas() {
	c.t.Helper()
	must(c.t, "wait", c.WaitBalanced(c.ctx))
	c.ctl("partition", "verify", "--all")
	for _, text := range []string{"damaged", "corrupt", "earlier state"} {
		if c.logged(text) > 0 {
			c.t.Errorf("a node has logged %q", text)
		}
	}
}

func (c *cluster) get(database int, key string) string {
	c.t.Helper()
	value, err := c.owner.Database(database).Get(c.ctx, key)
	must(c.t, "get "+key, err)
	return string(value.Data)
}

func (c *cluster) checkFencingToken(last uint64) {
	c.t.Helper()
	if token := c.lockOnce(); token <= last {
		c.t.Errorf("the fencing token %d follows %d", token, last)
	}
}

// lockOnce acquires and releases the lock, and returns its fencing token.
func (c *cluster) lockOnce() uint64 {
	c.t.Helper()
	lock, err := c.owner.TryLock(c.ctx, lockName, time.Minute)
	must(c.t, "lock", err)
	must(c.t, "unlock", lock.Unlock(c.ctx))
	return lock.Token
}

// ledgerKeys are in several partitions.
var ledgerKeys = strings.Fields("ledger/0 ledger/1 ledger/2 ledger/3 ledger/4 ledger/5 ledger/6 ledger/7")

// checkLedger checks that no acknowledged transaction is lost, and that none is applied in part.
func (c *cluster) checkLedger(acknowledged int64) {
	c.t.Helper()
	first := c.get(0, ledgerKeys[0])
	if first != fmt.Sprint(acknowledged) && first != fmt.Sprint(acknowledged+1) {
		c.t.Errorf("%s is %s after %d transactions", ledgerKeys[0], first, acknowledged)
	}
	for _, key := range ledgerKeys[1:] {
		if got := c.get(0, key); got != first {
			c.t.Errorf("%s is %s, but %s is %s", key, got, ledgerKeys[0], first)
		}
	}
}

// stalledTransaction was overwriting keys of several partitions, which had the value "before".
type stalledTransaction struct {
	Database int
	// Stage is where the transaction hung: see [release.EditedNode].
	Stage string
	// Repeats is how often the new value has the word "after".
	Repeats int
}

func (s stalledTransaction) keys() (keys []string) {
	for i := range 8 {
		keys = append(keys, fmt.Sprintf("db%02d/%d/%s", s.Database, i, s.Stage))
	}
	return keys
}

func (s stalledTransaction) newValue() string { return strings.Repeat("after", s.Repeats) }

// outcome returns the value that all keys must have after the recovery.
func (s stalledTransaction) outcome() string {
	if s.Stage == "committed" {
		return s.newValue()
	}
	return "before"
}

// set writes a value to all keys in one transaction.
func (s stalledTransaction) set(ctx context.Context, cl *client.Client, value string) error {
	var commands []api.Command
	for _, key := range s.keys() {
		commands = append(commands, api.Command{Op: api.OpSet, Key: []byte(key), Value: []byte(value)})
	}
	_, err := cl.Database(s.Database).Batch(ctx, commands...)
	return err
}

func (c *cluster) checkStalled(s stalledTransaction, want string) {
	c.t.Helper()
	for _, key := range s.keys() {
		if got := c.get(s.Database, key); got != want {
			c.t.Errorf("%s is %.20q (%d bytes), want %.20q (%d bytes)", key, got, len(got), want, len(want))
		}
	}
}

// scriptedElements is the size of each collection in [storeData].Misplaced. The elements, fields
// and scores are the numbers from 1 on.
const scriptedElements = 300

// readScripted returns an error unless the five collections with a prefix are whole.
func (c *cluster) readScripted(ctx context.Context, prefix string) error {
	for _, command := range [][]string{
		{"LRANGE", prefix + "list", "0", "-1"},
		{"HKEYS", prefix + "hash"},
		{"SMEMBERS", prefix + "set"},
		{"ZRANGE", prefix + "zset", "0", "-1"},
		{"XRANGE", prefix + "stream", "-", "+"},
	} {
		reply, err := c.owner.Database(1).Command(ctx, command...)
		if err != nil {
			return fmt.Errorf("%s: %w", command, err)
		}
		if len(reply.Items) != scriptedElements {
			return fmt.Errorf("%s returns %d elements, want %d", command, len(reply.Items), scriptedElements)
		}
		texts := harness.Texts(reply)
		for i := 1; i <= scriptedElements; i++ {
			if !slices.Contains(texts, strconv.Itoa(i)) {
				return fmt.Errorf("%s does not return %d", command, i)
			}
		}
	}
	return nil
}
