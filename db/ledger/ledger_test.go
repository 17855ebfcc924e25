package ledger

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

const only = "partition-0"

// node has a ledger, and a storage with one partition that purges its tombstones at once.
type node struct {
	*Ledger
	t       *testing.T
	dir     string
	process Process
	items   map[string]appdata.Item
	counter uint64
	// afterRead runs at the end of the next Read.
	afterRead func()
	// synced is the size of the journal when it was last seen durable.
	synced int64
}

func newNode(t *testing.T) *node {
	n := &node{t: t, dir: t.TempDir(), process: Process{Store: "store", Boot: "boot"}, items: map[string]appdata.Item{}}
	n.must(n.start())
	t.Cleanup(func() { n.must(n.Close()) })
	return n
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// start kills the last process, and returns the result of the next one's check.
func (n *node) start() error {
	if n.Ledger != nil {
		_ = n.journal.Close()
	}
	n.process.Start++
	n.Ledger = New(n.dir, appdata.Storage{ReadFunc: n.readItems, StoreFunc: n.storeItems}, slog.New(slog.DiscardHandler))
	n.must(n.Open(n.process))
	n.noteSync()
	return n.checkPartition(n.t.Context(), only)
}

func (n *node) journalSize() int64 {
	info, err := os.Stat(filepath.Join(n.dir, fileName))
	n.must(err)
	return info.Size()
}

func (n *node) noteSync() {
	if n.journal.IsSynced() {
		n.synced = n.journalSize()
	}
}

// losePower drops a random part of the journal's unsynced end.
func (n *node) losePower(random *rand.Rand) {
	n.must(os.Truncate(filepath.Join(n.dir, fileName), n.synced+random.Int64N(n.journalSize()-n.synced+1)))
	n.process.Boot += "+"
}

func (n *node) readItems(_ context.Context, _, after string, _ int, yield func(appdata.Item) bool) error {
	for _, key := range slices.Sorted(maps.Keys(n.items)) {
		if key > after && !yield(n.items[key]) {
			break
		}
	}
	if hook := n.afterRead; hook != nil {
		n.afterRead = nil
		hook()
	}
	return nil
}

func (n *node) storeItems(_ context.Context, _ string, items []appdata.Item) error {
	n.noteSync()
	for _, item := range items {
		n.items[item.Key] = item
		if item.Deleted {
			delete(n.items, item.Key)
		}
	}
	return nil
}

// write stores or deletes a range of keys, and completes the survey that this may cause.
func (n *node) write(from, to int, deleted bool) {
	var items []appdata.Item
	for i := from; i < to; i++ {
		n.counter++
		items = append(items, appdata.Item{Key: fmt.Sprintf("\xff%04d", i), Version: appdata.Version{Epoch: 1, Counter: n.counter}, Deleted: deleted})
	}
	n.must(n.ForReplicas().Store(n.t.Context(), only, items))
	for len(n.surveys()) > 0 {
		for p, cursor := range n.surveys() {
			n.must(n.surveyPage(n.t.Context(), p, cursor))
		}
	}
}

func (n *node) put(from, to int)    { n.write(from, to, false) }
func (n *node) remove(from, to int) { n.write(from, to, true) }

func (n *node) expectLoss() {
	n.t.Helper()
	if err := n.start(); !errors.Is(err, ErrLost) {
		n.t.Fatalf("got %v, want %v", err, ErrLost)
	}
}

func TestOlderStorageFailsCheck(t *testing.T) {
	for name, write := range map[string]func(n *node){
		"new key":                func(n *node) { n.put(100, 101) },
		"overwrite":              func(n *node) { n.put(5, 6) },
		"deletion":               func(n *node) { n.remove(5, 6) },
		"deletion of everything": func(n *node) { n.remove(0, 100) },
		"new key before many temporary ones": func(n *node) {
			n.put(100, 200)
			n.remove(101, 200)
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.put(0, 100)
			older := maps.Clone(n.items)
			write(n)
			n.must(n.start())
			n.items = older
			n.expectLoss()
		})
	}
}

func TestIntactStoragePassesAfterAnyCrash(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	n := newNode(t)
	for range 400 {
		from := random.IntN(40)
		n.write(from, from+1+random.IntN(40), random.IntN(3) > 0)
		switch random.IntN(12) {
		case 0:
			n.must(n.start())
		case 1:
			n.losePower(random)
			n.must(n.start())
		case 2, 3, 4:
			n.must(n.anchor())
		}
	}
}

func TestHistoryClaimsOnlyTheDeletionsThatItHas(t *testing.T) {
	n := newNode(t)
	expect := func(after string, reached appdata.Version, want bool) {
		if got := n.History(only, nil).Covers(reached); got != want {
			t.Errorf("after %s, Covers(%v) is %t", after, reached, got)
		}
	}
	first := appdata.Version{Epoch: 1}
	n.Confirm(only, first)
	n.remove(0, 10)
	n.must(n.start())
	expect("a crash", first, true)

	n.remove(0, maxPartitionDeletions)
	n.must(n.start())
	last := appdata.Version{Epoch: 1, Counter: n.counter}
	expect("many deletions", first, false)
	expect("many deletions", last, true)

	n.remove(0, 10)
	n.losePower(rand.New(rand.NewPCG(1, 1)))
	n.must(n.start())
	expect("a power failure", last, false)
}

func TestKeyDeletedDuringReadIsNoWitness(t *testing.T) {
	n := newNode(t)
	n.put(0, 100)
	n.afterRead = func() { n.remove(0, 100) }
	_, err := n.ForReplicas().Read(t.Context(), only, appdata.Extent{}.Next(appdata.BatchBytes), func(appdata.Item) {})
	n.must(err)
	n.must(n.start())
}

func TestLedgerIsIgnoredAfterAnotherProgram(t *testing.T) {
	n := newNode(t)
	n.put(0, 1)
	n.Settle(only, appdata.Version{Epoch: 2})
	n.process.Start++
	clear(n.items)
	n.must(n.start())
	if n.IsSettled(only) {
		t.Error("the partition is settled, although the other program may have written to it")
	}
}

func TestJournalRecoversFromFailedWrite(t *testing.T) {
	n := newNode(t)
	n.must(n.journal.Close())
	if n.ForReplicas().Store(t.Context(), only, []appdata.Item{{Key: "key"}}) == nil {
		t.Fatal("a write has succeeded without its witness")
	}
	n.put(0, 1)
	clear(n.items)
	n.expectLoss()
}
