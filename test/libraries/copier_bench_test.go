//go:build unix && bench

package libraries_test

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"runtime/metrics"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
)

var asNode = flag.String("node", "", "run as a node with this nodeSpec in JSON")

const measuredPartitions = 8

// nodeSpec describes a process. The first node fills its storage, and the second one copies it.
type nodeSpec struct {
	Options           struct{ ID, HTTPAddr, RaftAddr, JoinAddr, DataDir string }
	Kind, Place       string
	Items, ValueBytes int
	// Spare is an empty place into which the first node copies with its own functions.
	Spare string
	Limit int
	// Goroutines is the number of idle ones in a node that has a plain hook instead of a storage.
	Goroutines int
}

// outcome is the line that a node prints when it is ready.
type outcome struct {
	BytesPerSecond     float64
	Join, CPU, Stopped time.Duration
	LostLease          bool
}

func startProcess(t *testing.T, spec nodeSpec, id, joinAddr string) (o outcome, addr string) {
	spec.Options.ID, spec.Options.JoinAddr, spec.Options.DataDir = id, joinAddr, t.TempDir()
	spec.Options.HTTPAddr, spec.Options.RaftAddr = freeport.Addr(t), freeport.Addr(t)
	encoded, err := json.Marshal(spec)
	must(t, err)
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestNode$", "-node", string(encoded))
	cmd.Stderr = t.Output()
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	line, _ := bufio.NewReader(stdout).ReadString('\n')
	if json.Unmarshal([]byte(line), &o) != nil {
		t.Fatal(id, "says", line)
	}
	return o, spec.Options.HTTPAddr
}

// meteredStore measures from the first batch to the last one.
type meteredStore struct {
	mu           sync.Mutex
	began, ended time.Time
	bytes        int
}

func (m *meteredStore) around(storage clusterkit.Storage) clusterkit.Storage {
	store := storage.Store
	storage.Store = func(ctx context.Context, partitionID string, items []clusterkit.Item) error {
		began := time.Now()
		err := store(ctx, partitionID, items)
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.began.IsZero() {
			m.began = began
		}
		m.ended = time.Now()
		for _, item := range items {
			m.bytes += len(item.Key) + len(item.Value)
		}
		return err
	}
	return storage
}

func (m *meteredStore) rate() float64 {
	return float64(m.bytes) / max(m.ended.Sub(m.began).Seconds(), 1e-9)
}

// copyLocally calls Read and Store in turns, for two partitions at a time like the copier.
func copyLocally(from, to clusterkit.Storage) error {
	var copies errgroup.Group
	copies.SetLimit(2)
	for p := range measuredPartitions {
		copies.Go(func() error {
			return eachBatch(from, p, func(items []clusterkit.Item) error { return to.Store(context.Background(), partitionID(p), items) })
		})
	}
	return copies.Wait()
}

// usage returns the processor time of this process, and how long the runtime has stopped it at most.
func usage() (cpu, stopped time.Duration) {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	pauses := []metrics.Sample{{Name: "/sched/pauses/total/other:seconds"}, {Name: "/sched/pauses/total/gc:seconds"}}
	metrics.Read(pauses)
	for _, sample := range pauses {
		histogram := sample.Value.Float64Histogram()
		for i, count := range histogram.Counts {
			if count > 0 {
				stopped += time.Duration(float64(count) * histogram.Buckets[i+1] * float64(time.Second))
			}
		}
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano()), stopped
}

func askSource(from *clusterkit.Node) {
	req, _ := http.NewRequestWithContext(context.Background(), http.MethodHead, "http://"+from.IP+"/health", nil)
	if resp, err := http.DefaultClient.Do(req); err == nil {
		_ = resp.Body.Close()
	}
	<-time.After(time.Second)
}

// TestNode is the process that startProcess starts.
func TestNode(t *testing.T) {
	if *asNode == "" {
		t.Skip("other tests run it as a process")
	}
	var spec nodeSpec
	must(t, json.Unmarshal([]byte(*asNode), &spec))
	first := spec.Options.JoinAddr == ""
	for range spec.Goroutines {
		go func() { <-t.Context().Done() }()
	}
	<-time.After(time.Duration(spec.Goroutines) * 20 * time.Microsecond) // until they wait
	began := time.Now()
	cpuBefore, stoppedBefore := usage()
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID: spec.Options.ID, HTTPAddr: spec.Options.HTTPAddr, RaftAddr: spec.Options.RaftAddr, JoinAddr: spec.Options.JoinAddr,
		DataDir: spec.Options.DataDir, Bootstrap: first, BootstrapPartitionCount: measuredPartitions,
		Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError})),
	})
	must(t, err)
	var meter meteredStore
	if spec.Kind == "" {
		ck.OnPartitionChange(func(_ string, from, to *clusterkit.Node) {
			if from != nil && to.ID == ck.GetMyNodeID() {
				go askSource(from)
			}
		})
	} else {
		storage, err := storages[spec.Kind](spec.Place)
		must(t, err)
		for p := 0; first && p < measuredPartitions; p++ {
			must(t, fill(storage, p, spec.Items, spec.ValueBytes))
		}
		if first && spec.Spare != "" {
			spare, err := storages[spec.Kind](spec.Spare)
			must(t, errors.Join(err, copyLocally(storage, meter.around(spare))))
		}
		ck.CopyPartitions(meter.around(storage))
	}
	must(t, ck.Start())
	if first {
		must(t, ck.SetMetadata(t.Context(), "kvstore/migration", fmt.Sprintf(`{"bytes_per_second":%d}`, spec.Limit)))
	}
	var o outcome
	for slices.ContainsFunc(ck.Map().Partitions, func(p clusterkit.Partition) bool { return !ck.IsComplete(&p, ck.GetMyNodeID()) }) {
		o.LostLease = o.LostLease || !ck.HoldsLease()
		<-time.After(50 * time.Millisecond)
	}
	cpu, stopped := usage()
	o.BytesPerSecond, o.Join, o.CPU, o.Stopped = meter.rate(), time.Since(began), cpu-cpuBefore, stopped-stoppedBefore
	must(t, json.NewEncoder(os.Stdout).Encode(o))
	<-time.After(10 * time.Minute) // the test kills it earlier
}

func TestCopierThroughput(t *testing.T) {
	for _, spec := range []nodeSpec{
		{Kind: "bbolt", Items: 30_000, ValueBytes: 1000},
		{Kind: "bbolt", Items: 100_000, ValueBytes: 100},
		{Kind: "Redis", Items: 20_000, ValueBytes: 1000},
		{Kind: "PostgreSQL", Items: 8000, ValueBytes: 1000},
		{Kind: "files", Items: 8, ValueBytes: 8 << 20},
	} {
		for range cmp.Or(*rounds, 3) {
			t.Run(spec.Kind, func(t *testing.T) {
				newPlace := placesFor(t, spec.Kind)
				spec.Place, spec.Spare = newPlace(), newPlace()
				own, addr := startProcess(t, spec, "node-1", "")
				spec.Place = newPlace()
				copied, _ := startProcess(t, spec, "node-2", addr)
				name := fmt.Sprintf("%s, values of %d bytes", spec.Kind, spec.ValueBytes)
				results.Compare(name, copied.BytesPerSecond/1e6, "MB/s", "within one process", own.BytesPerSecond/1e6)
			})
		}
	}
}

func TestCopierThrottle(t *testing.T) {
	const seconds = 8
	for _, limit := range []int{1 << 20, 32 << 20} {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			spec := nodeSpec{Kind: "bbolt", Place: t.TempDir(), Items: limit * seconds / measuredPartitions / 1000, ValueBytes: 1000, Limit: limit}
			_, addr := startProcess(t, spec, "node-1", "")
			spec.Place = t.TempDir()
			copied, _ := startProcess(t, spec, "node-2", addr)
			results.Compare(fmt.Sprintf("throttled to %d MiB/s", limit>>20), copied.BytesPerSecond/1e6, "MB/s", "limit", float64(limit)/1e6)
		})
	}
}

func TestCostOfAPlainHook(t *testing.T) {
	for _, goroutines := range []int{0, 4500, 20_000, 100_000} {
		t.Run(fmt.Sprint(goroutines), func(t *testing.T) {
			_, addr := startProcess(t, nodeSpec{}, "node-1", "")
			o, _ := startProcess(t, nodeSpec{Goroutines: goroutines}, "node-2", addr)
			name := fmt.Sprintf("plain hook, %d idle goroutines: ", goroutines)
			results.Add(name+"join", o.Join.Seconds(), "s")
			results.Add(name+"pause of the application", 1000*o.Stopped.Seconds(), "ms")
			results.Add(name+"CPU usage", 100*o.CPU.Seconds()/o.Join.Seconds(), "% of a core")
			if o.LostLease {
				t.Log("the node has lost its lease")
			}
		})
	}
}
