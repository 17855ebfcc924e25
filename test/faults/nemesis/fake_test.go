package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/cable"
)

// fake is a driver without a cluster. It records all calls, and returns an
// error for calls that make no sense or that would cause data loss.
type fake struct {
	mu    sync.Mutex
	nodes []string
	// Each map has the nodes in one state: off are stopped, still are paused, and
	// so on.
	off, still, full, broken, wiped, damaged, copied map[string]bool
	wrong                                            map[string]time.Duration
	links                                            map[Link]cable.Shape
	acts                                             []string
	lacking                                          Means
	minInSync                                        int
	// recovered: the survivors have been recovered, so that the other nodes may lose their data.
	recovered bool
	// refuses: nodes refuse to start with damaged data.
	refuses bool
	// fails is the prefix of a call that fails.
	fails string
	// sticks: the cluster never recovers from a fault.
	sticks bool
	// hangs: Repair blocks until its context ends.
	hangs bool
}

func newFake() *fake {
	return &fake{
		nodes: []string{"a", "b", "c"},
		off:   map[string]bool{}, still: map[string]bool{}, full: map[string]bool{}, broken: map[string]bool{},
		wiped: map[string]bool{}, damaged: map[string]bool{}, copied: map[string]bool{},
		wrong: map[string]time.Duration{}, links: map[Link]cable.Shape{}, minInSync: 2,
	}
}

// act records a call, and returns an error if the call must fail.
func (f *fake) act(format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	f.acts = append(f.acts, text)
	if f.fails != "" && strings.HasPrefix(text, f.fails) {
		return errors.New(text + " failed")
	}
	return nil
}

// change switches a state of some nodes. It returns an error if a node is
// already in the new state.
func (f *fake) change(what string, state map[string]bool, to bool, nodes ...string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.act("%s %s", what, strings.Join(nodes, " ")); err != nil {
		return err
	}
	for _, n := range nodes {
		if !slices.Contains(f.nodes, n) || state[n] == to {
			return fmt.Errorf("%s %s: it makes no sense", what, n)
		}
		if state[n] = to; !to {
			delete(state, n)
		}
	}
	return nil
}

func (f *fake) FailTable(_ context.Context, node string) (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return "000010.sst", f.act("fail a table of %s", node)
}

func (f *fake) Delay(node string, by time.Duration) (int64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return 1, f.act("delay %s by %v", node, by)
}

func (f *fake) Nodes() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.nodes)
}

func (f *fake) Status(context.Context) (*client.Status, error) {
	s := &client.Status{Leader: "b", MinInSync: f.minInSync}
	for _, p := range []string{"a", "a", "a", "b", "b", "c"} {
		s.Partitions = append(s.Partitions, client.Partition{Primary: p})
	}
	return s, nil
}

func (f *fake) trouble() error {
	if n := len(f.off) + len(f.still) + len(f.full) + len(f.broken) + len(f.links); n > 0 {
		return fmt.Errorf("%d things are wrong", n)
	}
	for n, by := range f.wrong {
		if by != 0 {
			return fmt.Errorf("the clock of %s is wrong", n)
		}
	}
	clear(f.wiped)
	clear(f.damaged)
	f.recovered = false
	return nil
}

func (f *fake) AwaitInSync(ctx context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.sticks && len(f.acts) > 0 {
		<-ctx.Done()
		return fmt.Errorf("a is drained: %w", context.Cause(ctx))
	}
	return f.trouble()
}

func (f *fake) Diagnose(context.Context) string { return "a: it waits for a copy" }

func (f *fake) Lacks(m Means) string {
	if m != "" && m == f.lacking {
		return "it was never bought"
	}
	return ""
}

func (f *fake) Kill(_ context.Context, nodes ...string) error {
	return f.change("kill", f.off, true, nodes...)
}

func (f *fake) Stop(_ context.Context, node string) error { return f.change("stop", f.off, true, node) }

func (f *fake) Start(ctx context.Context, nodes ...string) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return f.change("start", f.off, false, nodes...)
}

func (f *fake) StartDamaged(ctx context.Context, node string) (bool, error) {
	if f.refuses {
		return true, nil
	}
	return false, f.Start(ctx, node)
}

func (f *fake) Clone(_ context.Context, nodes ...string) error {
	return f.change("clone", map[string]bool{}, true, nodes...)
}

func (f *fake) Running(node string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !f.off[node]
}

func (f *fake) Pause(nodes ...string) error  { return f.change("pause", f.still, true, nodes...) }
func (f *fake) Resume(nodes ...string) error { return f.change("resume", f.still, false, nodes...) }

func (f *fake) ClosePorts(node string) error {
	others := slices.DeleteFunc(f.Nodes(), func(n string) bool { return n == node })
	return f.Shape(cable.Shape{Cut: true}, links(others, []string{node})...)
}

func (f *fake) Shape(s cable.Shape, links ...Link) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, l := range links {
		if l.From == l.To || !slices.Contains(f.nodes, l.From) || !slices.Contains(f.nodes, l.To) {
			return fmt.Errorf("there is no link %v", l)
		}
		f.links[l] = s
	}
	return f.act("shape %d links", len(f.links))
}

func (f *fake) Mend() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	met := int64(len(f.links))
	clear(f.links)
	f.acts = append(f.acts, "mend")
	return met
}

func (f *fake) Isolate(node string) error {
	return f.change("isolate", f.still, true, node)
}

func (f *fake) Unite(node string) error { return f.change("unite", f.still, false, node) }

func (f *fake) Join(context.Context) (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range []string{"a", "b", "c", "d"} {
		if !slices.Contains(f.nodes, n) {
			f.nodes = append(f.nodes, n)
			return n, f.act("join %s", n)
		}
	}
	return "", errors.New("all nodes are members")
}

func (f *fake) Drain(_ context.Context, node string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.act("drain %s", node)
}

func (f *fake) Undrain(_ context.Context, node string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.act("undrain %s", node)
}

func (f *fake) Leave(_ context.Context, node string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.trouble(); err != nil || len(f.nodes) < 4 {
		return fmt.Errorf("%s leaves with %d nodes: %w", node, len(f.nodes), err)
	}
	f.nodes = slices.DeleteFunc(f.nodes, func(n string) bool { return n == node })
	return f.act("leave %s", node)
}

func (f *fake) CutPower(_ context.Context, nodes ...string) error {
	return f.change("power off", f.off, true, nodes...)
}

func (f *fake) Fill(node string, but int64) error {
	return f.change(fmt.Sprintf("fill but %d", but), f.full, true, node)
}

func (f *fake) Free(node string) error { return f.change("free", f.full, false, node) }

func (f *fake) Break(_ context.Context, node string) error {
	if err := f.change("break", f.broken, true, node); err != nil {
		return err
	}
	f.off[node] = true
	return nil
}

func (f *fake) Repair(ctx context.Context, node string) error {
	if f.hangs {
		<-ctx.Done()
		return context.Cause(ctx)
	}
	return f.change("repair", f.broken, false, node)
}

// mayLose returns an error if node must not lose its data, because it is
// running or because another node has lost its data.
func (f *fake) mayLose(node string) error {
	if !f.off[node] {
		return fmt.Errorf("%s is running", node)
	}
	for n := range f.damaged {
		if n != node && !f.recovered {
			return fmt.Errorf("%s has lost its data already", n)
		}
	}
	f.damaged[node] = true
	return nil
}

func (f *fake) Wipe(node string) error {
	if err := f.mayLose(node); err != nil {
		return err
	}
	return f.change("wipe", f.wiped, true, node)
}

func (f *fake) Damage(node string, part Part, _ *rand.Rand) (string, error) {
	if err := f.act("damage %s of %s", part, node); err != nil {
		return "", ErrNoPlace
	}
	return string(part), f.mayLose(node)
}

func (f *fake) Copy(node string) error { return f.change("copy", f.copied, true, node) }

func (f *fake) Restore(node string) error {
	if err := f.mayLose(node); err != nil {
		return err
	}
	return f.change("restore", f.copied, false, node)
}

func (f *fake) Jump(node string, by time.Duration) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.wrong[node] += by
	return f.act("clock of %s", node)
}
