//go:build amd64 || arm64

package filefaults

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/inject"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// victim is the first node of a cluster with one partition. It suffers one file fault
// after the other.
type victim struct {
	*localcluster.Node
	cluster  *localcluster.Cluster
	injector *inject.Injector
	client   *client.Client
	random   *rand.Rand
	// acknowledged has the value of each key that was written, nil after a delete.
	acknowledged map[string][]byte
	// crashes is the number of those in the log from earlier faults.
	crashes int
	// oldMemtable is the content of a memtable's file at the first kill on this disk.
	oldMemtable []byte

	// t and ctx belong to the current fault.
	t   *testing.T
	ctx context.Context

	// seen receives each fileOperation of the node.
	seen *sync.Map
	mu   sync.Mutex
	// fault can fire while phase is its own. hit is the file on which it has fired.
	fault fileFault
	phase phase
	hit   string
	// tables counts the tables since the last new memtable. The first one receives the
	// previous memtable, and the others belong to compactions.
	tables int
}

func newVictim(t *testing.T, binary string, nodes int, seen *sync.Map) *victim {
	v := &victim{seen: seen, random: rand.New(rand.NewPCG(1, 1)), acknowledged: map[string][]byte{}}
	// Files in memory are cheaper, but only a real disk has direct I/O.
	parent := os.TempDir()
	if !*wideSweep {
		parent = inject.ImageDir(parent, 1<<30)
	}
	dir, err := os.MkdirTemp(parent, "sweep-") //nolint:usetesting // the cluster outlives this subtest
	must(t, "directory", err)
	dir, err = filepath.EvalSymlinks(dir)
	must(t, "directory", err)
	v.injector, err = inject.NewInjector(func(c inject.Call) syscall.Errno { return v.decide(filepath.Join(dir, "node-1"), c) })
	must(t, "injector", err)
	places := map[string]localcluster.Place{"node-1": {Enter: v.injector.Enter()}}
	v.cluster, err = localcluster.New(localcluster.Options{
		Binary: binary, Nodes: nodes, Dir: dir, Env: []string{"PARTITION_COUNT=1", "LOG_RETAIN_BYTES=2097152", "GOMAXPROCS=2", fmt.Sprint("COMPANION=", nodes > 1)},
		Place: func(id string) (localcluster.Place, error) { return places[id], nil },
	})
	must(t, "cluster", err)
	v.Node = v.cluster.Nodes()[0]
	return v
}

func (v *victim) close(t *testing.T) {
	if v == nil {
		return
	}
	v.cluster.Close()
	if err := errors.Join(v.injector.Close(), os.RemoveAll(filepath.Dir(v.DataDir))); err != nil {
		t.Error(err)
	}
}

// decide fails the first call that matches the fault.
func (v *victim) decide(dataDir string, c inject.Call) syscall.Errno {
	name, err := filepath.Rel(dataDir, c.Path)
	if err != nil || !filepath.IsLocal(name) {
		return 0
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	o := fileOperation{v.phase, fileKind(name), c.Op}
	switch {
	case o.op == inject.Create && o.file == "memtable":
		v.tables = 0
	case o.op == inject.Create && o.file == "table":
		v.tables++
	}
	if o.phase == "" || v.hit != "" {
		return 0
	}
	if o.phase == serving && v.tables > 1 && slices.Contains([]string{"table", "manifest", "badger-dir"}, o.file) {
		o.file += "-of-compaction"
	}
	v.seen.Store(o, nil)
	if o != v.fault.fileOperation {
		return 0
	}
	if v.fault.after--; v.fault.after >= 0 {
		return 0
	}
	v.hit = name
	return v.fault.errno
}

// during runs do as a phase, and returns the file on which the fault has fired, if any.
func (v *victim) during(p phase, do func()) (hit string) {
	enter := func(p phase) string {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.phase = p
		return v.hit
	}
	enter(p)
	do()
	return enter("")
}

// suffer repeats the phase of the fault until that fires. It then reads every key back,
// from the same process if that goes on, and again after more writes and a kill.
func (v *victim) suffer(t *testing.T, f fileFault) {
	v.t, v.ctx, v.client = t, harness.Within(t, 2*time.Minute), harness.ClientOf(t, v.cluster, 0)
	defer harness.LogIfFailed(t, v.cluster)
	v.mu.Lock()
	v.fault, v.hit = f, ""
	v.mu.Unlock()
	if len(v.acknowledged) == 0 {
		for _, n := range v.cluster.Nodes() {
			must(t, "start", n.Start(v.ctx))
		}
		v.lead()
		v.work()
	} else if len(v.cluster.Nodes()) > 1 {
		// A clean restart ends the probation, which would double with the crashes of each fault.
		must(t, "stop", v.cluster.Stop(v.ctx, 0))
		must(t, "restart", v.cluster.Restart(v.ctx, 0))
		v.lead()
	}
	var hit string
	await.True(t, "the fault fires", func() bool { hit = v.provoke(f.phase); return hit != "" })
	t.Logf("%s of %s failed", f.op, hit)
	v.readBack()
	// After a recovery, the next fault's recovery usually does this.
	if f.phase != recovering || *wideSweep {
		v.crashDuringALongRead()
		v.readBack()
	}
	v.supervise("verify the copies", v.verify)
	log, err := check.ReadLogFile(v.ID, v.LogFile)
	must(t, "read the log", err)
	// Badger has no memtable after it has failed to create one. A reader may panic on that
	// before the node has ended.
	mayPanic := f.phase == serving && f.file == "memtable"
	crashes := log.Crashes[v.crashes:]
	v.crashes = len(log.Crashes)
	for _, c := range crashes {
		if strings.HasPrefix(c.Detail, "panic") && !mayPanic {
			t.Errorf("the node ended with a %s", c.Detail)
		}
	}
}

// provoke takes the node through a phase once.
func (v *victim) provoke(p phase) (hit string) {
	switch p {
	case firstStart:
		v.kill()
		must(v.t, "wipe", v.cluster.Wipe(0))
		v.oldMemtable = nil
		if len(v.cluster.Nodes()) == 1 {
			clear(v.acknowledged)
		}
		return v.during(p, v.lead)
	case recovering:
		v.crashDuringALongRead()
		return v.during(p, v.lead)
	case supplying:
		must(v.t, "stop a replica", v.cluster.Stop(v.ctx, 1))
		v.work()
		return v.during(p, func() {
			must(v.t, "start the replica", v.cluster.Restart(v.ctx, 1))
			v.lead()
		})
	case stopping:
		v.work()
		return v.during(p, func() {
			if err := v.cluster.Stop(v.ctx, 0); v.Running() { // any exit code will do
				v.t.Fatal(err)
			}
		})
	default:
		return v.during(p, v.work)
	}
}

// supervise repeats an attempt until it succeeds, and starts the node if it is not running.
func (v *victim) supervise(what string, attempt func(context.Context) error) {
	v.t.Helper()
	ends, err := v.cluster.Supervise(v.ctx, 0, attempt)
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.hit == "" {
		what += " before the fault has fired"
	}
	must(v.t, what, err)
	if ends > 0 && v.hit == "" {
		v.t.Fatalf("%s: the node ended", what)
	}
}

func (v *victim) kill() {
	v.supervise("kill", func(context.Context) error { return v.cluster.Kill9(v.ctx, 0) })
}

// crashDuringALongRead kills the node while a scan keeps its overwritten values. It then puts back the
// file of a memtable that was flushed long ago, as a reader of that age would have kept it.
func (v *victim) crashDuringALongRead() {
	v.supervise("begin a scan", func(ctx context.Context) error {
		for _, err := range v.client.Scan(ctx, "{s}", client.ScanOptions{PageItems: 1}) {
			return err
		}
		return nil
	})
	v.work()
	v.kill()
	if len(v.oldMemtable) > 0 {
		must(v.t, "put a memtable back", os.WriteFile(filepath.Join(v.DataDir, "kv/data/00000.mem"), v.oldMemtable, 0o600))
		return
	}
	files := memtableFiles(v.t, v.Node)
	content, err := os.ReadFile(files[0])
	must(v.t, "read a memtable", err)
	v.oldMemtable = content
}

// lead waits until all copies are in sync and the victim is the primary.
func (v *victim) lead() {
	v.supervise("become the primary", func(ctx context.Context) error { return leadFirstPartition(ctx, v.cluster, v.ID) })
}

// verify compares the copies, for which each moves its data from the log to its files.
func (v *victim) verify(ctx context.Context) error {
	if found := check.Copies(ctx, v.client, 1); len(found) > 0 {
		return errors.New(found[0].Detail)
	}
	return nil
}

// work writes to every kind of file. It leaves the last writes in the log only.
func (v *victim) work() {
	for range 3 {
		v.write()
	}
	v.supervise("verify the copies", v.verify)
	v.supervise("write to Raft", func(ctx context.Context) error {
		limit := strings.NewReader(fmt.Sprintf(`{"bytes_per_second":%d}`, 1<<30+v.random.IntN(1<<20)))
		req, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+v.HTTPAddr+kvwire.PathThrottle, limit)
		if err != nil {
			return err
		}
		req.Close = true
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusNoContent {
			return errors.New(resp.Status)
		}
		return nil
	})
	v.write()
}

// write sends one batch. Its long keys fill Badger's tables, and are overwritten and
// deleted. Between them are keys that never change, so that no write hides their loss.
func (v *victim) write() {
	var batch []api.Command
	for i := range 16 {
		place := v.random.IntN(100)
		c := api.Command{Op: api.OpSet, Key: fmt.Appendf(nil, "{s}%02d-%03000d", place, 0)}
		// Values are kept in tables, or written through the page cache, or past it.
		sizes := []int{1, 20, 400}
		if i < 2 {
			c.Key, sizes = fmt.Appendf(nil, "{s}%02d-%x", place, v.random.Uint64()), sizes[:2]
		}
		c.Value = bytes.Repeat(fmt.Appendf(nil, "%016x", v.random.Uint64()), sizes[v.random.IntN(len(sizes))])
		if i == 2 {
			c.Op, c.Value = api.OpDelete, nil
		}
		batch = append(batch, c)
	}
	v.supervise("write", func(ctx context.Context) error {
		_, err := v.client.Batch(ctx, batch...)
		return err
	})
	for _, c := range batch {
		v.acknowledged[string(c.Key)] = c.Value
	}
}

// readBack reads every key from the victim's own copy. A read may fail and be repeated,
// but it must never be wrong.
func (v *victim) readBack() {
	keys := slices.Sorted(maps.Keys(v.acknowledged))
	var wrong []string
	v.supervise("read back", func(ctx context.Context) error {
		if err := leadFirstPartition(ctx, v.cluster, v.ID); err != nil {
			return err
		}
		for some := range slices.Chunk(keys, 200) {
			results, err := v.client.MGet(ctx, some...)
			if err != nil {
				return err
			}
			for i, key := range some {
				if got, want := results[i], v.acknowledged[key]; got.Found != (want != nil) || !bytes.Equal(got.Value, want) {
					wrong = append(wrong, fmt.Sprintf("%.22s is %.16q, want %.16q", key, got.Value, want))
				}
			}
		}
		return leadFirstPartition(ctx, v.cluster, v.ID)
	})
	if len(wrong) > 0 {
		v.t.Fatalf("%d of %d keys are wrong: %s", len(wrong), len(keys), wrong[0])
	}
}
