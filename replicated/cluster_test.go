package replicated

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

func TestMain(m *testing.M) {
	// Write snapshots often, and keep little of the log.
	minSaveBytes, maxLogBytes, retainLogBytes = 2<<10, 16<<10, 1
	// Each start fills or reads whole files of the log.
	logSegmentBytes = 512 << 10
	compareEvery = 5 * time.Second
	goleak.VerifyTestMain(m)
}

// ledger is the state machine of most tests. The data of a command are its tag. The
// answer is the tag of the command before it on the same key.
type ledger struct{ Keys map[string]*cell }

type cell struct {
	Last string
	// Executed counts how often each command was executed.
	Executed map[string]int
}

func newLedger() *ledger { return &ledger{map[string]*cell{}} }

func (l *ledger) Apply(c Command) ([]byte, error) {
	k := l.Keys[c.Key]
	if k == nil {
		k = &cell{Executed: map[string]int{}}
		l.Keys[c.Key] = k
	}
	before := k.Last
	k.Last = string(c.Data)
	k.Executed[k.Last]++
	return []byte(before), nil
}

func (l *ledger) Snapshot(w io.Writer) error { return gob.NewEncoder(w).Encode(l) }
func (l *ledger) Restore(r io.Reader) error  { return gob.NewDecoder(r).Decode(l) }

// cluster runs a Store on each node of a test cluster.
type cluster[S StateMachine] struct {
	*clustertest.Cluster
	t       testing.TB
	options *Options

	mu     sync.Mutex
	stores map[string]*Store[S]
	log    buffer // the errors that the stores have logged
}

// buffer is a [bytes.Buffer] for several goroutines.
type buffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

func newCluster[S StateMachine](t testing.TB, nodes int, config clusterkit.Config, create func() S, o Options, change ...func(*clusterkit.Options)) *cluster[S] {
	t.Helper()
	return newClusterOf(t, nodes, config, func() func() S { return create }, &o, change...)
}

// newClusterOf calls version at each start of a node, to get the program that it runs.
func newClusterOf[S StateMachine](t testing.TB, nodes int, config clusterkit.Config, version func() func() S, o *Options, change ...func(*clusterkit.Options)) *cluster[S] {
	t.Helper()
	c := &cluster[S]{t: t, options: o, stores: map[string]*Store[S]{}}
	log := slog.New(slog.NewTextHandler(io.MultiWriter(t.Output(), &c.log), &slog.HandlerOptions{Level: slog.LevelError}))
	open := func(control clusterkit.Options) (clustertest.Application, error) {
		control.Logger = slog.New(slog.DiscardHandler)
		for _, f := range change {
			f(&control)
		}
		o := *o
		o.Logger = log.With("node", control.NodeID)
		s, err := Open(control, version(), o)
		if err != nil {
			return nil, err
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.stores[control.NodeID] = s
		return application[S]{s}, nil
	}
	c.Cluster = clustertest.New(t, clustertest.Config{Nodes: nodes, Cluster: config, Open: open, Timeout: 2 * time.Minute})
	return c
}

// application is a Store as a [clustertest.Application].
type application[S StateMachine] struct{ *Store[S] }

func (a application[S]) Start() error { return a.ck.StartInBackground() }

func (a application[S]) Stop(context.Context) error {
	if errors.Is(a.ck.Err(), clusterkit.ErrStopped) {
		a.node.Fail(errors.New("killed by the test")) // so that Close writes nothing
	}
	return a.Close()
}

// useFullSegments gives the log its normal files until the end of the test. The largest commands
// need them.
func useFullSegments(tb testing.TB) {
	small := logSegmentBytes
	logSegmentBytes = 0
	tb.Cleanup(func() { logSegmentBytes = small })
}

// store returns the store of a node, also while the node is down.
func (c *cluster[S]) store(id string) *Store[S] {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stores[id]
}

// view calls f at the primary of the key.
func (c *cluster[S]) view(key string, f func(S)) {
	c.t.Helper()
	c.Eventually("a view of "+key, func() bool {
		return c.store(c.WaitPrimary(key)).View(context.Background(), key, func(s S) error { f(s); return nil }) == nil
	})
}

// snapshot returns the name of the file with the snapshot of partition-0.
func (c *cluster[S]) snapshot(id string) string {
	return filepath.Join(c.Dir(id), "replicated", "state", "partition-0.snapshot")
}

// holds reports whether the copy of partition-0 on a node, which need not be the primary,
// runs and fulfils the condition.
func holds[S StateMachine](s *Store[S], condition func(S) bool) bool {
	m := s.machines.get(0)
	if m == nil {
		return false
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.stopped == nil && condition(m.state.app)
}
