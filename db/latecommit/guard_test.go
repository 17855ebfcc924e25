package latecommit

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

const partition = "partition-0"

// node has a storage that purges its tombstones at once, and honours the limit of a read.
type node struct {
	*Guard
	t     *testing.T
	dir   string
	items map[string]appdata.Item
	// afterSnapshot runs once, in the middle of the next read.
	afterSnapshot func()
}

func newNode(t *testing.T) *node {
	n := &node{t: t, dir: t.TempDir(), items: map[string]appdata.Item{}}
	n.restart()
	return n
}

func (n *node) restart() {
	journal := &Journal{Context: n.t.Context(), Dir: n.dir, Log: slog.New(slog.DiscardHandler)}
	n.Guard = NewGuard(appdata.Storage{ReadFunc: n.readSnapshot}, journal)
	n.t.Cleanup(n.Close)
}

func (n *node) readSnapshot(_ context.Context, _, after string, limit int, yield func(appdata.Item) bool) error {
	snapshot := maps.Clone(n.items)
	if f := n.afterSnapshot; f != nil {
		n.afterSnapshot = nil
		f()
	}
	for _, key := range slices.Sorted(maps.Keys(snapshot)) {
		if key > after && limit > 0 {
			yield(snapshot[key])
			limit--
		}
	}
	return nil
}

func value(key string, counter uint64) appdata.Item {
	return appdata.Item{Key: key, Version: appdata.Version{Epoch: 1, Counter: counter}}
}

func (n *node) timeOut(items ...appdata.Item) { n.fail(context.DeadlineExceeded, items...) }

func (n *node) fail(err error, items ...appdata.Item) {
	_ = n.Track(n.t.Context(), map[string][]appdata.Item{partition: items}, func() error { return err })
}

func (n *node) store(item appdata.Item) {
	n.must(n.Track(n.t.Context(), map[string][]appdata.Item{partition: {item}}, func() error {
		n.items[item.Key] = item
		if item.Deleted {
			delete(n.items, item.Key)
		}
		return nil
	}))
}

// commitAfterDeletion leaves an item of version 1 in the storage, although version 2 has deleted it.
func (n *node) commitAfterDeletion(key string) {
	n.timeOut(value(key, 1))
	n.store(appdata.Item{Key: key, Version: value(key, 2).Version, Deleted: true})
	n.items[key] = value(key, 1)
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// expect demands the counter of a key's version, which is 0 for an absent key.
func (n *node) expect(key string, counter uint64) {
	n.t.Helper()
	item, err := n.Storage().Get(n.t.Context(), partition, key)
	n.must(err)
	if item.Version.Counter != counter {
		n.t.Fatalf("%q has the version %v, want the counter %d", key, item.Version, counter)
	}
}

func TestAHiddenItemDoesNotEndThePartition(t *testing.T) {
	n := newNode(t)
	n.commitAfterDeletion("a")
	n.store(value("b", 3))
	page, err := n.Storage().Read(t.Context(), partition, appdata.Page{MaxItems: 1, MaxBytes: 100}, func(appdata.Item) {})
	if err != nil || page.Last != "b" {
		t.Errorf("the first page is %+v, %v", page, err)
	}
}

func TestAConcurrentWriteHidesNoValidItem(t *testing.T) {
	n := newNode(t)
	n.timeOut(value("a", 1))
	n.store(value("a", 1))
	n.afterSnapshot = func() { n.store(value("a", 2)) }
	n.expect("a", 2)
}

func TestALearnerCanCopyAVersionThatWasHidden(t *testing.T) {
	n := newNode(t)
	n.commitAfterDeletion("a")
	n.store(value("a", 1))
	n.restart()
	n.expect("a", 1)
}

func TestARestartKeepsHiddenItemsAndCallsInFlight(t *testing.T) {
	n := newNode(t)
	n.commitAfterDeletion("\xff")
	n.begin([]write{{Partition: partition, Key: "in flight", Version: value("", 3).Version}})
	for i := range uint64(12) { // enough for a compaction
		n.store(value(strings.Repeat("k", 1<<20), 4+i))
	}
	content, err := os.ReadFile(n.journal.path())
	n.must(err)
	if len(content) >= 12<<20 {
		t.Errorf("the journal has grown to %d bytes", len(content))
	}
	n.must(os.WriteFile(n.journal.path(), append(content, "a torn record"...), 0o600))
	n.restart()
	n.expect("\xff", 0)
	if open := n.OpenKeys(partition); !slices.Equal(open, []string{"in flight"}) {
		t.Errorf("the open keys are %.20q", open)
	}
}

func TestAFailedJournalFailsNoWriteAndHidesNoValidItem(t *testing.T) {
	n := newNode(t)
	n.commitAfterDeletion("a")
	n.must(n.journal.file.Close())
	n.store(value("a", 1))
	n.restart()
	n.expect("a", 1)
}

func TestAKeyExpiresOnlyWithoutAHiddenItem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.commitAfterDeletion("a")
		n.timeOut(value("b", 3))
		<-time.After(retention + time.Second)
		n.must(n.Sweep(t.Context(), partition, func([]string) error { return nil }))
		if keys := slices.Sorted(maps.Keys(n.doubtsOf(partition))); !slices.Equal(keys, []string{"a"}) {
			t.Errorf("%q are in doubt", keys)
		}
	})
}

func TestAFloodOfRejectionsDisplacesNoInterruptedCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.fail(syscall.ECONNRESET, value("first", 1))
		n.timeOut(value("timeout", 1))
		n.fail(syscall.ECONNREFUSED, value("rejected", 1))
		<-time.After(time.Second)
		var items []appdata.Item
		for i := range maxKeys {
			items = append(items, value(strconv.Itoa(i), 2))
		}
		n.fail(syscall.ECONNREFUSED, items...)
		n.restart()
		n.Trim(partition)
		if old := n.Keys(partition)[maxKeys:]; !slices.Equal(old, []string{"first", "timeout"}) {
			t.Errorf("of the old keys, %q are in doubt", old)
		}
	})
}

func TestACommitAfterHoursIsHidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.commitAfterDeletion("a")
		clear(n.items)
		<-time.After(12 * time.Hour)
		n.must(n.Sweep(t.Context(), partition, nil))
		n.items["a"] = value("a", 1)
		n.expect("a", 0)
	})
}

func TestSlowAndFailedCallsAreSynced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		go n.KeepSyncing()
		expectSynced := func(call string, want bool) {
			<-time.After(3 * syncInterval)
			synctest.Wait()
			if got := n.journal.file.IsSynced(); got != want {
				t.Errorf("after a %s call, IsSynced is %t", call, got)
			}
		}
		n.store(value("a", 1))
		expectSynced("fast", false)
		n.timeOut(value("b", 2))
		expectSynced("failed", true)
		n.begin([]write{{Partition: partition, Key: "c"}})
		expectSynced("slow", true)
	})
}

func TestOnlyALateDeleteRemovesTheCanary(t *testing.T) {
	n := newNode(t)
	n.doubtDelete(partition, time.Now().Add(deleteRetention))
	random := rand.New(rand.NewPCG(1, 1))
	for counter := range uint64(500) {
		item := value(strconv.Itoa(random.IntN(3)), counter+1)
		item.Deleted = random.IntN(2) == 0
		n.store(item)
		n.must(n.CheckDelete(t.Context(), partition))
		if len(n.items) > 0 && random.IntN(10) == 0 {
			clear(n.items)
			if _, err := n.Storage().Get(t.Context(), partition, "any"); !errors.Is(err, ErrLateDelete) {
				t.Fatalf("got %v, want %v", err, ErrLateDelete)
			}
			n.Rearm(partition)
		}
	}
}
