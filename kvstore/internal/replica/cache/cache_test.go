package cache

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"unsafe"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

func mustNew(t testing.TB, bytes int) *Cache {
	t.Helper()
	c, err := New(bytes)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func itemOf(size int) Item {
	return Item{Found: true, Value: layout.Value{Data: make([]byte, size), Epoch: 1, LSN: 1}}
}

func keyOf(i int) []byte { return fmt.Appendf(nil, "key:%07d", i) }

// The shard gets names with few hashes, so that many collide.
func TestShardForgetsButNeverLies(t *testing.T) {
	const cells = 32
	rapid.Check(t, func(t *rapid.T) {
		var s shard
		s.open(make([]cell, cells))
		given := map[string]Item{}
		drawName := func(t *rapid.T) name {
			number := rapid.IntRange(0, 19).Draw(t, "key")
			key := strings.Repeat("k", number/2*cellData/4) + fmt.Sprint(number%2)
			return name{hash: uint32(number / 3), owner: Owner(rapid.IntRange(1, 2).Draw(t, "owner")), key: []byte(key)}
		}
		t.Repeat(map[string]func(*rapid.T){
			"put": func(t *rapid.T) {
				n, item := drawName(t), drawItem(t, cells*cellBytes)
				admit := rapid.SampledFrom([]admission{never, ifRoom, always}).Draw(t, "admission")
				_, _, had := s.find(n)
				s.put(n, item, admit)
				given[fmt.Sprint(n)] = item
				_, _, has := s.find(n)
				if has && !had && admit == never || !has && admit == always && len(item.Data) < 4*cellData {
					t.Fatalf("the key was cached: %t, and is now: %t", had, has)
				}
			},
			"forget": func(t *rapid.T) {
				n := drawName(t)
				s.forget(n)
				delete(given, fmt.Sprint(n))
			},
			"get": func(t *rapid.T) {
				n, withData := drawName(t), rapid.Bool().Draw(t, "with data")
				want, known := given[fmt.Sprint(n)]
				maxData := AllData
				if !withData {
					maxData = NoData
					want.Data, want.Unread = nil, len(want.Data)
				}
				if got, ok := s.get(n, maxData, nil); ok && (!known || !reflect.DeepEqual(got, want)) {
					t.Fatalf("get = %+v, want %+v (given: %t)", got, want, known)
				}
			},
			"": func(t *rapid.T) {
				chained := 0
				for _, at := range s.index {
					for ; at != endOfChain; at = s.pool.cells[at].next {
						chained++
					}
				}
				if chained != s.pool.taken || s.size() > s.limit() {
					t.Fatalf("the items have %d of %d taken cells, and %d of %d bytes", chained, s.pool.taken, s.size(), s.limit())
				}
			},
		})
	})
}

func drawItem(t *rapid.T, most int) Item {
	if rapid.IntRange(0, 9).Draw(t, "absent") == 9 {
		return Item{}
	}
	item := itemOf(rapid.OneOf(rapid.IntRange(0, 4*cellData), rapid.IntRange(0, most)).Draw(t, "size"))
	item.Epoch = rapid.Uint64().Draw(t, "epoch")
	item.LSN = rapid.Uint64().Draw(t, "LSN")
	item.Expires = rapid.Uint64().Draw(t, "expires")
	for i := range item.Data {
		item.Data[i] = byte(i) + byte(item.LSN)
	}
	return item
}

func TestLongestHeaderFitsIntoOneCell(t *testing.T) {
	const most = math.MaxUint64
	item := Item{Value: layout.Value{Epoch: most, LSN: most, Expires: most}}
	const longerSizes = 2 * 4 // of a key and data of 4 GiB
	if size := len(appendHeader(nil, name{owner: most}, item)) + longerSizes; size > cellData || unsafe.Sizeof(cell{}) != cellBytes {
		t.Errorf("a header has %d bytes, and a cell %d", size, unsafe.Sizeof(cell{}))
	}
}

func TestKeyThatIsReadOutlivesOthers(t *testing.T) {
	c := mustNew(t, 4<<10)
	c.Put(1, []byte("hot"), itemOf(100))
	for i := range 1000 {
		if _, ok := c.Get(1, []byte("hot"), AllData, nil); !ok {
			t.Fatalf("it was forgotten after %d others", i)
		}
		c.Put(1, keyOf(i), itemOf(i%200))
	}
}

func TestWritesFillFreeRoomAndDisplaceNothing(t *testing.T) {
	c := mustNew(t, 4<<10)
	c.Put(1, []byte("read"), itemOf(100))
	for i := range 1000 {
		c.Offer(1, keyOf(i), itemOf(100))
	}
	_, hasRead := c.Get(1, []byte("read"), AllData, nil)
	_, hasFirst := c.Get(1, keyOf(0), AllData, nil)
	_, hasLast := c.Get(1, keyOf(999), AllData, nil)
	if !hasRead || !hasFirst || hasLast {
		t.Errorf("the cache has the key that was read: %t, the first write: %t, the last: %t", hasRead, hasFirst, hasLast)
	}
	if s := c.Stats(); s.Hits != 2 || s.Misses != 1 || s.Bytes < 3<<10 || s.Limit != 4<<10 {
		t.Errorf("the figures are %+v", s)
	}
}

func TestMemoryFollowsTheItemsAndNotTheWrites(t *testing.T) {
	c := mustNew(t, 1<<20)
	for i := range 1000 {
		c.Offer(1, keyOf(i), itemOf(i%300))
		c.Remove(1, keyOf(i-1))
	}
	if touched := c.shards[0].pool.touched; touched > 12 {
		t.Errorf("two items at a time have touched %d cells", touched)
	}
}

func TestLargestValueFitsIntoTheSmallestBudget(t *testing.T) {
	c := mustNew(t, 10<<20)
	item := itemOf(1 << 20)
	c.Put(1, keyOf(1), item)
	if got, ok := c.Get(1, keyOf(1), AllData, nil); !ok || !bytes.Equal(got.Data, item.Data) {
		t.Errorf("Get returns %d bytes, %t", len(got.Data), ok)
	}
}

func TestHugeValueIsNotCachedAndLeavesNoOlderOne(t *testing.T) {
	c := mustNew(t, maxShards*2*shardBytes)
	owner := c.NewOwner()
	c.Put(owner, keyOf(1), itemOf(10))
	c.Put(owner, keyOf(1), itemOf(maxItemBytes))
	if _, cached := c.Get(owner, keyOf(1), NoData, nil); cached || c.Stats().Bytes != 0 {
		t.Errorf("cached is %v, and the cache has %d bytes", cached, c.Stats().Bytes)
	}
}

func TestClosedCacheStaysEmpty(t *testing.T) {
	c, err := New(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	c.Put(1, keyOf(1), itemOf(1))
	c.Close()
	c.Put(1, keyOf(1), itemOf(1))
	if _, ok := c.Get(1, keyOf(1), AllData, nil); ok {
		t.Error("a closed cache has a key")
	}
}

func BenchmarkGet(b *testing.B) {
	c := mustNew(b, 256<<20)
	keys := make([][]byte, 333_333)
	for i := range keys {
		keys[i] = keyOf(i)
		c.Put(1, keys[i], itemOf(256))
	}
	for i := 0; b.Loop(); i++ {
		c.Get(1, keys[i*7919%len(keys)], AllData, nil)
	}
	b.ReportMetric(float64(c.Stats().Bytes)/float64(len(keys)), "bytes/key")
}
