package storagetest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/skshohagmiah/clusterkit"
)

// unusualStorages use the freedoms of the contract.
var unusualStorages = map[string]func(m *memory){
	"is plain": func(*memory) {},
	"has group commit, and can be reopened": func(m *memory) {
		m.options.StoreAll = m.storeAll
		m.reopenAfter(func() {})
	},
	"obeys the limit": func(m *memory) { m.readUpTo(func(limit int) int { return limit }) },
	"yields one item": func(m *memory) { m.readUpTo(func(int) int { return 1 }) },
	"reuses its buffer": func(m *memory) {
		m.Read = func(ctx context.Context, id, after string, limit int, yield yieldFunc) error {
			var buffer []byte
			return m.read(ctx, id, after, limit, func(it item) bool {
				buffer = append(buffer[:0], it.Value...)
				it.Value = buffer
				defer clear(buffer)
				return yield(it)
			})
		}
	},
	"reorders the items of a call": func(m *memory) {
		m.Store = func(ctx context.Context, id string, items []item) error {
			slices.Reverse(items)
			return m.store(ctx, id, items)
		}
	},
	"returns nil for an empty value, and a value for a tombstone": func(m *memory) {
		m.changeItems(func(it *item) {
			it.Value = append([]byte(nil), it.Value...)
			if it.Deleted {
				it.Value = []byte("gone")
			}
		})
	},
	"purges tombstones at once": func(m *memory) {
		m.options.PurgesTombstones = true
		m.purges = true
	},
	"purges tombstones at a restart": func(m *memory) {
		m.options.PurgesTombstones = true
		m.reopenAfter(func() {
			for id, items := range m.partitions {
				m.partitions[id] = slices.DeleteFunc(items, func(it item) bool { return it.Deleted })
			}
		})
	},
	"has the smallest limits, and only text keys": func(m *memory) {
		m.options = Options{TextKeys: true, MaxKeyBytes: leastKeyBytes, MaxValueBytes: leastValueBytes}
		isText := func(s string) bool { return utf8.ValidString(s) && !strings.Contains(s, "\x00") }
		m.Read = func(ctx context.Context, id, after string, limit int, yield yieldFunc) error {
			if !isText(after) {
				return errors.New("invalid byte sequence")
			}
			return m.read(ctx, id, after, limit, yield)
		}
		m.changeItems(func(it *item) {
			if !isText(it.Key) || len(it.Key) > leastKeyBytes || len(it.Value) > leastValueBytes || it.Value == nil {
				panic("the column cannot hold " + describe(*it))
			}
		})
	},
	"rejects a transaction that overlaps another": func(m *memory) {
		var writer sync.Mutex
		m.Store = func(ctx context.Context, id string, items []item) error {
			if !writer.TryLock() {
				return errors.New("database is locked")
			}
			defer writer.Unlock()
			<-time.After(time.Millisecond)
			return m.store(ctx, id, items)
		}
	},
	"relies on calls of StoreAll that do not overlap": func(m *memory) {
		var running sync.Mutex
		m.options.StoreAll = func(ctx context.Context, byPartition map[string][]item) error {
			if !running.TryLock() {
				panic("two calls overlap")
			}
			defer running.Unlock()
			<-time.After(time.Millisecond)
			return m.storeAll(ctx, byPartition)
		}
	},
	"commits although it reports the canceled context": func(m *memory) {
		m.Store = func(ctx context.Context, id string, items []item) error {
			return errors.Join(m.store(ctx, id, items), ctx.Err())
		}
	},
}

func TestACorrectStorageIsAcceptedAndLeftEmpty(t *testing.T) {
	for name, change := range unusualStorages {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMemory()
				change(m)
				if err := m.test(t.Context()); err != nil {
					t.Error(err)
				}
				if ids := m.ids(); len(ids) > 0 {
					t.Errorf("the test has left %v", ids)
				}
			})
		})
	}
}

func TestAStorageWithDataIsNotChanged(t *testing.T) {
	for _, held := range []item{live("order", "paid", 1), tombstone("order", 1)} {
		m := newMemory()
		m.partitions["partition-1023"] = []item{held}
		m.Store = func(context.Context, string, []item) error { panic("Store is called") }
		m.Delete = func(context.Context, string) error { panic("Delete is called") }
		err := m.test(t.Context())
		if err == nil || !strings.Contains(err.Error(), `not empty: partition-1023 has the key "order"`) {
			t.Errorf("got %v", err)
		}
	}
}

func TestOnlyPartitionsThatWereFoundEmptyAreChanged(t *testing.T) {
	m := newMemory()
	m.options.StoreAll = m.storeAll
	m.reopenAfter(func() {})
	probed := map[string]bool{}
	for number := range probedPartitions {
		probed[partitionID(number)] = true
	}
	m.Delete = func(ctx context.Context, id string) error {
		if !probed[id] {
			t.Errorf("%s is deleted", id)
		}
		return m.delete(ctx, id)
	}
	if err := m.test(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestAllBrokenRulesAreNamed(t *testing.T) {
	m := newMemory()
	m.purges = true
	m.replaces = func(it, held item) bool { return it.Version.After(held.Version) }
	err := m.test(t.Context())
	for _, want := range []string{`broken rule "equal version replaces"`, `broken rule "tombstones"`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v\nwant %s", err, want)
		}
	}
}

func TestTheEndOfTheContextIsNoBrokenRule(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	m := newMemory()
	m.Store = func(ctx context.Context, _ string, _ []item) error {
		cancel()
		return ctx.Err()
	}
	if err := m.test(ctx); !errors.Is(err, context.Canceled) || strings.Contains(err.Error(), "rule") {
		t.Errorf("got %v", err)
	}
}

func TestInvalidArgumentsAreNamed(t *testing.T) {
	for want, change := range map[string]func(m *memory){
		"Options.MaxKeyBytes is 8":    func(m *memory) { m.options.MaxKeyBytes = 8 },
		"Options.MaxValueBytes is -1": func(m *memory) { m.options.MaxValueBytes = -1 },
		"Options.Timeout is -1s":      func(m *memory) { m.options.Timeout = -time.Second },
		"set Read, Store and Delete":  func(m *memory) { m.Delete = nil },
		"Options.Reopen returned an error": func(m *memory) {
			m.options.Reopen = func() (clusterkit.Storage, error) { return clusterkit.Storage{}, nil }
		},
	} {
		m := newMemory()
		change(m)
		if err := m.test(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
