package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dgraph-io/badger/v4"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// testReplica is a store whose partition 0 is repaired, or is the [Source] of a repair.
type testReplica struct {
	*Store
	t *testing.T
	// afterRead runs while a response is in flight.
	afterRead func()
	// log is what the WAL retains.
	log []Write
}

// wideKey makes a few thousand keys need several pages.
func wideKey(i int) []byte { return fmt.Appendf(nil, "%0300d", i) }

func setWideKey(i int, fill byte) effect.Effect {
	return effect.Effect{Kind: effect.Set, Key: wideKey(i), Value: bytes.Repeat([]byte{fill}, 100)}
}

func newTestReplica(t *testing.T, keys int) *testReplica {
	r := &testReplica{t: t, afterRead: func() {}}
	r.open(Options{Dir: t.TempDir(), StoreID: "store", MemTableBytes: minMemTableBytes, ScrubBytesPerSecond: -1})
	t.Cleanup(func() { r.must(r.Close()) })
	var effects []effect.Effect
	for i := range keys {
		effects = append(effects, setWideKey(i, 'a'))
	}
	for entry := range slices.Chunk(effects, 1000) {
		r.commit(entry...)
	}
	return r
}

func (r *testReplica) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *testReplica) open(opts Options) {
	var err error
	r.Store, err = Open(opts)
	r.must(err)
}

func (r *testReplica) commit(effects ...effect.Effect) {
	c, _ := r.Checkpoint(0)
	batch := Batch{Through: partition.Position{Epoch: 1, LSN: c.LSN + 1}}
	for _, e := range effects {
		batch.Writes = append(batch.Writes, Write{Effect: e, Epoch: 1, LSN: c.LSN + 1})
	}
	r.must(r.Apply([]Batch{batch}))
}

func (r *testReplica) loseValues() {
	r.must(r.Close())
	r.must(os.RemoveAll(filepath.Join(r.opts.Dir, "values")))
	r.open(r.opts)
}

func (r *testReplica) loseKeys(numbers ...int) {
	c, _ := r.Checkpoint(0)
	for _, i := range numbers {
		r.must(r.deleteAll([][]byte{layout.Generation{Number: c.Generation}.Key(wideKey(i))}))
	}
	r.republish()
}

func (r *testReplica) InSync() bool { return true }

func (r *testReplica) Items(_ context.Context, wanted []ItemID) ([]Item, error) {
	defer r.afterRead()
	return r.IntactItems(0, wanted)
}

func (r *testReplica) Keys(ctx context.Context, from []byte, _ uint64) (KeyPage, error) {
	defer r.afterRead()
	return r.ListKeys(ctx, 0, from, func() {})
}

func (r *testReplica) replayLog(_ uint64, f func(Write) error) (err error) {
	for _, w := range r.log {
		err = errors.Join(err, f(w))
	}
	return err
}

// repairTo runs one repair, and checks the condition after it.
func (r *testReplica) repairTo(want Condition, sources ...Source) {
	r.t.Helper()
	r.must(r.Scrub(r.t.Context()))
	r.must(r.Repair(r.t.Context(), 0, RepairOptions{
		Sources:        sources,
		BytesPerSecond: func() int64 { return 0 },
		AwaitEntry:     func(context.Context, uint64) error { return nil },
		ReplayLog:      r.replayLog,
		OnKeysRestored: func([][]byte) {},
	}))
	r.must(r.Scrub(r.t.Context()))
	if got := r.Condition(0); got != want {
		r.t.Fatalf("the condition is %d, want %d: %v", got, want, r.Damaged(0))
	}
}

// loadFrom copies a snapshot, and interrupts the load before its commit.
func (r *testReplica) loadFrom(source *testReplica) {
	snapshot, err := source.Snapshot(0)
	r.must(err)
	defer snapshot.Close()
	loader, err := r.Load(0, Origin{Base: snapshot.Checkpoint().Position, Sum: snapshot.Checkpoint().Sum})
	r.must(err)
	defer loader.Abort()
	for {
		encoded, err := snapshot.Next(nil, 1<<20)
		if errors.Is(err, io.EOF) {
			break
		}
		r.must(err)
		items, err := DecodeChunk(encoded)
		r.must(err)
		r.must(loader.Add(items))
	}
	r.must(loader.Suspend())
	resumed, err := r.Resume(0)
	r.must(err)
	r.must(resumed.Commit())
}

func TestSnapshotWithLostValuesKeepsThoseOfItsTarget(t *testing.T) {
	const keys = maxCorruptValues + 200
	source, outdated, empty := newTestReplica(t, keys), newTestReplica(t, keys), newTestReplica(t, 0)
	source.loseValues()
	source.commit(setWideKey(0, 'b'))
	source.repairTo(LostValues)

	outdated.loadFrom(source)
	outdated.repairTo(Intact)
	empty.loadFrom(source)
	if empty.Damaged(0) == nil {
		t.Error("a replica with placeholders counts as intact")
	}
	empty.repairTo(Intact, source, outdated)
	source.repairTo(Intact, empty)
}

func TestRepairUndoesNoConcurrentWrite(t *testing.T) {
	corrupt, source := newTestReplica(t, 4000), newTestReplica(t, 4000)
	corrupt.loseKeys(0, 1, 2, 3, 4, 5, 6, 7, 3999)
	next := 0
	source.afterRead = func() {
		for _, r := range []*testReplica{corrupt, source} {
			r.commit(setWideKey(next, 'b'), effect.Effect{Kind: effect.Delete, Key: wideKey(next + 1)}, setWideKey(3900+next, 'b'))
		}
		next += 2
	}
	corrupt.repairTo(Intact, source)
	if got, want := corrupt.Checkpoints()[0], source.Checkpoints()[0]; got != want {
		t.Errorf("the checkpoint is %+v, want %+v", got, want)
	}
}

func TestRepairAdoptsNeitherLossesNorDeletedKeysOfItsSources(t *testing.T) {
	corrupt, unaware, outdated := newTestReplica(t, 10), newTestReplica(t, 10), newTestReplica(t, 10)
	for _, r := range []*testReplica{corrupt, unaware} {
		r.commit(effect.Effect{Kind: effect.Delete, Key: wideKey(2)}, setWideKey(8, 'b'))
	}
	want := corrupt.Checkpoints()[0]
	corrupt.loseKeys(1, 3, 8)
	unaware.loseKeys(1, 5)
	corrupt.repairTo(Corrupt, unaware)
	corrupt.repairTo(Corrupt, outdated)
	corrupt.repairTo(Intact, unaware, outdated)
	if got := corrupt.Checkpoints()[0]; got != want {
		t.Errorf("the checkpoint is %+v, want %+v", got, want)
	}
}

func TestDiscardedDataAreNotRepairedAfterARestart(t *testing.T) {
	r := newTestReplica(t, 10)
	r.loseValues()
	r.must(r.recordDamage())
	r.MarkCorrupt(0, r.Checkpoints()[0].Generation, "it differs")
	r.must(r.recordDamage())
	r.must(r.Close())
	r.open(r.opts)
	r.repairTo(Discarded, newTestReplica(t, 10))
}

func (r *testReplica) restart() {
	r.must(r.Close())
	r.open(r.opts)
}

// stored returns the entry of a key in Badger.
func (r *testReplica) stored(i int) (stored layout.Stored) {
	r.must(r.withSnapshot(0, func(snapshot *ReadSnapshot) (err error) {
		stored, err = snapshot.stored(snapshot.generation, wideKey(i))
		return err
	}))
	return stored
}

// setStored changes the entry of a key in Badger, as a corrupt table does.
func (r *testReplica) setStored(i int, stored layout.Stored) {
	key := layout.Generation{Number: r.Checkpoints()[0].Generation}.Key(wideKey(i))
	r.must(r.update(func(txn *badger.Txn) error { return txn.Set(key, stored) }))
	r.republish()
}

func (r *testReplica) wantReadable(numbers ...int) {
	r.t.Helper()
	for _, i := range numbers {
		if _, err := r.Get(0, wideKey(i)); err != nil {
			r.t.Errorf("key %d: %v", i, err)
		}
	}
}

func TestCorruptPointerFreesNoValueOfAnotherKey(t *testing.T) {
	r := newTestReplica(t, 1)
	r.restart()
	r.commit(setWideKey(1, 'b')) // at the same offset of the next file
	r.restart()
	r.setStored(0, layout.AppendLocation(r.stored(0)[:layout.ValueHeader], r.stored(1).Location()))

	r.commit(setWideKey(0, 'c'))
	r.must(r.removeUnused(t.Context()))
	r.wantReadable(0, 1)
}

func TestKeyThatReturnsAfterTheCensusKeepsItsValue(t *testing.T) {
	r := newTestReplica(t, 1)
	original := r.stored(0)
	r.loseKeys(0)
	r.restart()
	r.setStored(0, original) // its block is repaired

	r.repairTo(Intact)
	r.must(r.removeUnused(t.Context()))
	r.wantReadable(0)
}

func TestLogRestoresOnlyTheLastWriteOfAKey(t *testing.T) {
	r := newTestReplica(t, 3)
	outdated := [...]layout.Stored{r.stored(0), r.stored(1)}
	deletion := func(i int) effect.Effect { return effect.Effect{Kind: effect.Delete, Key: wideKey(i)} }
	for _, e := range []effect.Effect{
		setWideKey(0, 'b'), setWideKey(0, 'c'), deletion(1), deletion(2), setWideKey(2, 'b'), setWideKey(3, 'b'), deletion(3),
	} {
		r.commit(e)
		r.log = append(r.log, Write{Effect: e, Epoch: 1, LSN: r.Checkpoints()[0].LSN})
	}
	want := r.Checkpoints()[0]
	r.setStored(0, outdated[0])
	r.setStored(1, outdated[1])

	r.repairTo(LostValues) // no source has the value of key 0
	if got := r.Checkpoints()[0]; got != want {
		t.Errorf("the checkpoint is %+v, want %+v", got, want)
	}
	r.wantReadable(2)
}

// A scan keeps its snapshot between pages, and would otherwise fail at the same value in every retry.
func TestASnapshotFromBeforeARepairIsOutdatedAtACorruptValue(t *testing.T) {
	corrupt, source := newTestReplica(t, 10), newTestReplica(t, 10)
	corrupt.loseValues()
	snapshot, err := corrupt.ReadSnapshot(0)
	corrupt.must(err)
	defer snapshot.Close()
	readAll := func() error { return snapshot.Items(nil, nil, AllValues, func(Item) bool { return true }) }
	if err := readAll(); !errors.Is(err, ErrCorrupt) {
		t.Fatalf("before the repair, Items returns %v", err)
	}

	corrupt.repairTo(Intact, source)
	if err := readAll(); !errors.Is(err, ErrOutdated) {
		t.Errorf("after the repair, Items returns %v", err)
	}
	if _, err := snapshot.Get(wideKey(0)); !errors.Is(err, ErrOutdated) {
		t.Errorf("after the repair, Get returns %v", err)
	}
	if err := corrupt.Damaged(0); err != nil {
		t.Errorf("the repaired replica counts as corrupt again: %v", err)
	}
}
