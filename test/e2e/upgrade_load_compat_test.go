//go:build compat

package e2e

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// upgradeLoad uses a deployment during an upgrade. It runs testdata/counters and transactions.
// No request may fail despite its retries.
type upgradeLoad struct {
	d        *deployment
	counters *countersProcess
	ledgers  []*ledger
	writers  *errgroup.Group
	// failed ends when a writer has failed, or all have stopped.
	failed   context.Context
	stopping atomic.Bool
}

// ledger is a set of keys in several partitions. Each transaction of its only writer
// increments all of them.
type ledger struct {
	client    *client.Client
	committed atomic.Int64
}

const (
	ledgerKeys     = 8
	ledgerInterval = 100 * time.Millisecond
)

// startLoad returns when all writers have made progress. counters is a build of testdata/counters.
func (d *deployment) startLoad(counters string) *upgradeLoad {
	d.t.Helper()
	l := &upgradeLoad{d: d, counters: d.startCounters(counters)}
	ctx, cancel := context.WithCancel(d.ctx)
	l.writers, l.failed = errgroup.WithContext(ctx)
	cl, err := client.New(client.Config{Endpoints: d.Endpoints(), JoinToken: d.joinToken, Timeout: 2 * time.Minute, RequestIDs: client.OnAllWrites})
	must(d.t, "client", err)
	d.t.Cleanup(func() {
		cancel()
		_ = l.writers.Wait() // check and finish report the error
		cl.Close()
	})
	for database := range d.strings {
		next := &ledger{client: cl.Database(database)}
		l.ledgers = append(l.ledgers, next)
		l.writers.Go(func() error { return next.write(ctx, &l.stopping) })
	}
	l.check()
	return l
}

// write commits transactions until stopping is set. It returns an error if one was lost,
// repeated, or applied in part.
func (l *ledger) write(ctx context.Context, stopping *atomic.Bool) error {
	var increments []api.Command
	for i := range ledgerKeys {
		increments = append(increments, api.Command{Op: api.OpIncrement, Key: fmt.Append(nil, "ledger/", i), Delta: 1})
	}
	for pace := time.Tick(ledgerInterval); !stopping.Load(); <-pace {
		results, err := l.client.Batch(ctx, increments...)
		if err != nil {
			return err
		}
		want := l.committed.Add(1)
		for i, result := range results {
			if result.Number != want {
				return fmt.Errorf("%s is %d after %d transactions", increments[i].Key, result.Number, want)
			}
		}
	}
	return nil
}

// check waits until every writer has made more writes.
func (l *upgradeLoad) check() {
	l.d.t.Helper()
	var goals []int64
	for _, ledger := range l.ledgers {
		goals = append(goals, ledger.committed.Load()+3)
	}
	l.counters.check()
	for i, ledger := range l.ledgers {
		await.True(l.d.t, "more transactions", func() bool {
			must(l.d.t, "a transaction", context.Cause(l.failed))
			return ledger.committed.Load() >= goals[i]
		})
	}
}

// finish stops the writers, and waits for their last checks.
func (l *upgradeLoad) finish() {
	l.d.t.Helper()
	l.check()
	l.stopping.Store(true)
	must(l.d.t, "a transaction", l.writers.Wait())
	l.counters.finish()
}
