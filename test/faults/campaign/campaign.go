// Package campaign puts a cluster under load, injects faults according to a
// plan, and checks that no data is lost or wrong.
//
// Two loads run at the same time. The first one has a fixed rate and measures
// how long the cluster was unavailable. The second one records each of its
// operations on a few keys, and the recorded history must be linearizable. It
// includes transactions across partitions, and backups are taken while they run.
// Each node is asked for what it has just written, also one that a fault has hit.
// Producers and consumers of job queues run beside both.
//
// When the faults are over and the cluster has recovered, the campaign reads
// all keys back and compares the copies of each partition. It also searches the
// logs of the nodes for epochs that two of them have served.
package campaign

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// Cluster is the cluster that receives the load and the faults.
type Cluster interface {
	nemesis.Cluster
	// Endpoints returns the HTTP addresses of the nodes.
	Endpoints() []string
	// RedisEndpoints returns their addresses for Redis clients.
	RedisEndpoints() []string
	// Logs returns the log file of each node, by node ID.
	Logs() map[string]string
}

// Options configure a campaign.
type Options struct {
	Cluster Cluster
	Plan    nemesis.Plan
	// Target is the protocol of both loads, one of [target.Protocols].
	Target string
	// Rounds is the minimum number of times that each fault is injected. Duration
	// is the minimum time in which faults are started.
	Rounds   int
	Duration time.Duration
	// AtMost is passed to [nemesis.Options].
	AtMost time.Duration
	// RecoverWithin is passed to [nemesis.Options].
	RecoverWithin time.Duration
	// MaxUnavailable is how long a fault may make writes to any part of the keys
	// unavailable. 0 means no limit.
	MaxUnavailable time.Duration
	// Rate is the number of operations per second of the load with a fixed rate.
	Rate float64
	// Think is the average pause of each client of the recorded load. That load must be
	// slow, because its history is checked.
	Think time.Duration
	// Kvctl is the path of the program that takes backups, or "" for none.
	Kvctl string
	// Dir receives the recorded history and the findings in it.
	Dir string
	// Told, if not nil, is called when a fault begins and when it has ended.
	Told func(nemesis.Window)
	// BeforeStrike is passed to [nemesis.Options].
	BeforeStrike func(context.Context) error
}

// Result is the result of a campaign.
type Result struct {
	Began   time.Time     `json:"began"`
	Elapsed time.Duration `json:"elapsed_ns"`
	Seed    uint64        `json:"seed"`
	Target  string        `json:"target"`
	Windows []Window      `json:"windows"`
	// Budget is how long a fault may make writes unavailable, 0 for no limit.
	Budget time.Duration `json:"budget_ns"`
	// Calm is the longest unavailability that no fault caused.
	Calm time.Duration `json:"calm_ns"`
	// Load is the result of the load with a fixed rate.
	Load *workload.Result `json:"load"`
	// Verdict has the findings in the recorded history, the copies and the logs.
	Verdict *check.Verdict `json:"verdict"`
	// NoTransactions is why the recorded load had no transactions, "" if it had.
	NoTransactions string `json:"no_transactions,omitempty"`
	// Backups is nil if none were taken.
	Backups *BackupSeries `json:"backups,omitempty"`
	// Queues is nil if the campaign ended before they were judged.
	Queues *workload.JobResult `json:"queues,omitempty"`
	// Partitions is the number of partitions whose copies were compared. Epochs is
	// the number of epochs that nodes served.
	Partitions int `json:"partitions"`
	Epochs     int `json:"epochs"`
	// Failure is why the campaign ended early, "" if it did not.
	Failure     string `json:"failure,omitempty"`
	Interrupted bool   `json:"interrupted,omitempty"`
}

// Window is the time of one fault, with the unavailability that it caused.
type Window struct {
	nemesis.Window
	Unavailable time.Duration `json:"unavailable_ns"`
}

// The settings of the loads.
const (
	operationWithin = 5 * time.Second
	finalWithin     = 2 * time.Minute
	verifyWithin    = 30 * time.Second
	loadClients     = 2000
	loadKeys        = 500
)

// Run runs a campaign. The result describes all failures of the cluster, even
// if Run also returns an error.
func Run(ctx context.Context, o Options) (*Result, error) {
	r := &Result{Began: time.Now(), Seed: o.Plan.Seed, Target: o.Target, Budget: o.MaxUnavailable}
	err := r.run(ctx, o)
	r.Elapsed = time.Since(r.Began)
	r.Interrupted = ctx.Err() != nil
	if r.Load != nil {
		r.attribute()
	}
	return r, err
}

func (r *Result) run(ctx context.Context, o Options) error {
	background, err := open(ctx, o.Cluster, o.Target, client.WhereRepetitionShows)
	if err != nil {
		return err
	}
	defer func() { _ = background.Close() }()
	recorded, err := openRecorded(ctx, o.Cluster, o.Target)
	if err != nil {
		return err
	}
	defer func() { _ = recorded.Close() }()
	witnesses, err := openWitnesses(ctx, o.Cluster, o.Target)
	if err != nil {
		return err
	}
	defer func() { _ = witnesses.Close() }()

	r.planTransactions(o, recorded)
	h, err := newRecording(o, recorded, witnesses)
	if err != nil {
		return err
	}
	cfg := workload.Defaults()
	cfg.Rate, cfg.Clients, cfg.Keys, cfg.Seed = o.Rate, loadClients, loadKeys, o.Plan.Seed
	cfg.StallLimit = o.MaxUnavailable
	cfg.ValueSize = workload.Between(workload.MinValueSize, 8<<10) // the store keeps small and large values in different files
	r.Load, err = workload.During(ctx, cfg, background, func(ctx context.Context) error {
		r.hurt(ctx, o, h)
		return nil
	})
	if err != nil {
		return errors.Join(err, h.abandon())
	}
	return r.judge(ctx, o, h)
}

// hurt injects the faults of the plan while the recorded load runs.
func (r *Result) hurt(ctx context.Context, o Options, h *recording) {
	running, stop := context.WithCancel(ctx)
	defer stop()
	h.start(running)
	finishBackups := r.backUp(ctx)
	finishQueues := r.startQueues(ctx, o)
	windows, err := nemesis.Run(ctx, nemesis.Options{
		Driver: o.Cluster, Plan: o.Plan, Rounds: o.Rounds, Duration: o.Duration, AtMost: o.AtMost,
		RecoverWithin: o.RecoverWithin, Told: o.Told, BeforeStrike: o.BeforeStrike,
	})
	for _, w := range windows {
		r.Windows = append(r.Windows, Window{Window: w})
	}
	if err != nil {
		r.Failure = err.Error()
	}
	finishBackups()
	stop()
	finishQueues()
	h.wait()
}

// judge checks the history, the copies and the logs after the load has ended.
func (r *Result) judge(ctx context.Context, o Options, h *recording) error {
	final, cancel := context.WithTimeout(ctx, finalWithin)
	defer cancel()
	unread := h.load.ReadBack(final)
	ops, err := h.finish()
	if err != nil {
		return err
	}
	r.Verdict, err = check.History(ops, check.Options{Dir: filepath.Join(o.Dir, "violations")})
	if err != nil {
		return err
	}
	r.Verdict.AddUnread(unread)
	if ctx.Err() != nil {
		return nil // interrupted: skip the checks that need the cluster
	}
	status, err := o.Cluster.Status(final)
	if err != nil {
		return err
	}
	asking, err := client.New(client.Config{Endpoints: o.Cluster.Endpoints(), Timeout: verifyWithin})
	if err != nil {
		return err
	}
	defer asking.Close()
	r.Partitions = status.PartitionCount
	r.Verdict.Add(check.Copies(final, asking, status.PartitionCount)...)
	var tenures []check.Tenure
	for node, file := range o.Cluster.Logs() {
		log, err := check.ReadLogFile(node, file)
		if err != nil {
			return err
		}
		tenures = append(tenures, log.Tenures...)
		if !r.mayEnd(node) {
			r.Verdict.Add(log.Crashes...)
		}
		if !r.hasLostDisk() {
			r.Verdict.Add(log.Contradictions...)
		}
	}
	r.Epochs = len(tenures)
	r.Verdict.Add(check.Epochs(tenures)...)
	return nil
}

// mayEnd reports whether a fault has hit a node after which it may stop by itself.
func (r *Result) mayEnd(node string) bool {
	return slices.ContainsFunc(r.Windows, func(w Window) bool {
		return slices.Contains(w.Nodes, node) && slices.ContainsFunc(w.Names, nemesis.MayEnd)
	})
}

// hasLostDisk reports whether a fault has made a node lose data that it had synced.
func (r *Result) hasLostDisk() bool {
	return slices.ContainsFunc(r.Windows, func(w Window) bool {
		return w.NotRun == "" && slices.ContainsFunc(w.Names, nemesis.LosesDisk)
	})
}

// recording is a load whose operations are recorded in a file.
type recording struct {
	load     *check.Load
	recorder *check.Recorder
	file     *os.File
	done     chan struct{}
}

func newRecording(o Options, store, witnesses target.Target) (*recording, error) {
	f, err := os.Create(filepath.Join(o.Dir, "history.jsonl"))
	if err != nil {
		return nil, err
	}
	h := &recording{file: f, recorder: check.NewRecorder(f), done: make(chan struct{})}
	cfg := check.Defaults(store, fmt.Sprintf("campaign-%d", time.Now().UnixNano()))
	cfg.Think, cfg.Seed = o.Think, o.Plan.Seed
	cfg.Witnesses = target.EachNode(witnesses)
	if h.load, err = check.NewLoad(cfg, store, h.recorder); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return h, nil
}

func (h *recording) start(ctx context.Context) {
	go func() {
		defer close(h.done)
		h.load.Run(ctx)
	}()
}

func (h *recording) wait() { <-h.done }

// finish completes the recording and returns its operations.
func (h *recording) finish() ([]check.Operation, error) {
	if err := errors.Join(h.recorder.Close(), h.file.Close()); err != nil {
		return nil, err
	}
	return check.ReadHistoryFile(h.file.Name())
}

func (h *recording) abandon() error { return h.file.Close() }
