// Package replicated keeps the state of an application on several nodes. It exists for the
// programs that already use it, and gets only fixes. New programs take
// [github.com/skshohagmiah/clusterkit/kvstore/objects], whose state need not fit into memory.
//
// The application implements a [StateMachine]: what a command does to the state, and
// how the state is written to a file and read again. The package does the rest. It
// writes every command to the disks of all copies, elects a new primary when a node
// dies, copies the state to new nodes, and sends commands to the node that executes
// them.
//
//	store, err := replicated.Open(clusterkit.Options{...}, newVisits, replicated.Options{})
//	store.HandleFunc("POST /visits/{page}", func(w http.ResponseWriter, r *http.Request) {
//		count, err := store.Update(r.Context(), r.PathValue("page"), nil)
//		replicated.WriteHTTP(w, count, err)
//	})
//	err = store.Run(ctx)
//
// The keys are divided into partitions, and each partition has its own state machine.
// A command can only use the keys of one partition. The state is in memory on every
// node that has a copy. Keep a partition below about 100 MB: set a higher PartitionCount
// in [clusterkit.Config] if the state is larger.
//
// A cluster accepts updates when it has two nodes. With Grow in [clusterkit.Options], the
// first node accepts them alone. The cluster then grows to three copies as nodes join, and
// requires two as soon as every partition has them.
package replicated

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/certwatch"
	"github.com/skshohagmiah/clusterkit/internal/base/logqueue"
	"github.com/skshohagmiah/clusterkit/internal/base/registration"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/migration"
)

// StateMachine is the state of one partition. It receives the commands for the keys
// of that partition. Apply and Restore are never called concurrently with any other
// method, nor with a function of [Store.View].
type StateMachine interface {
	// Apply executes a command. The primary executes it first. If it is accepted, every copy
	// repeats it in the same order, and must get the same state and the same answer. So Apply
	// must not read a clock, use a random number, depend on the order of a map, or have effects
	// outside of the state. A copy that answers differently stops until the primary repairs it.
	//
	// The caller of [Store.Update] gets the answer or the error. An error means that the command
	// was refused; Apply must then leave the state as it was. No later version of the program
	// executes that command. A panic is a refusal too, and its changes are undone.
	Apply(c Command) (answer []byte, err error)
	// Snapshot writes the whole state. It is called from time to time, so that the log
	// of commands stays short. Updates of this partition wait until it returns.
	//
	// Each snapshot is restored and compared with the state, including unexported fields. If
	// they differ, the log is kept and [Store.Warnings] names the field. Give the tag
	// `replicated:"-"` to a field that is no part of the state, such as a cache.
	Snapshot(w io.Writer) error
	// Restore reads what Snapshot has written into a new, empty state machine.
	Restore(r io.Reader) error
}

// Command is what [Store.Update] was called with.
type Command struct {
	Key  string
	Data []byte
	// Time is when the primary received the command, in UTC. It is the same on every
	// copy, and never goes back. It comes from a clock that the nodes keep together,
	// so one machine with a wrong clock does not move it.
	Time time.Time
}

// The errors of [Store]. Use [errors.Is].
var (
	// ErrUnavailable means that nothing was executed, and that a later attempt may
	// succeed. HTTP status 503.
	ErrUnavailable = errors.New("unavailable")
	// ErrOutcomeUnknown means that the command may have been executed, or may still be
	// executed. HTTP status 504.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrRefused means that Apply has returned an error, whose text follows. HTTP status
	// 409.
	ErrRefused = errors.New("refused")
	// ErrInvalid means that the key or the id is empty, or that an argument is too
	// long. HTTP status 400.
	ErrInvalid = errors.New("invalid")
	// ErrUnknownCommand is what [StateMachine].Apply returns for a command that it does not know.
	// On the primary, that refuses the command. If a newer primary has accepted it, this copy
	// stops until the node has the newer version. The node continues.
	ErrUnknownCommand = errors.New("unknown command")
)

// Options configure a [Store]. The zero value uses the defaults.
type Options struct {
	// CopyBytesPerSecond limits the rate at which this node receives copies of
	// partitions, and the rate at which it sends them. Default 32 MiB.
	CopyBytesPerSecond int64
	// AcceptChangedAnswers lets a copy continue although Apply answers a logged command differently
	// than the primary did. That changes the past. The copy also drops the commands that Apply does not
	// know, and the fields that Restore leaves out. Set it for one start, if all copies of a
	// partition have stopped and no version of the program can repeat their commands.
	AcceptChangedAnswers bool
	// Logger receives the log messages. Default: the logger of the ClusterKit with
	// [Open], and [slog.Default] with [Attach]. Its lines pass through the queue of
	// [clusterkit.Options.Logger], so it may block.
	Logger *slog.Logger
	// Registerer receives the metrics, whose names start with "replicated_". Default:
	// that of the ClusterKit with [Open], so that GET /metrics returns them, and a new
	// registry with [Attach].
	Registerer prometheus.Registerer
}

// Store is one node of the cluster. It has the state of some partitions, and sends
// commands for the others to their primaries. Its methods may be called concurrently.
type Store[S StateMachine] struct {
	metrics  *registration.Set
	ck       *clusterkit.ClusterKit
	log      *slog.Logger
	node     *engine.Node
	machines *machines[S]

	closing sync.Once
	closed  chan struct{}
	failure error // the result of stop; read it only after closed is closed
}

// Open opens the state in control.DataDir, and [Store.Run] starts the node. create
// returns an empty state machine. Open sets the option ManagedReplication itself.
func Open[S StateMachine](control clusterkit.Options, create func() S, o Options) (*Store[S], error) {
	control.ManagedReplication = true
	o.Logger = cmp.Or(o.Logger, control.Logger)
	if control.Registerer == nil {
		control.Registerer = prometheus.NewRegistry()
	}
	if o.Registerer == nil {
		o.Registerer = control.Registerer
	}
	ck, err := clusterkit.NewClusterKit(control)
	if err != nil {
		return nil, err
	}
	s, err := Attach(ck, control.DataDir, create, o)
	if err != nil {
		return nil, errors.Join(err, ck.Stop())
	}
	return s, nil
}

// Attach is [Open] for a ClusterKit that the caller has made with the option
// ManagedReplication, and has not started. dataDir is its DataDir.
//
// Attach is for tests with package clustertest, which calls Config.Prepare with each
// new node. After Cluster.Kill or Cluster.Stop, call [Store.Close] before
// Cluster.Restart.
func Attach[S StateMachine](ck *clusterkit.ClusterKit, dataDir string, create func() S, o Options) (*Store[S], error) {
	if !ck.ManagedReplication() {
		return nil, fmt.Errorf("%w ManagedReplication: it is not set, but this package replicates the data: set it", clusterkit.ErrOptions)
	}
	if o.CopyBytesPerSecond == 0 {
		o.CopyBytesPerSecond = migration.DefaultBytesPerSecond
	}
	limits := migration.Settings{BytesPerSecond: o.CopyBytesPerSecond, Copies: migration.DefaultCopies}
	if limits.Check() != nil {
		return nil, fmt.Errorf("%w CopyBytesPerSecond: %d is out of range: use at least %d", clusterkit.ErrOptions, o.CopyBytesPerSecond, migration.MinBytesPerSecond)
	}
	if o.Registerer == nil {
		o.Registerer = prometheus.NewRegistry()
	}
	logs := logqueue.Of(ck.Logger())
	s := &Store[S]{ck: ck, log: logs.Logger(cmp.Or(o.Logger, slog.Default())), closed: make(chan struct{})}
	s.metrics = registration.New(o.Registerer)
	dir := filepath.Join(dataDir, "replicated")
	var err error
	if s.machines, err = openMachines(filepath.Join(dir, "state"), program[S]{create, o.AcceptChangedAnswers}, ck, s.log); err != nil {
		logs.Flush()
		return nil, err
	}
	s.node, err = engine.Open(engine.Options{
		Dir: dir, Cluster: ck, Storage: s.machines, Dial: ck.DialNode, Logger: s.log,
		Clock: s.machines.clock, ClockTracksDay: true, MayLead: s.machines.unfit.mayLead,
		Registerer:     prometheus.WrapRegistererWithPrefix("replicated_", s.metrics),
		Migration:      func(*clusterkit.Map) migration.Settings { return limits },
		LogRetainBytes: retainLogBytes, LogSegmentBytes: logSegmentBytes,
	})
	if err != nil {
		s.metrics.UnregisterAll()
		s.machines.close()
		logs.Flush()
		return nil, err
	}
	s.machines.node = s.node
	s.machines.wg.Go(func() { s.compareAll(s.machines.ctx) })
	s.node.AddWarnings(ck.Warnings)
	s.node.AddWarnings(s.machines.problems.warnings)
	ck.HandleWarnings(s.Warnings)
	s.machines.wg.Go(func() { s.logWarnings(s.machines.ctx) })
	ck.HandlePartitionChange(s.node.Migrate)
	ck.HandleFunc(engine.Path, s.nodesOnly(s.node.Handler().ServeHTTP))
	ck.HandleFunc(updateCall.Pattern(), s.ownCluster(updateCall.Serve(s.serveUpdate).ServeHTTP))
	ck.HandleFunc(stateCall.Pattern(), s.ownCluster(s.machines.serveState))
	ck.HandleFunc(settledCall.Pattern(), s.ownCluster(s.machines.serveSettled))
	return s, nil
}

// ownCluster refuses requests of clients, and those that name another cluster.
func (s *Store[S]) ownCluster(h http.HandlerFunc) http.HandlerFunc {
	return s.nodesOnly(func(w http.ResponseWriter, r *http.Request) {
		if m := s.ck.Map(); m == nil || r.URL.Query().Get("cluster") != m.ClusterUUID {
			http.Error(w, "this node is of another cluster, or has not joined one", http.StatusServiceUnavailable)
			return
		}
		h(w, r)
	})
}

// nodesOnly refuses requests of clients.
func (s *Store[S]) nodesOnly(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !s.ck.FromNode(r) {
			http.Error(w, "only nodes of this cluster may do this", http.StatusForbidden)
			return
		}
		h(w, r)
	}
}

// HandleFunc adds a route of the application to the HTTP port of the node, like
// [clusterkit.ClusterKit.HandleFunc]. Call it before [Store.Run].
func (s *Store[S]) HandleFunc(pattern string, handler http.HandlerFunc) {
	s.ck.HandleFunc(pattern, handler)
}

// ClusterKit returns the control plane of this node.
func (s *Store[S]) ClusterKit() *clusterkit.ClusterKit { return s.ck }

// Warnings returns the problems of this node that an operator should fix, such as a wrong
// clock, a copy that has stopped, or a snapshot that loses state. Each one includes the fix.
// GET /health/detailed shows them too.
func (s *Store[S]) Warnings() []string { return s.node.Warnings() }

// logWarnings logs each warning about the options when it appears, until the context ends.
func (s *Store[S]) logWarnings(ctx context.Context) {
	logged := map[string]bool{}
	for {
		if sleep.For(ctx, time.Second) != nil {
			return
		}
		for _, warning := range certwatch.Unlogged(s.ck.Warnings()) {
			if !logged[warning] {
				logged[warning] = true
				s.log.Warn(warning)
			}
		}
	}
}

// Run starts the node and returns when it has stopped. When the context ends, Run hands
// the partitions over to other nodes, stops the node and returns nil. Run also returns
// when the node cannot continue, for example because its disk has failed, or because it
// was removed from the cluster. The program should then end.
func (s *Store[S]) Run(ctx context.Context) error {
	if err := s.ck.StartInBackground(); err != nil {
		return errors.Join(err, s.Close())
	}
	select {
	case <-ctx.Done():
		return s.Close()
	case <-s.ck.Done():
		if err := s.ck.Err(); !errors.Is(err, clusterkit.ErrStopped) {
			return errors.Join(err, s.Close())
		}
		return s.Close() // which another goroutine has called
	case <-s.node.Failed():
		logqueue.Of(s.log).FlushBriefly()
		return s.node.Failure() // nothing is closed, so that the other nodes take over at once
	}
}

const (
	// handOverTimeout limits the time for handing over partitions when a node stops.
	handOverTimeout = 2 * time.Second
	// successorTimeout limits the time in which the new primaries can then get their state.
	successorTimeout = 3 * time.Second
)

// Close hands the partitions over to other nodes, saves their state, and stops the node and its
// ClusterKit. The next version of the program then executes no past command. It may be called again.
func (s *Store[S]) Close() error {
	s.closing.Do(func() {
		go func() {
			defer close(s.closed)
			s.failure = s.stop()
		}()
	})
	<-s.closed
	return s.failure
}

func (s *Store[S]) stop() error {
	defer s.metrics.UnregisterAll()
	ctx, cancel := context.WithTimeout(context.Background(), handOverTimeout)
	defer cancel()
	if s.ck.Err() == nil {
		s.node.PlanShutdown()
	}
	led := s.led()
	err := s.ck.PrepareStop(ctx)
	if err == nil {
		err = s.node.HandOver(ctx)
	}
	if err != nil {
		s.log.Info("the node stops before its hand-over is complete", "error", err)
	}
	if err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), successorTimeout)
		defer cancel()
		s.machines.awaitSuccessors(ctx, led)
	}
	s.machines.end()
	s.node.Halt()
	s.machines.close()
	if s.node.Failure() == nil {
		s.machines.saveAll()
	}
	return errors.Join(s.node.Close(), s.ck.Stop()) // last, because it unlocks the directory
}

// led returns the partitions that this node serves with a copy that runs.
func (s *Store[S]) led() []uint32 {
	return slices.DeleteFunc(s.machines.ids(), func(id uint32) bool {
		r := s.node.Replica(id)
		return r == nil || r.Serving() == 0 || s.machines.problems.has(id, stopProblem)
	})
}
