package copier

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// transfer is one copy that this node makes. Only one call of run is in progress at a time.
type transfer struct {
	*Copier
	partition   int
	partitionID string
	progress    progress

	// refusals counts the attempts that a source has ended. Each makes the next attempt take another source.
	refusals int
	// patience is how long a source may be silent. It doubles when one was, because a Read may be that slow.
	patience time.Duration
	complete bool
}

func newTransfer(c *Copier, partition int) *transfer {
	id := c.node.Map().Partitions[partition].ID
	return &transfer{Copier: c, partition: partition, partitionID: id, progress: progress{began: time.Now(), phase: phaseWaiting}, patience: silenceLimit}
}

// errInterrupted ends an attempt because of a new map: moves are paused, or the source is lost.
var errInterrupted = errors.New("the attempt was interrupted")

// run makes attempts until the copy is complete. It returns the error of an attempt that has stored
// nothing, so that its caller reports the error and backs off.
func (t *transfer) run(ctx context.Context) error {
	for !t.complete {
		waiter := migration.Waiter{Standing: t.standing, Queued: t.progress.queued}
		if err := t.receiving.Acquire(ctx, waiter); err != nil {
			return err
		}
		before := t.progress.cursor()
		err := t.attemptInSlot(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
			t.complete = true
			t.countFinished(t.progress.finish())
			t.updateTally()
		case errors.Is(err, errInterrupted):
		case peer.StatusOf(err) == statusLater:
			t.refusals++
			t.progress.refused(err.Error())
			_ = sleep.For(ctx, wait.MaxRetry)
		default:
			t.failed(err)
			if t.progress.cursor() == before {
				return err
			}
			t.node.Log.Warn("a copy was interrupted, and continues", "partition_id", t.partitionID, "error", err)
		}
	}
	return nil
}

func (t *transfer) failed(err error) {
	t.refusals++
	t.progress.failed()
	if errors.Is(err, errSilent) {
		t.patience *= 2
	}
}

// standing says whether the copy may run. One without a source counts as paused, and leaves its slot to others.
func (t *transfer) standing() migration.Applicant {
	return migration.Applicant{Paused: t.heldBack(t.node.Map()) != ""}
}

// heldBack returns the reason why the map forbids the copy now, or "".
func (t *transfer) heldBack(m *topology.Map) string {
	p := &m.Partitions[t.partition]
	switch {
	case topology.LiveInSync(m, p) == 0:
		return "no in-sync replica is available"
	case topology.CopiesPaused(m, p) && !state.Endangered(m, p):
		return "moves are paused"
	default:
		return ""
	}
}

// sources returns the complete copies on other nodes that are up, with the primary first.
func (t *transfer) sources(m *topology.Map) []topology.Member {
	p := &m.Partitions[t.partition]
	var sources []topology.Member
	for _, c := range p.InSync {
		switch {
		case !m.Present(c) || c.Node == t.node.ID:
		case c.Node == p.Primary:
			sources = slices.Insert(sources, 0, c)
		default:
			sources = append(sources, c)
		}
	}
	return sources
}

// attempt is the part of a transfer that uses one source.
type attempt struct {
	*transfer
	source  topology.Member
	address string
}

// attemptInSlot copies from one source until the end or an error, and then returns the slot.
func (t *transfer) attemptInSlot(ctx context.Context) error {
	defer t.receiving.Release()
	m := t.node.Map()
	sources := t.sources(m)
	if len(sources) == 0 {
		_ = sleep.For(ctx, wait.MinRetry)
		return errInterrupted
	}
	source := sources[t.refusals%len(sources)]
	a := &attempt{transfer: t, source: source, address: m.Node(source.Node).IP}
	t.progress.begin(source.Node)
	defer t.progress.end()
	return a.copy(ctx)
}

// copy stores one batch while it fetches the next. So it has at most two in memory.
func (a *attempt) copy(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	fetching, interrupt := context.WithCancelCause(ctx)
	defer interrupt(nil)
	wg.Go(func() { a.followMap(fetching, interrupt) })
	wg.Go(func() { a.measure(fetching) })

	batches := make(chan batch)
	var fetchErr error
	wg.Go(func() {
		defer close(batches)
		fetchErr = a.fetchAll(fetching, batches)
	})
	for b := range batches {
		if err := a.store(ctx, b); err != nil {
			return err
		}
	}
	if fetchErr != nil {
		return fmt.Errorf("copy from %s: %w", a.source.Node, fetchErr)
	}
	return nil
}

// followMap interrupts the attempt when a map no longer allows it.
func (a *attempt) followMap(ctx context.Context, interrupt context.CancelCauseFunc) {
	for m := range a.node.Watch(ctx) {
		if a.heldBack(m) != "" || !slices.Contains(a.sources(m), a.source) {
			interrupt(errInterrupted)
		}
	}
}

// fetchAll passes on the batches after the cursor. It returns nil at the end of the partition.
func (a *attempt) fetchAll(ctx context.Context, batches chan<- batch) error {
	held := newHeldItems(a.storage, a.partitionID)
	last := a.progress.cursor()
	for {
		p := last.Next(a.PageBytes())
		req := request{Page: p, Held: held.in(ctx, p), Seed: held.digester.seed}
		b, err := a.fetch(ctx, req, func(bytes int) {
			a.progress.arrived(bytes)
			a.updateTally()
		})
		if err != nil || b.page.Items == 0 {
			return err
		}
		if a.node.Tombstones == DropsTombstones { // the comparison of the DB follows, and lets the majority decide
			b.items = slices.DeleteFunc(b.items, held.conflictsWith)
		} else if err := a.saveConflicts(ctx, held, b.items); err != nil {
			return err
		}
		select {
		case batches <- b:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		last = b.page
		a.PaceReceiving(ctx, b.page.Bytes-b.encodedBytes) // both nodes have read the items that were left out
	}
}

// saveConflicts saves the held values that differ from the source's in the same version. Either may be the intact one.
func (a *attempt) saveConflicts(ctx context.Context, held *heldItems, items []appdata.Item) error {
	var conflicts []appdata.Item
	for _, item := range items {
		if !held.conflictsWith(item) {
			continue
		}
		own, err := a.storage.Get(ctx, a.partitionID, item.Key)
		if err != nil {
			return err
		}
		if own.Version == item.Version && own.Summary() != item.Summary() {
			conflicts = append(conflicts, own)
		}
	}
	if len(conflicts) == 0 {
		return nil
	}
	return a.node.SaveLost(a.partitionID, conflicts)
}

// store moves the cursor after the application has stored the batch.
func (a *attempt) store(ctx context.Context, b batch) error {
	if len(b.items) > 0 {
		a.progress.storing()
		if err := a.storage.Store(ctx, a.partitionID, b.items); err != nil {
			return err
		}
	}
	if err := a.checkStorage(ctx, a.partitionID, a.progress.cursor().Last, b.items); err != nil {
		return err
	}
	a.progress.stored(b)
	a.updateTally()
	a.node.Progressed(a.partition)
	return nil
}
