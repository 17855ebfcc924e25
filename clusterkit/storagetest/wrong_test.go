package storagetest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf16"

	"github.com/skshohagmiah/clusterkit"
)

type (
	item      = clusterkit.Item
	yieldFunc = func(item) bool
)

// wrongStorages has mistakes that real storages make, and the rule that each one breaks.
var wrongStorages = []struct {
	rule, mistake string
	plant         func(m *memory)
}{
	{"empty partition", "a missing partition is an error", func(m *memory) {
		m.Read = func(ctx context.Context, id, after string, limit int, yield yieldFunc) error {
			if len(m.items(id)) == 0 {
				return errors.New("no such table")
			}
			return m.read(ctx, id, after, limit, yield)
		}
	}},
	{"no panic", "a missing partition is a nil pointer", func(m *memory) {
		m.Read = func(context.Context, string, string, int, yieldFunc) error { panic("nil bucket") }
	}},
	{"no panic", "Store calls t.Fatal", func(m *memory) {
		m.changeItems(func(*item) { runtime.Goexit() })
	}},
	{"no hang", "a Read that stops early keeps its lock", func(m *memory) {
		lock := make(chan struct{}, 1)
		m.Read = func(ctx context.Context, id, after string, limit int, yield yieldFunc) error {
			select {
			case lock <- struct{}{}:
			case <-ctx.Done():
				return ctx.Err()
			}
			more := true
			err := m.read(ctx, id, after, limit, func(it item) bool {
				more = yield(it)
				return more
			})
			if more {
				<-lock
			}
			return err
		}
	}},
	{"round trip", "Store forgets to commit", func(m *memory) {
		m.Store = func(context.Context, string, []item) error { return nil }
	}},
	{"round trip", "the epoch is not stored", func(m *memory) {
		m.changeItems(func(it *item) { it.Version.Epoch = 0 })
	}},
	{"round trip", "the counter has 32 bits", func(m *memory) {
		m.changeItems(func(it *item) { it.Version.Counter = uint64(uint32(it.Version.Counter)) })
	}},
	{"delete partition", "Delete removes one batch", func(m *memory) {
		m.Delete = func(_ context.Context, id string) error {
			m.partitions[id] = m.partitions[id][min(1000, len(m.partitions[id])):]
			return nil
		}
	}},
	{"delete partition", "Delete leaves the tombstones", func(m *memory) {
		m.Delete = func(_ context.Context, id string) error {
			m.partitions[id] = slices.DeleteFunc(m.partitions[id], func(it item) bool { return !it.Deleted })
			return nil
		}
	}},
	{"delete partition", "Delete ends at the byte 0xff", func(m *memory) {
		m.Delete = func(_ context.Context, id string) error {
			m.partitions[id] = slices.DeleteFunc(m.partitions[id], func(it item) bool { return it.Key < "\xff" })
			return nil
		}
	}},
	{"exclusive cursor", "Read yields after itself", func(m *memory) {
		m.Read = func(ctx context.Context, id, after string, limit int, yield yieldFunc) error {
			return m.read(ctx, id, "", limit, func(it item) bool { return it.Key < after || yield(it) })
		}
	}},
	{"exclusive cursor", "Read skips the item that its seek finds", func(m *memory) {
		m.Read = func(ctx context.Context, id, after string, limit int, yield yieldFunc) error {
			skips := after != "" && !hasKey(m.items(id), after)
			return m.read(ctx, id, after, limit, func(it item) bool {
				if skips {
					skips = false
					return true
				}
				return yield(it)
			})
		}
	}},
	{"exclusive cursor", "Read skips the key that follows after", func(m *memory) {
		m.Read = func(ctx context.Context, id, after string, limit int, yield yieldFunc) error {
			skips := after != ""
			return m.read(ctx, id, after, limit, func(it item) bool {
				if skips {
					skips = false
					return true
				}
				return yield(it)
			})
		}
	}},
	{"stop reading", "Read ignores the result of yield", func(m *memory) {
		m.Read = func(ctx context.Context, id, after string, limit int, yield yieldFunc) error {
			return m.read(ctx, id, after, limit, func(it item) bool {
				yield(it)
				return true
			})
		}
	}},
	{"complete listing", "Read yields one item less than the limit", func(m *memory) {
		m.readUpTo(func(limit int) int { return limit - 1 })
	}},
	{"separate partitions", "the partition ID is ignored", func(m *memory) {
		m.Read = func(ctx context.Context, _, after string, limit int, yield yieldFunc) error {
			return m.read(ctx, "", after, limit, yield)
		}
		m.Store = func(ctx context.Context, _ string, items []item) error { return m.store(ctx, "", items) }
		m.Delete = func(ctx context.Context, _ string) error { return m.delete(ctx, "") }
	}},
	{"separate partitions", "the partition ID is a prefix without a separator", func(m *memory) {
		m.Read = func(ctx context.Context, id, after string, limit int, yield yieldFunc) error {
			return m.read(ctx, "", id+after, limit, func(it item) bool {
				key, hasPrefix := strings.CutPrefix(it.Key, id)
				it.Key = key
				return hasPrefix && yield(it)
			})
		}
		m.Store = func(ctx context.Context, id string, items []item) error {
			for i := range items {
				items[i].Key = id + items[i].Key
			}
			return m.store(ctx, "", items)
		}
		m.Delete = func(_ context.Context, id string) error {
			m.partitions[""] = slices.DeleteFunc(m.partitions[""], func(it item) bool { return strings.HasPrefix(it.Key, id) })
			return nil
		}
	}},
	{"byte order", "the collation ignores case", collate(strings.ToLower)},
	{"byte order", "the collation ignores trailing spaces", collate(func(key string) string { return strings.TrimRight(key, " ") })},
	{"byte order", "bytes are signed", collate(func(key string) string {
		flipped := []byte(key)
		for i := range flipped {
			flipped[i] ^= 0x80
		}
		return string(flipped)
	})},
	{"byte order", "keys are sorted as UTF-16", func(m *memory) {
		m.compareKeys = func(a, b string) int { return slices.Compare(utf16.Encode([]rune(a)), utf16.Encode([]rune(b))) }
	}},
	{"binary keys", "keys end at NUL", collate(func(key string) string {
		key, _, _ = strings.Cut(key, "\x00")
		return key
	})},
	{"binary keys", "keys pass through JSON", func(m *memory) {
		m.changeItems(func(it *item) { it.Key = strings.ToValidUTF8(it.Key, "\ufffd") })
	}},
	{"long keys", "the index has the first 255 bytes", collate(func(key string) string { return key[:min(len(key), 255)] })},
	{"any value", "an empty value counts as a deletion", func(m *memory) {
		m.changeItems(func(it *item) { it.Deleted = len(it.Value) == 0 })
	}},
	{"any value", "values are cut at 64 KiB", func(m *memory) {
		m.changeItems(func(it *item) { it.Value = it.Value[:min(len(it.Value), 64<<10)] })
	}},
	{"full batch", "a statement has at most 999 parameters", func(m *memory) {
		m.Store = func(ctx context.Context, id string, items []item) error {
			if 6*len(items) > 999 {
				return errors.New("too many SQL variables")
			}
			return m.store(ctx, id, items)
		}
	}},
	{"values unchanged", "Store wipes its input", func(m *memory) {
		m.changeItems(func(it *item) {
			given := it.Value
			it.Value = bytes.Clone(given)
			clear(given)
		})
	}},
	{"values unchanged", "Store reuses the memory of the old value", func(m *memory) {
		replaces := m.replaces
		m.replaces = func(it, held item) bool {
			if replaces(it, held) && held.Key == "a" {
				copy(held.Value, it.Value)
			}
			return replaces(it, held)
		}
	}},
	{"higher version wins", "the last write wins", orderVersions(func(clusterkit.Version) int { return 0 })},
	{"higher version wins", "only the counter counts", orderVersions(func(v clusterkit.Version) uint64 { return v.Counter })},
	{"higher version wins", "versions are compared as text", orderVersions(func(v clusterkit.Version) string { return fmt.Sprint(v) })},
	{"higher version wins", "a version is packed into 64 bits", orderVersions(func(v clusterkit.Version) uint64 { return v.Epoch<<32 | v.Counter })},
	{"higher version wins", "an outdated item ends the call", func(m *memory) {
		m.Store = func(ctx context.Context, id string, items []item) error {
			held := m.items(id)
			for n, it := range items {
				if i, found := m.search(held, it.Key); found && !m.replaces(it, held[i]) {
					return m.store(ctx, id, items[:n])
				}
			}
			return m.store(ctx, id, items)
		}
	}},
	{"higher version wins", "StoreAll compares no versions", func(m *memory) {
		m.options.StoreAll = func(ctx context.Context, byPartition map[string][]item) error {
			for id, items := range byPartition {
				m.mu.Lock()
				m.partitions[id] = slices.DeleteFunc(m.partitions[id], func(it item) bool { return hasKey(items, it.Key) })
				m.mu.Unlock()
			}
			return m.storeAll(ctx, byPartition)
		}
	}},
	{"equal version replaces", "only a higher version replaces", func(m *memory) {
		m.replaces = func(it, held item) bool { return it.Version.After(held.Version) }
	}},
	{"tombstones", "tombstones are purged without the option", func(m *memory) { m.purges = true }},
	{"tombstones", "Deleted is not stored", func(m *memory) {
		m.changeItems(func(it *item) { it.Deleted = false })
	}},
	{"tombstones", "a purge compares no versions", func(m *memory) {
		m.purges = true
		m.options.PurgesTombstones = true
		m.replaces = func(it, held item) bool { return it.Deleted || !held.Version.After(it.Version) }
	}},
	{"tombstones", "Read hides tombstones after the limit", func(m *memory) {
		m.options.PurgesTombstones = true
		m.readUpTo(func(limit int) int { return limit })
		limited := m.Read
		m.Read = func(ctx context.Context, id, after string, limit int, yield yieldFunc) error {
			return limited(ctx, id, after, limit, func(it item) bool { return it.Deleted || yield(it) })
		}
	}},
	{"delete only the partition", "Delete matches a prefix", func(m *memory) {
		m.Delete = func(_ context.Context, prefix string) error {
			for _, id := range m.ids() {
				if strings.HasPrefix(id, prefix) {
					delete(m.partitions, id)
				}
			}
			return nil
		}
	}},
	{"idempotent delete", "a missing partition is an error", func(m *memory) {
		m.Delete = func(ctx context.Context, id string) error {
			if !slices.Contains(m.ids(), id) {
				return errors.New("bucket not found")
			}
			return m.delete(ctx, id)
		}
	}},
	{"store after delete", "a cache says that the table still exists", func(m *memory) {
		dropped := map[string]bool{}
		m.Delete = func(ctx context.Context, id string) error {
			dropped[id] = dropped[id] || id >= partitionID(firstPartition) && len(m.items(id)) > 0
			return m.delete(ctx, id)
		}
		m.Store = func(ctx context.Context, id string, items []item) error {
			if dropped[id] {
				return errors.New("no such table")
			}
			return m.store(ctx, id, items)
		}
	}},
	{"atomic store", "Store compares first, and writes later", func(m *memory) {
		m.replaces = func(item, item) bool { return true }
		m.Store = func(ctx context.Context, id string, items []item) error {
			held := m.items(id)
			items = slices.DeleteFunc(items, func(it item) bool {
				i, found := m.search(held, it.Key)
				return found && held[i].Version.After(it.Version)
			})
			<-time.After(time.Millisecond)
			return m.store(ctx, id, items)
		}
	}},
	{"canceled context", "Store gives up without an error", func(m *memory) {
		m.Store = func(ctx context.Context, id string, items []item) error {
			select {
			case <-ctx.Done():
				return nil
			default:
				return m.store(ctx, id, items)
			}
		}
	}},
	{"group commit", "StoreAll returns after the first partition", func(m *memory) {
		m.options.StoreAll = func(ctx context.Context, byPartition map[string][]item) error {
			for id, items := range byPartition {
				return m.store(ctx, id, items)
			}
			return nil
		}
	}},
	{"durability", "the data is in memory", func(m *memory) {
		m.reopenAfter(func() { clear(m.partitions) })
	}},
	{"durability", "the tombstones are in memory", func(m *memory) {
		m.reopenAfter(func() {
			for id, items := range m.partitions {
				m.partitions[id] = slices.DeleteFunc(items, func(it item) bool { return it.Deleted })
			}
		})
	}},
}

// collate returns a mistake that compares keys by something else than their bytes.
func collate(sortKey func(string) string) func(*memory) {
	return func(m *memory) {
		m.compareKeys = func(a, b string) int { return strings.Compare(sortKey(a), sortKey(b)) }
	}
}

// orderVersions returns a mistake that compares versions by something else than both fields.
func orderVersions[T cmp.Ordered](rank func(clusterkit.Version) T) func(*memory) {
	return func(m *memory) {
		m.replaces = func(it, held item) bool { return rank(it.Version) >= rank(held.Version) }
	}
}

// The rule must come first in the error, because a reader fixes that one first.
func TestAWrongStorageIsRejectedWithTheNameOfItsRule(t *testing.T) {
	for _, wrong := range wrongStorages {
		t.Run(wrong.rule+": "+wrong.mistake, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMemory()
				wrong.plant(m)
				err := m.test(t.Context())
				want := fmt.Sprintf("storagetest: broken rule %q: ", wrong.rule)
				if err == nil || !strings.HasPrefix(err.Error(), want) || !strings.Contains(err.Error(), "\n\tfix: ") {
					t.Fatalf("got %v\nwant an error that begins with %s and has a fix", err, want)
				}
				t.Log(err)
			})
		})
	}
}

func TestEachRuleHasAWrongStorage(t *testing.T) {
	planted := map[string]bool{}
	for _, wrong := range wrongStorages {
		planted[wrong.rule] = true
	}
	for _, r := range slices.Concat(rules, []rule{emptyPartition, noPanic, noHang}) {
		if !planted[r.name] {
			t.Errorf("no wrong storage breaks the rule %q: add one to wrongStorages", r.name)
		}
	}
}
