package backup

import (
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	maxLeases = 32
	// leaseRetention is how long the metrics show a backup after its last renewal.
	leaseRetention = 24 * time.Hour
)

// leaseErrors has the error for each code with which [leaseTable.apply] rejects a request.
var leaseErrors = map[api.Code]error{
	api.CodeConflict:    api.Errorf(api.CodeConflict, "another writer holds the lease of this backup: stop it, or use another destination"),
	api.CodeUnavailable: api.Errorf(api.CodeUnavailable, "the cluster already has the maximum of %d continuous backups: stop one", maxLeases),
}

// leaseEntry is the last accepted request for a backup. It outlives the lease, for the age of the last cut.
type leaseEntry struct {
	api.BackupLease
	renewed time.Time
}

func (e leaseEntry) isLive() bool { return !e.Release && time.Since(e.renewed) < api.BackupLeaseTTL }

// leaseTable has one entry for each of the last [maxLeases] backups.
type leaseTable struct {
	mu      sync.Mutex
	entries []leaseEntry // the most recently renewed is last
}

// apply acquires, renews or releases a lease. It returns an empty code on success.
func (t *leaseTable) apply(req api.BackupLease) api.Code {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := slices.IndexFunc(t.entries, func(e leaseEntry) bool { return e.Backup == req.Backup })
	isLastWriter := i >= 0 && t.entries[i].Writer == req.Writer
	switch {
	case req.Release && !isLastWriter:
		return "" // it may be a retry that arrives after the next writer has started
	case i >= 0 && !isLastWriter && t.entries[i].isLive():
		return api.CodeConflict
	case i < 0 && len(t.entries) == maxLeases:
		i = slices.IndexFunc(t.entries, func(e leaseEntry) bool { return !e.isLive() })
		if i < 0 {
			return api.CodeUnavailable
		}
	}
	if i >= 0 {
		t.entries = slices.Delete(t.entries, i, i+1)
	}
	t.entries = append(t.entries, leaseEntry{BackupLease: req, renewed: time.Now()})
	return ""
}

// cutAges returns the age of the last cut in seconds, by destination. If several backups have used a
// destination, the most recently renewed one counts.
func (t *leaseTable) cutAges() map[string]float64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	ages := map[string]float64{}
	for _, e := range t.entries {
		if elapsed := time.Since(e.renewed); elapsed < leaseRetention {
			ages[e.Destination] = float64(e.CutAge)/1000 + elapsed.Seconds()
		}
	}
	return ages
}
