package objects

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/testkit/freeport"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

type account struct {
	Balance int
	Log     []int
}

var errFunds = errors.New("insufficient funds")

// bank is a node in this process.
type bank struct {
	t        *testing.T
	app      *App
	control  clusterkit.Options
	store    *kvstore.Store
	accounts *Type[account]
	add      *Func[int, int]
	// do runs the script that has the name in its argument.
	do *Func[string, int]

	mu     sync.Mutex
	logged bytes.Buffer
}

type script = func(b *bank, c *Call, a *account) error

// scripts are shared by all nodes, like the code of a program.
var scripts sync.Map

// named returns the argument for do.
func named(f script) string {
	name := fmt.Sprintf("%p", &f)
	scripts.Store(name, &f)
	return name
}

func newBank(t *testing.T) *bank {
	b := &bank{t: t, app: NewApp()}
	b.control = clusterkit.Options{
		NodeID: "node-1", DataDir: t.TempDir(), HTTPAddr: freeport.Addr(t), RaftAddr: freeport.Addr(t),
		Config: &clusterkit.Config{PartitionCount: 3}, Logger: slog.New(slog.NewTextHandler(b, &slog.HandlerOptions{Level: slog.LevelWarn})),
	}
	b.accounts = Define[account](b.app, "account")
	b.add = Method(b.accounts, "add", func(_ *Call, a *account, amount int) (int, error) {
		if a.Balance += amount; a.Balance < 0 {
			return 0, fmt.Errorf("%d are missing: %w", -a.Balance, errFunds)
		}
		return a.Balance, nil
	})
	b.do = Method(b.accounts, "do", func(c *Call, a *account, name string) (int, error) {
		f, _ := scripts.Load(name)
		err := (*f.(*script))(b, c, a)
		return a.Balance, err
	})
	return b
}

func (b *bank) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.logged.Write(p)
}

func (b *bank) hasLogged(text string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Contains(b.logged.String(), text)
}

func (b *bank) start() *bank {
	b.t.Helper()
	store, err := b.app.Open(b.control, kvstore.Options{})
	must(b.t, err)
	b.t.Cleanup(func() { must(b.t, store.Close()) })
	must(b.t, store.Start(b.t.Context()))
	b.store = store
	return b
}

// startThree starts a cluster with TLS, in which each node leads a partition.
func startThree(t *testing.T) (nodes []*bank) {
	for i := range 3 {
		b := newBank(t)
		b.control.NodeID, b.control.Token = fmt.Sprint("node-", i+1), "a token of the test cluster"
		if i > 0 {
			b.control.JoinAddr = nodes[0].control.HTTPAddr
		}
		nodes = append(nodes, b.start())
	}
	nodehttp.Await(t, "a partition on each node", func() bool {
		primaries := map[string]bool{}
		for _, p := range nodes[0].store.ClusterKit().Map().Partitions {
			if len(p.InSync) == 3 {
				primaries[p.Primary] = true
			}
		}
		return len(primaries) == 3
	})
	return nodes
}

func (b *bank) run(id string, f script) error {
	_, err := b.do.Call(b.t.Context(), id, named(f))
	return err
}

// balance is -1 for an account that does not exist.
func (b *bank) balance(id string) int {
	b.t.Helper()
	a, err := b.accounts.Get(b.t.Context(), id)
	if errors.Is(err, ErrNotFound) {
		return -1
	}
	must(b.t, err)
	return a.Balance
}

func (b *bank) expect(id string, want int) {
	b.t.Helper()
	if got := b.balance(id); got != want {
		b.t.Errorf("%s has %d, want %d", id, got, want)
	}
}

func (b *bank) keys(prefix string) (keys []string) {
	b.t.Helper()
	for item, err := range b.store.Client().Scan(b.t.Context(), prefix, client.ScanOptions{Newer: true}) {
		must(b.t, err)
		keys = append(keys, item.Key)
	}
	return keys
}

// awaitDelivery waits until no timer and no receipt is left.
func (b *bank) awaitDelivery() {
	b.t.Helper()
	nodehttp.Await(b.t, "all timers", func() bool { return len(b.keys("object.")) == 0 })
}

func (b *bank) set(key, value string) {
	b.t.Helper()
	_, err := b.store.Client().Set(b.t.Context(), key, []byte(value))
	must(b.t, err)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectError(t *testing.T, err, want error, text string) {
	t.Helper()
	if !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %q with %q", err, want, text)
	}
}

func errorOf[T any](_ T, err error) error { return err }
