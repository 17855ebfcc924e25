package txn

import (
	"bytes"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// pageCache has the pages that [remotePages] has fetched lately. A request may read gigabytes, so the cache
// drops those that it has not needed for long.
//
// New pages go into recent. When that has reached the limit, it replaces older. A page in older that is needed
// again moves back to recent. So the cache holds about twice its limit, and the last answer in any case.
type pageCache struct {
	limit         int
	recent, older map[remotePage]cachedPage
	recentBytes   int
	// fetched is the size of all pages that were added, and used that of those that were needed afterwards.
	fetched, used int64
}

type remotePage struct {
	head *command.State
	id   collection.PageID
}

type cachedPage struct {
	data   []byte
	isUsed bool
}

// size returns about how much memory the page takes in the cache.
func (p cachedPage) size() int { return len(p.data) + 96 }

func (c *pageCache) get(key remotePage) (data []byte, found bool) {
	page, isRecent := c.recent[key]
	if !isRecent {
		if page, found = c.older[key]; !found {
			return nil, false
		}
		c.recentBytes += page.size()
	}
	if !page.isUsed {
		c.used += int64(page.size())
	}
	if !page.isUsed || !isRecent {
		c.recent[key] = cachedPage{data: page.data, isUsed: true}
	}
	return page.data, true
}

// add adds the pages of one answer. It copies them, or each would keep the whole answer in memory.
func (c *pageCache) add(head *command.State, pages []collection.Page) {
	if c.recent == nil || c.recentBytes >= c.limit {
		c.older = c.recent
		c.recent = make(map[remotePage]cachedPage, len(c.older))
		c.recentBytes = 0
	}
	for _, fetched := range pages {
		key := remotePage{head: head, id: fetched.ID}
		page := cachedPage{data: fetched.Data}
		c.fetched += int64(page.size())
		if _, found := c.recent[key]; !found {
			page.data = bytes.Clone(page.data)
			c.recent[key] = page
			c.recentBytes += page.size()
		}
	}
}
