package replicated

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/durable"
	"github.com/skshohagmiah/clusterkit/internal/engine"
)

const (
	// maxBacklog is how many bytes of committed commands may wait for their execution
	// before this node takes no new ones.
	maxBacklog = 32 << 20
	// tickEvery is how often each copy does the work that depends on time.
	tickEvery = time.Second
	// refreshTimeout is how long a copy for another node waits for a new snapshot.
	refreshTimeout = 3 * time.Second
	// retiredFor is how long a state stays in memory after its partition has moved away.
	retiredFor = 10 * time.Second
	// stopWorkers is how many snapshots are written at a time when the node stops.
	stopWorkers = 8
)

// machines has the state machines of all partitions on this node, and their snapshots
// on disk. It implements [engine.Storage].
type machines[S StateMachine] struct {
	program[S]
	dir   string
	log   *slog.Logger
	clock *engine.Clock
	ck    *clusterkit.ClusterKit
	// node is set before the ClusterKit starts.
	node *engine.Node

	problems problems
	unfit    unfit
	checks   allowance
	// backlog is the size of the commands that are committed and not executed.
	backlog atomic.Int64

	mu sync.Mutex
	// onDisk describes the snapshots. Their generation is always 0: the worst that a
	// late call of MarkCorrupt can cause is one more copy.
	onDisk  map[uint32]engine.Checkpoint
	damaged map[uint32]error
	queues  map[uint32]*queue
	// active has the machine that each partition's data belong to.
	active map[uint32]*machine[S]
	// retired has the machines of primaries whose partitions have just moved away.
	retired map[uint32]*machine[S]

	// ctx ends when the node stops. It then accepts no more commands.
	ctx context.Context
	end context.CancelFunc
	wg  sync.WaitGroup
	// adoptions counts the goroutines that the queues have started.
	adoptions sync.WaitGroup
}

const (
	snapshotSuffix = ".snapshot"
	// damageSuffix is the end of a file that says why a snapshot must not be trusted.
	damageSuffix = ".damaged"
)

// openMachines reads and verifies the snapshots in dir.
func openMachines[S StateMachine](dir string, p program[S], ck *clusterkit.ClusterKit, log *slog.Logger) (*machines[S], error) {
	a := &machines[S]{
		program: p, dir: dir, ck: ck, log: log, clock: engine.NewClock(),
		problems: problems{byPartition: map[uint32][problemKinds]string{}, logged: map[string]bool{}}, unfit: unfit{since: map[copyOn]time.Time{}},
		onDisk: map[uint32]engine.Checkpoint{}, damaged: map[uint32]error{}, queues: map[uint32]*queue{},
		active: map[uint32]*machine[S]{}, retired: map[uint32]*machine[S]{},
	}
	a.ctx, a.end = context.WithCancel(context.Background())
	if err := durable.OS.MkdirAll(dir); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		var id uint32
		if _, err := fmt.Sscanf(f.Name(), "partition-%d"+snapshotSuffix, &id); err != nil {
			continue
		}
		if _, known := a.onDisk[id]; known || a.damaged[id] != nil {
			continue // this is another file of the same partition
		}
		if err := a.discover(id); err != nil {
			return nil, err
		}
	}
	a.wg.Go(a.tick)
	return a, nil
}

// discover verifies the snapshot of a partition.
func (a *machines[S]) discover(id uint32) error {
	if why, err := os.ReadFile(a.file(id) + damageSuffix); err == nil {
		a.damaged[id] = fmt.Errorf("%w: %s", engine.ErrCorrupt, why)
		a.onDisk[id] = engine.Checkpoint{} // for a copy whose commands are all in the log
	}
	h, err := verifyFile(a.file(id))
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case errors.Is(err, engine.ErrCorrupt):
		delete(a.onDisk, id)
		a.damaged[id] = err
		return nil
	case err != nil:
		return fmt.Errorf("%s: %w", a.file(id), err)
	}
	a.stored(id, h)
	return nil
}

func (a *machines[S]) file(id uint32) string {
	return filepath.Join(a.dir, fmt.Sprintf("partition-%d%s", id, snapshotSuffix))
}

// Attach implements [engine.Storage].
func (a *machines[S]) Attach(r *engine.Replica) engine.State {
	a.mu.Lock()
	defer a.mu.Unlock()
	q, returned := a.queues[r.ID()]
	if !returned {
		q = newQueue()
		a.queues[r.ID()] = q
		a.wg.Go(q.run)
	}
	m := &machine[S]{replica: r, all: a, queue: q}
	if !returned {
		q.add(m.begin)
	} // else the data of the earlier replica are deleted before the first command
	return m
}

// activate records that the data of the partition belong to the machine.
func (a *machines[S]) activate(m *machine[S]) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.active[m.replica.ID()] = m
}

// get returns the machine that the data of a partition belong to, or nil.
func (a *machines[S]) get(id uint32) *machine[S] {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.active[id]
}

func (a *machines[S]) isActive(m *machine[S]) bool { return a.get(m.replica.ID()) == m }

// ids returns the partitions that have a state here.
func (a *machines[S]) ids() []uint32 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Keys(a.active))
}

// tick lets each copy do the work that depends on time, until the node stops.
func (a *machines[S]) tick() {
	ticker := time.NewTicker(tickEvery)
	defer ticker.Stop()
	for {
		select {
		case <-a.ctx.Done():
			return
		case <-ticker.C:
		}
		a.mu.Lock()
		for _, m := range a.active {
			m.queue.add(m.tick)
		}
		a.mu.Unlock()
	}
}

// stored records a snapshot that was written or read.
func (a *machines[S]) stored(id uint32, h header) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.onDisk[id] = engine.Checkpoint{Position: h.at, Sum: h.sum}
}

// Checkpoints implements [engine.Storage].
func (a *machines[S]) Checkpoints() map[uint32]engine.Checkpoint {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.onDisk)
}

// Checkpoint implements [engine.Storage].
func (a *machines[S]) Checkpoint(id uint32) (engine.Checkpoint, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	c, ok := a.onDisk[id]
	return c, ok
}

// Damaged implements [engine.Storage].
func (a *machines[S]) Damaged(id uint32) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.damaged[id]
}

// DamagedPartitions implements [engine.Storage].
func (a *machines[S]) DamagedPartitions() map[uint32]error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.damaged)
}

// MarkCorrupt implements [engine.Storage].
func (a *machines[S]) MarkCorrupt(id uint32, _ uint64, why string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.damaged[id] != nil {
		return
	}
	a.damaged[id] = fmt.Errorf("%w: %s", engine.ErrCorrupt, why)
	if err := os.WriteFile(a.file(id)+damageSuffix, []byte(why), 0o600); err != nil {
		a.log.Error("cannot write to the disk that a copy is wrong", "partition", id, "err", err)
	}
}

// Drop implements [engine.Storage].
func (a *machines[S]) Drop(id uint32) error {
	name := a.file(id)
	err := errors.Join(discardLoad(name), remove(name), remove(name+newSuffix), remove(name+pendingSuffix), remove(name+pendingSuffix+newSuffix), remove(name+fetchedSuffix), remove(name+damageSuffix))
	a.problems.forget(id)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.retire(id)
	delete(a.onDisk, id)
	delete(a.damaged, id)
	return err
}

// retire takes the machine of a partition out of use. If it has the state of a primary, that stays
// in memory for some time, because the next primary may need it. The caller holds the lock, and
// runs in the queue of the partition.
func (a *machines[S]) retire(id uint32) {
	m := a.active[id]
	delete(a.active, id)
	if m == nil || m.doubt != none || a.damaged[id] != nil {
		return
	}
	a.retired[id] = m
	time.AfterFunc(retiredFor, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.retired[id] == m {
			delete(a.retired, id)
		}
	})
}

// source returns the machine that can give the state of a partition to another node, or nil.
func (a *machines[S]) source(id uint32) *machine[S] {
	a.mu.Lock()
	defer a.mu.Unlock()
	return cmp.Or(a.active[id], a.retired[id])
}

// Verify implements [engine.Storage].
func (a *machines[S]) Verify(_ context.Context, id uint32) (uint64, error) {
	f, h, err := a.open(id)
	if errors.Is(err, engine.ErrNotFound) {
		return 0, nil // all commands are still in the log
	} else if err != nil {
		return 0, err
	}
	return h.size, f.Close()
}

// open opens and verifies a snapshot. If it is damaged, a new one is written from the
// state in memory.
func (a *machines[S]) open(id uint32) (*os.File, header, error) {
	f, err := os.Open(a.file(id))
	if errors.Is(err, os.ErrNotExist) {
		return nil, header{}, errors.Join(engine.ErrNotFound, err)
	} else if err != nil {
		return nil, header{}, err
	}
	h, err := verifySnapshot(f)
	if err == nil {
		return f, h, nil
	}
	if errors.Is(err, engine.ErrCorrupt) {
		a.log.Error("a snapshot on the disk is damaged; it is written again", "partition", id, "err", err)
		a.mu.Lock()
		defer a.mu.Unlock()
		if m := a.active[id]; m != nil {
			m.queue.add(m.saveSoon)
		}
	}
	return nil, h, errors.Join(err, f.Close())
}

// Snapshot implements [engine.Storage]. It saves the present state first, because the new copy
// may have other rules than the commands in the log were executed with.
func (a *machines[S]) Snapshot(id uint32) (engine.Snapshot, error) {
	if err := a.Damaged(id); err != nil {
		return nil, err
	}
	if m := a.get(id); m != nil {
		m.refresh()
	}
	f, h, err := a.open(id)
	if err != nil {
		return nil, err
	}
	return &outgoing{file: f, checkpoint: engine.Checkpoint{Position: h.at, Sum: h.sum}}, nil
}

// DecodeChunk implements [engine.Storage].
func (a *machines[S]) DecodeChunk(b []byte) (engine.Chunk, error) { return decodeChunk(b) }

// Load implements [engine.Storage].
func (a *machines[S]) Load(id uint32, o engine.Origin) (engine.Loader, error) {
	return load(a.file(id), o, a.replacedBy(id))
}

// Resume implements [engine.Storage].
func (a *machines[S]) Resume(id uint32) (engine.Loader, error) {
	return resume(a.file(id), a.replacedBy(id))
}

// replacedBy returns a function that records that a copy has replaced the data.
func (a *machines[S]) replacedBy(id uint32) func(header) error {
	return func(h header) error {
		a.stored(id, h)
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.damaged, id)
		return remove(a.file(id) + damageSuffix)
	}
}

// DiscardLoad implements [engine.Storage].
func (a *machines[S]) DiscardLoad(id uint32) error { return discardLoad(a.file(id)) }

// Check implements [engine.Storage].
func (a *machines[S]) Check(data []byte) error {
	if len(data) == 0 {
		return nil
	}
	e, err := decodeEntry(data)
	if err != nil {
		return err
	}
	if err := e.check(); err != nil {
		return errors.Join(engine.ErrTooLarge, err)
	}
	return nil
}

// Busy implements [engine.Storage].
func (a *machines[S]) Busy() bool { return a.backlog.Load() > maxBacklog }

// Free implements [engine.Storage].
func (a *machines[S]) Free() (uint64, error) { return durable.OS.Free(a.dir) }

// close executes what is committed, and ends all goroutines. It is called when the engine has
// halted.
func (a *machines[S]) close() {
	a.end()
	for _, q := range a.queues {
		q.close()
	}
	a.wg.Wait()
	a.adoptions.Wait()
}

// saveAll saves the state of all partitions, after close.
func (a *machines[S]) saveAll() {
	var saving sync.WaitGroup
	slots := make(chan struct{}, stopWorkers)
	for _, id := range a.ids() {
		slots <- struct{}{}
		saving.Go(func() {
			a.get(id).saveAtStop()
			<-slots
		})
	}
	saving.Wait()
}
