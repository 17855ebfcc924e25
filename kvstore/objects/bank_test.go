package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

type account struct {
	Balance int
	Log     []int
}

var errFunds = errors.New("insufficient funds")

// bank is the application of the tests, and its cluster after start.
type bank struct {
	*kvtest.Cluster
	t        *testing.T
	app      *App
	kv       *client.Client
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
	synctest.Wait() // lines pass through a queue
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Contains(b.logged.String(), text)
}

// start starts a cluster with TLS, in which each node leads a partition.
func (b *bank) start(nodes int) *bank {
	b.t.Helper()
	b.Cluster = kvtest.New(b.t, kvtest.Config{
		Nodes:   nodes,
		Cluster: clusterkit.Config{PartitionCount: 3},
		Open:    b.app.Open,
		Options: func(control *clusterkit.Options, _ *kvstore.Options) {
			control.Token = "a token of the test cluster"
			control.Logger = slog.New(slog.NewTextHandler(b, &slog.HandlerOptions{Level: slog.LevelWarn}))
		},
	})
	b.kv = b.Client()
	return b
}

// onEachNode returns contexts like those of handlers. Each sends calls through its own node.
func (b *bank) onEachNode() (contexts []context.Context) {
	for _, rt := range b.app.nodes.all() {
		contexts = append(contexts, rt.host.NewContext(b.t.Context()))
	}
	return contexts
}

// runtime returns the runtime of the only node.
func (b *bank) runtime() *runtime { return b.app.nodes.all()[0] }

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
	for item, err := range b.kv.Scan(b.t.Context(), prefix, client.ScanOptions{Newer: true}) {
		must(b.t, err)
		keys = append(keys, item.Key)
	}
	return keys
}

// awaitDelivery waits until no timer and no receipt is left.
func (b *bank) awaitDelivery() {
	b.t.Helper()
	await.True(b.t, "all timers", func() bool { return len(b.keys("object.")) == 0 })
}

func (b *bank) set(key, value string) {
	b.t.Helper()
	_, err := b.kv.Set(b.t.Context(), key, []byte(value))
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
