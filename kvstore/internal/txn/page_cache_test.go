package txn

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

func TestThePageCacheKeepsWhatIsUsedAndDropsWhatAWalkHasPassed(t *testing.T) {
	cache := pageCache{limit: 10_000}
	data := make([]byte, 1000)
	root := remotePage{id: collection.PageID{Number: 1}}
	for number := uint64(1); number < 1000; number++ {
		id := collection.PageID{Number: number}
		cache.add(nil, []collection.Page{{ID: id, Data: data}})
		_, hasNew := cache.get(remotePage{id: id})
		_, hasRoot := cache.get(root)
		if pages := len(cache.recent) + len(cache.older); !hasNew || !hasRoot || pages > 2*cache.limit/len(data) {
			t.Fatalf("after page %d, the cache has %d pages; the new one: %t, the root: %t", number, pages, hasNew, hasRoot)
		}
	}
}
