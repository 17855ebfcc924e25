package db_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// setup describes an application and its cluster. The default is one partition on three nodes, with a
// MinInSync of 1.
type setup struct {
	nodes, partitions, replicas, minInSync int
	volatile, dropsTombstones, groupCommit bool
	token                                  string
	// reReplicationDelay replaces the short one of a test cluster.
	reReplicationDelay time.Duration
	// defaultMinInSync leaves Config.MinInSync to the library.
	defaultMinInSync bool
	// sealed is set if the application calls DB.Seal.
	sealed bool
	// purges is set if the test purges tombstones, so that replicas may differ in them.
	purges bool
	// prepare runs before each node starts, and may change its storage. If it returns false, the
	// node calls CopyPartitions in place of NewDB.
	prepare func(w *world, ck *clusterkit.ClusterKit, s *clusterkit.Storage) bool
}

// only is the partition of the default setup.
const only = "partition-0"

type world struct {
	*clustertest.Cluster
	setup
	t *testing.T
	// disks is by store ID. dbs and stores are by node ID.
	disks, dbs, stores sync.Map
	log                logBuffer
}

type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(line)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// inWorld runs a test on virtual time.
func inWorld(t *testing.T, s setup, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		if !s.defaultMinInSync {
			s.minInSync = max(1, s.minInSync)
		}
		w := &world{t: t, setup: s}
		w.Cluster = clustertest.New(t, clustertest.Config{
			Nodes:   s.nodes,
			Timeout: 2 * time.Minute,
			Cluster: clusterkit.Config{PartitionCount: max(1, s.partitions), ReplicationFactor: s.replicas, MinInSync: s.minInSync},
			Prepare: w.open,
			Options: func(o *clusterkit.Options) {
				o.VolatileStore = s.volatile
				o.ReReplicationDelay = cmp.Or(s.reReplicationDelay, o.ReReplicationDelay)
				o.Token, o.Insecure = s.token, true
				o.Logger = slog.New(slog.NewTextHandler(io.MultiWriter(&w.log, t.Output()), &slog.HandlerOptions{Level: slog.LevelError}))
			},
		})
		w.WaitHealthy()
		test(w)
	})
}

func (w *world) open(ck *clusterkit.ClusterKit) {
	d := w.diskOf(ck.StoreID())
	w.stores.Store(ck.GetMyNodeID(), ck.StoreID())
	storage := d.storage()
	if w.prepare != nil && !w.prepare(w, ck, &storage) {
		ck.CopyPartitions(storage)
		return
	}
	db := clusterkit.NewDB(ck, storage)
	if w.groupCommit {
		db.GroupCommit(d.storeAll)
	}
	if w.sealed {
		db.Seal(d.swapSeal)
	}
	w.dbs.Store(ck.GetMyNodeID(), db)
}

func (w *world) diskOf(storeID string) *disk {
	d, _ := w.disks.LoadOrStore(storeID, &disk{dropsTombstones: w.dropsTombstones, partitions: map[string][]clusterkit.Item{}})
	return d.(*disk)
}

// disk returns the disk of the node's latest process.
func (w *world) disk(nodeID string) *disk {
	storeID, _ := w.stores.Load(nodeID)
	return w.diskOf(storeID.(string))
}

func (w *world) setDisks(fault diskFault) {
	for _, d := range w.disks.Range {
		d.(*disk).set(fault)
	}
}

// db returns the DB of the node's latest process.
func (w *world) db(nodeID string) *clusterkit.DB {
	db, _ := w.dbs.Load(nodeID)
	return db.(*clusterkit.DB)
}

// roles returns the planned nodes of the first partition.
func (w *world) roles() (primary, second, third string) {
	planned := w.Map().Partitions[0].Desired
	return planned[0], planned[1], planned[2]
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// fails demands an error of exactly one kind.
func (w *world) fails(err, kind error, text string) {
	w.t.Helper()
	for _, other := range []error{clusterkit.ErrRefused, clusterkit.ErrUnavailable, clusterkit.ErrUnknown} {
		if errors.Is(err, other) != errors.Is(kind, other) || !strings.Contains(fmt.Sprint(err), text) {
			w.t.Fatalf("got %v, want %q with %q", err, kind, text)
		}
	}
}

func (w *world) put(nodeID, key, value string) error {
	return w.db(nodeID).Write(w.t.Context(), clusterkit.Item{Key: key, Value: []byte(value)})
}

// get returns "" for a key without a value.
func (w *world) get(nodeID, key string) string {
	w.t.Helper()
	item, _, err := w.db(nodeID).Read(w.t.Context(), key)
	w.must(err)
	return string(item.Value)
}

func (w *world) expect(nodeID, key, want string) {
	w.t.Helper()
	if got := w.get(nodeID, key); got != want {
		w.t.Fatalf("%s is %.40q on %s, want %.40q", key, got, nodeID, want)
	}
}

func keyOf(i int) string { return fmt.Sprintf("key-%05d", i) }

// fill writes keys whose values are their names.
func (w *world) fill(count int) {
	w.t.Helper()
	var items []clusterkit.Item
	for i := range count {
		items = append(items, clusterkit.Item{Key: keyOf(i), Value: []byte(keyOf(i))})
	}
	w.must(w.db(w.Nodes()[0].GetMyNodeID()).Write(w.t.Context(), items...))
}

func (w *world) expectFilled(count int) {
	w.t.Helper()
	for i := range count {
		w.expect(w.Nodes()[0].GetMyNodeID(), keyOf(i), keyOf(i))
	}
}

// background returns a function that waits for the result of f.
func background(f func() error) func() error {
	var group errgroup.Group
	group.Go(f)
	return group.Wait
}

// keepWriting writes new keys through a node. stop checks that each write has succeeded and lasted.
func (w *world) keepWriting(nodeID string) (stop func()) {
	writing, cancel := context.WithCancel(w.t.Context())
	count := 0
	result := background(func() error {
		for ; writing.Err() == nil; count++ {
			if err := w.put(nodeID, keyOf(count), keyOf(count)); err != nil {
				return err
			}
			_ = sleep.For(writing, 50*time.Millisecond)
		}
		return nil
	})
	return func() {
		w.t.Helper()
		cancel()
		w.must(result())
		w.expectFilled(count)
	}
}

// difference describes an item in which in-sync replicas differ, or is "". It ignores the keys from end on.
func (w *world) difference(end string) string {
	for _, p := range w.Map().Partitions {
		holders := map[string][]string{}
		for _, member := range p.InSync {
			for _, item := range w.diskOf(member.Store).items(p.ID) {
				mayBePurged := item.Deleted && w.purges
				if item.Key < end && !mayBePurged {
					text := fmt.Sprintf("%s=%.40q at %v, deleted: %t", item.Key, item.Value, item.Version, item.Deleted)
					holders[text] = append(holders[text], member.Node)
				}
			}
		}
		for text, nodes := range holders {
			if len(nodes) < len(p.InSync) {
				return fmt.Sprintf("%s: only %v have %s", p.ID, nodes, text)
			}
		}
	}
	return ""
}

// expectEqual waits until the in-sync replicas are identical in the keys below end.
func (w *world) expectEqual(end string) {
	w.t.Helper()
	for began := time.Now(); w.difference(end) != ""; <-time.After(100 * time.Millisecond) {
		if time.Since(began) > 10*time.Second {
			w.t.Fatal(w.difference(end))
		}
	}
}

const allKeys = "\xff\xff"

func (w *world) settle() {
	w.t.Helper()
	w.WaitHealthy()
	w.expectEqual(allKeys)
}

func (w *world) movePrimary(to string) {
	w.t.Helper()
	_, err := w.Node(to).Relocate(w.t.Context(), 0, clusterkit.Relocation{Primary: to})
	w.must(err)
	w.WaitFor("the new primary", func(m *clusterkit.Map) bool { return m.Partitions[0].Primary == to })
}

// inSyncOn counts the in-sync replicas of a node.
func (w *world) inSyncOn(nodeID string) (count int) {
	for _, p := range w.Map().Partitions {
		if member, ok := p.MemberOf(nodeID); ok && p.IsInSync(member) {
			count++
		}
	}
	return count
}

func (w *world) request(method, nodeID, path string) (status int, body string) {
	w.t.Helper()
	req, err := http.NewRequest(method, "http://"+nodeID+":8080"+path, nil)
	w.must(err)
	resp, err := w.HTTPClient().Do(req)
	w.must(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	w.must(err)
	return resp.StatusCode, string(text)
}

// fromAll returns the responses of all running nodes.
func (w *world) fromAll(path string) string {
	var all strings.Builder
	for _, ck := range w.Nodes() {
		_, body := w.request(http.MethodGet, ck.GetMyNodeID(), path)
		all.WriteString(body)
	}
	return all.String()
}

func (w *world) awaitReadyz(nodeID string) {
	w.t.Helper()
	w.Eventually(nodeID+" to be ready", func() bool {
		status, _ := w.request(http.MethodGet, nodeID, "/readyz")
		return status == http.StatusOK
	})
}

// expectReported demands that the status and the log name a node and its error, and a metric the node.
func (w *world) expectReported(nodeID, text string) {
	w.t.Helper()
	w.Eventually("the report of "+text, func() bool {
		return regexp.MustCompile(nodeID+` is failing[^"]*`+text).MatchString(w.fromAll("/health/detailed")) &&
			regexp.MustCompile(`clusterkit_failing_replicas\{replica="`+nodeID).MatchString(w.fromAll("/metrics")) &&
			regexp.MustCompile(`replica=`+nodeID+`.*`+text).MatchString(w.log.String())
	})
}
