package ledger

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

const (
	// maxRewrites limits the rewrites that a partition remembers, and maxRewriteBytes their keys.
	maxRewrites     = 2 * appdata.MaxItems
	maxRewriteBytes = 256 << 10
)

// Rewrite says that a repair has given the item with the version From the version To. It has not
// superseded the versions in between. From is zero for a key that was absent.
type Rewrite struct {
	Key      string
	From, To appdata.Version
}

// AddRewrites adds rewrites to the history of a partition.
func (l *Ledger) AddRewrites(partitionID string, rewrites []Rewrite) {
	unknown := l.UnknownRewrites(partitionID, rewrites)
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partition(partitionID)
	c := p.unchanged()
	c.Rewrites = unknown
	_ = l.commit(p, c) // the next write reports a journal that fails
}

// UnknownRewrites returns those of the rewrites that this replica has missed.
func (l *Ledger) UnknownRewrites(partitionID string, rewrites []Rewrite) []Rewrite {
	l.mu.Lock()
	defer l.mu.Unlock()
	known := map[Rewrite]bool{}
	for _, rewrite := range l.partition(partitionID).rewrites {
		known[rewrite] = true
	}
	return slices.DeleteFunc(slices.Clone(rewrites), func(rewrite Rewrite) bool { return known[rewrite] })
}

// newestRewrites removes the first ones from a list that exceeds a limit.
func newestRewrites(list []Rewrite) []Rewrite {
	size := 0
	for i, rewrite := range slices.Backward(list) {
		size += len(rewrite.Key)
		if size > maxRewriteBytes || len(list)-i > maxRewrites {
			return slices.Delete(list, 0, i+1)
		}
	}
	return list
}
