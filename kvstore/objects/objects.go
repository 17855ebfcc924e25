// Package objects keeps the values of an application on several nodes, and runs its methods where
// the values are. Import it when no acknowledged change may be lost, and the program will change.
//
//	app := objects.NewApp()
//	accounts := objects.Define[Account](app, "account")
//	withdraw := objects.Method(accounts, "withdraw", func(c *objects.Call, a *Account, amount int) (int, error) {
//		if amount > a.Balance {
//			return 0, ErrFunds
//		}
//		a.Balance -= amount
//		return a.Balance, nil
//	})
//	store, err := app.Open(clusterkit.Options{DataDir: "data"}, kvstore.Options{})
//	err = store.Start(ctx)
//	balance, err := withdraw.Call(ctx, "ann", 800) // on any node; errors.Is(err, ErrFunds) works
//
// A method runs on the primary of its object, on a copy of the value. The nodes replicate the
// resulting value, and never run the method again to get it. So a method may read the clock, use
// random numbers, fail, panic, and change between releases.
//
// Each object is one key of [kvstore], with JSON as its value. So objects are on disk, and backups,
// kvctl and the console show them.
//
// Package [github.com/skshohagmiah/clusterkit/kvstore/kvtest] tests an application on virtual time.
package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/program"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// App has the types and methods of an application. Define all of them, and then call [App.Open].
// It runs on one node at a time, or on all nodes of a cluster of package kvtest.
type App struct {
	mu sync.Mutex
	// types are in the order of their definitions, and stored has them by the names in their keys.
	types    []*definition
	stored   map[string]*definition
	problems []error
	// opened is set by Open. The fields above do not change afterwards.
	opened atomic.Bool
	nodes  nodes
}

// NewApp returns an application without types.
func NewApp() *App { return &App{stored: map[string]*definition{}} }

// addType reports whether the name was free.
func (a *App) addType(storedName string, d *definition) bool {
	_, taken := a.stored[storedName]
	a.stored[storedName] = d
	return !taken
}

// method returns the method that a timer or a request names, or nil.
func (a *App) method(storedType, name string) *method {
	if d := a.stored[storedType]; d != nil {
		return d.methods[name]
	}
	return nil
}

// check returns the mistakes in the definitions.
func (a *App) check() error {
	mistakes := slices.Clone(a.problems)
	for _, d := range a.types {
		if err := d.checkMigrations(); err != nil {
			mistakes = append(mistakes, api.Errorf(api.CodeBadRequest, "type %q: %v", d.name, err))
		}
	}
	return errors.Join(mistakes...)
}

var validName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// define adds a type or a method with add, which reports whether the name was free. [App.Open]
// returns the problems.
func (a *App) define(what, name string, add func() bool, problems ...error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.opened.Load():
		panic(fmt.Sprintf("objects: %s is defined after App.Open: define it before", what))
	case !validName.MatchString(name):
		problems = append(problems, errors.New("the name is invalid: use 1 to 64 ASCII letters, digits, '.', '_' and '-'"))
	case !add():
		problems = append(problems, errors.New("it is defined twice: use another name"))
	}
	for _, err := range problems {
		if err != nil {
			a.problems = append(a.problems, api.Errorf(api.CodeBadRequest, "%s: %v", what, err))
		}
	}
}

// Open opens the data of this node, like [kvstore.New]. Calls work from [kvstore.Store.Start] until
// [kvstore.Store.Close]. All nodes of the cluster run the application.
//
// The error is [ErrInvalid] if a definition is wrong, for example if a type would not survive
// encoding. Open then writes nothing. An App can be opened again after its store is closed.
func (a *App) Open(control clusterkit.Options, o kvstore.Options) (*kvstore.Store, error) {
	world := control.Machine.World()
	if world != nil {
		world.Claim(a)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.nodes.admit(world) {
		return nil, api.Errorf(api.CodeBadRequest, "the App is open already: close its store, or make another App; only the nodes of one kvtest cluster can share an App")
	}
	if err := a.check(); err != nil {
		return nil, err
	}
	if c := control.Config; c != nil && c.Hash != "" && c.Hash != clusterkit.HashCRC16Slots {
		return nil, fmt.Errorf("%w Config.Hash: with %q, a timer is not in the partition of its object: leave it empty", clusterkit.ErrOptions, c.Hash)
	}
	store, err := kvstore.New(control, o)
	if err != nil {
		return nil, err
	}
	rt := newRuntime(a, store)
	if err := store.Node().Install(rt); err != nil {
		return nil, errors.Join(err, store.Close())
	}
	store.ClusterKit().WhilePrimary(rt.timers.serve)
	store.ClusterKit().WhilePrimary(rt.audit.serve)
	a.opened.Store(true)
	a.nodes.add(rt)
	return store, nil
}

// runtime is an App on an open node.
type runtime struct {
	app     *App
	kit     *clusterkit.ClusterKit
	host    *program.Host
	timers  *timers
	audit   *audit
	client  *client.Client
	log     *slog.Logger
	calls   *prometheus.CounterVec
	panics  *prometheus.CounterVec
	callers callers
}

func newRuntime(a *App, store *kvstore.Store) *runtime {
	calls := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "object_calls_total",
		Help: "Object method calls that this node has run, by type, method and outcome: ok, refused or panic.",
	}, []string{"type", "method", "outcome"})
	panics := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "object_panics_total",
		Help: "Object method calls that panicked on this node, by type and method.",
	}, []string{"type", "method"})
	for _, d := range a.types {
		for _, m := range d.methods {
			panics.WithLabelValues(d.name, m.name) // an alert sees the first panic only as a rise from 0
		}
	}
	return &runtime{app: a, kit: store.ClusterKit(), client: store.Client(), calls: calls, panics: panics}
}

// Attach implements [program.Program].
func (rt *runtime) Attach(host *program.Host) error {
	rt.host = host
	rt.log = host.Log
	rt.timers = newTimers(rt)
	rt.audit = newAudit(rt)
	if err := errors.Join(host.Metrics.Register(rt.calls), host.Metrics.Register(rt.panics), host.Metrics.Register(rt.timers.outcomes)); err != nil {
		return err
	}
	host.Engine.AddWarnings(rt.warnings)
	return nil
}

func (rt *runtime) warnings() []string {
	all := slices.Concat(rt.timers.problems.warnings(), rt.audit.warnings())
	slices.Sort(all)
	return slices.Compact(all)
}

// Detach implements [program.Program].
func (rt *runtime) Detach() { rt.app.nodes.remove(rt) }

// Written implements [program.Program].
func (rt *runtime) Written(partition int, key []byte) {
	rt.timers.written(partition, key)
	rt.audit.written(partition, key)
}

// Run runs a method on this node, which is the primary. It implements [program.Program].
func (rt *runtime) Run(ctx context.Context, in command.Invocation) (command.MethodResult, error) {
	typ, id := splitObjectKey(in.Key)
	c := &Call{rt: rt, ctx: ctx, key: in.Key, id: id, read: in.Read, exists: in.Value != nil}
	if in.Timer != "" {
		// The receipt was absent, and it outlasts the timer. So if the timer still exists now, this
		// call has not arrived before, however late this attempt is.
		t, err := rt.readTimer(ctx, in.Timer)
		if errors.Is(err, api.ErrNotFound) {
			return command.MethodResult{}, nil
		}
		if err := cmp.Or(err, rt.checkPause(ctx)); err != nil {
			return command.MethodResult{}, err
		}
		if wanted, err := c.claim(t); !wanted {
			return command.MethodResult{}, err
		}
		in.Method = t.Method
		in.Arg = t.Arg
	}
	m := rt.app.method(typ, in.Method)
	if m == nil {
		return command.MethodResult{}, incompatible("the program on %s has no method %q for the type %q: call it when all nodes run a version that has it", rt.host.ID, in.Method, typ)
	}
	c.due, _ = message.TimerDue([]byte(in.Timer))
	result, err := c.run(m, in)
	effects := command.MethodResult{Answer: append([]byte{answerResult}, result...), Writes: c.writes}
	switch refused, ok := errors.AsType[*refusal](err); {
	case ok && in.Timer == "":
		return command.MethodResult{Answer: refused.answer()}, nil
	case ok: // the node must not take an error of the method for one of its own
		return command.MethodResult{}, errors.New(refused.Text)
	case err != nil:
		return command.MethodResult{}, err
	default:
		return effects, effects.Check()
	}
}
