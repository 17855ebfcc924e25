package driver

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

func start(t *testing.T, namespaces bool) *Real {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	p, err := Start(ctx, localcluster.Options{Binary: gobuild.Program(t, "cmd/kvnode"), Dir: t.TempDir(), Namespaces: namespaces})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	return p
}

// strike injects faults for a moment and waits until the cluster has recovered.
func strike(t *testing.T, p *Real, faults string) []nemesis.Window {
	t.Helper()
	strikes, err := nemesis.Parse(faults)
	if err != nil {
		t.Fatal(err)
	}
	windows, err := nemesis.Run(t.Context(), nemesis.Options{
		Driver: p, Plan: nemesis.Plan{Strikes: strikes, Seed: 1, Hold: nemesis.Span{Min: 500 * time.Millisecond, Max: 500 * time.Millisecond}},
		RecoverWithin: 2 * time.Minute,
	})
	for _, w := range windows {
		t.Logf("%s of %v, recovered %v after it was healed: %s%s", w.Fault, w.Nodes, w.Recovered.Sub(w.Healed), w.Detail, w.NotRun)
	}
	if err != nil {
		t.Fatal(err)
	}
	return windows
}

// compare compares the copies after the faults have ended.
func compare(t *testing.T, p *Real) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	status, err := p.Status(ctx)
	if err != nil {
		t.Fatal(err)
	}
	c, err := client.New(client.Config{Endpoints: p.Endpoints(), Timeout: 30 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, found := range check.Copies(ctx, c, status.PartitionCount) {
		t.Error(found)
	}
}

func TestProcessesOnLoopback(t *testing.T) {
	need.Time(t)
	p := start(t, false)
	for _, w := range strike(t, p, "kill:primary,pause:leader,wipe:primary,corrupt:log,forget:all,rollback:primary,clone:all,membership:join,clock:leader,partition:halves,netem:loss") {
		if lacks := slices.Contains([]string{"partition:halves", "netem:loss"}, w.Fault); lacks != strings.Contains(w.NotRun, "use network namespaces") {
			t.Errorf("%s: not run, %q", w.Fault, w.NotRun)
		}
	}
	compare(t, p)
}

func TestProcessesInNamespaces(t *testing.T) {
	need.Time(t)
	need.Met(t, localcluster.Options{Namespaces: true, OwnDisks: true}.Lacks(t.Context()))
	p := start(t, true)
	stop := write(t, p)
	defer stop()
	windows := strike(t, p, "partition:one-way,netem:delay=5ms,powercut:all,fsync-error:replica,diskfull:reserve")
	// A restored disk keeps its data after a power cut.
	strike(t, p, "rollback:primary")
	strike(t, p, "powercut:all")
	stop()
	compare(t, p)
	for _, w := range windows {
		if w.Fault != "fsync-error:replica" || w.NotRun != "" {
			continue
		}
		log, err := os.ReadFile(p.Logs()[w.Nodes[0]])
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(log), "its disk cannot be trusted") || strings.Contains(string(log), "flushing memtable") {
			t.Errorf("a node must stop without another write after its disk has failed:\n%s", log)
		}
	}
}

// write writes up to 200 keys a second until stop is called.
func write(t *testing.T, p *Real) (stop func()) {
	t.Helper()
	c, err := client.New(client.Config{Endpoints: p.Endpoints(), Timeout: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			_, _ = c.Set(ctx, fmt.Sprint("key ", i%1000), []byte("value")) // failures are expected during faults
			<-time.After(5 * time.Millisecond)
		}
	})
	return sync.OnceFunc(func() {
		cancel()
		writing.Wait()
		c.Close()
	})
}
