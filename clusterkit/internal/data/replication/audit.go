package replication

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/control/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/data/appdata"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/data/replica"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

// Only a full comparison finds a single item that was changed while a database was closed. A restarted
// replica does not wait for that to rejoin. Instead, it is audited later: its node compares it with
// another in-sync replica in the background.

const (
	// auditDelay keeps the reads of an audit out of a rolling restart or a crash loop.
	auditDelay = 5 * time.Minute
	// auditInterval is how often a node looks for audits that are due.
	auditInterval = 10 * time.Second
)

// audits has the replicas on this node that await an audit. The zero value is ready for use.
type audits struct {
	mu sync.Mutex
	// pending is indexed by partition.
	pending map[int]*audit
}

// audit is the state of one audit. Only [DB.keepAuditing] changes it.
type audit struct {
	due time.Time
	// compared is the last page that was compared.
	compared appdata.Extent
	// latest is above the versions of all writes before the last sync.
	latest appdata.Version
	// hasWrongVersion is set if an item has a version that this cluster has not assigned.
	hasWrongVersion bool
}

// add schedules an audit from the first key. An earlier one keeps its time.
func (a *audits) add(partition int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.pending == nil {
		a.pending = map[int]*audit{}
	}
	due := time.Now().Add(auditDelay)
	if earlier := a.pending[partition]; earlier != nil {
		due = earlier.due
	}
	a.pending[partition] = &audit{due: due}
}

// cancel removes the audit of a partition, if there is one.
func (a *audits) cancel(partition int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.pending, partition)
}

// finish removes an audit, unless a new one has replaced it.
func (a *audits) finish(partition int, finished *audit) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.pending[partition] == finished {
		delete(a.pending, partition)
	}
}

func (a *audits) due() map[int]*audit {
	a.mu.Lock()
	defer a.mu.Unlock()
	due := maps.Clone(a.pending)
	maps.DeleteFunc(due, func(_ int, pending *audit) bool { return time.Now().Before(pending.due) })
	return due
}

// keepAuditing runs one audit at a time, until the node stops. An audit that fails continues later
// at the same key.
func (db *DB) keepAuditing() {
	ctx := db.host.Context
	for sleep.For(ctx, auditInterval) == nil {
		for partition, pending := range db.audits.due() {
			if db.audit(ctx, partition, pending) == nil {
				db.audits.finish(partition, pending)
			}
		}
	}
}

var errNotAuditable = errors.New("an audit needs two in-sync replicas")

func (db *DB) audit(ctx context.Context, partition int, a *audit) error {
	for {
		m := db.host.Map()
		p := &m.Partitions[partition]
		own, isMember := state.CopyOn(p, db.host.ID, db.host.Store)
		if !isMember {
			return nil
		}
		other, hasOther := auditPartner(m, p, own)
		if !hasOther || !p.IsInSync(own) {
			return errNotAuditable
		}
		err := db.auditPage(ctx, p, own, other, a)
		if appdata.IsError(err) && ctx.Err() == nil {
			db.cluster.Failures.Record(p, own, err)
		}
		if err != nil {
			return err
		}
		if a.compared.Items > 0 {
			continue
		}
		if !a.hasWrongVersion {
			db.markChecked(partition)
		}
		return nil
	}
}

// auditPartner returns the primary, or on the primary another in-sync replica.
func auditPartner(m *topology.Map, p *topology.Partition, own topology.Member) (partner topology.Member, found bool) {
	for _, member := range p.InSync {
		if member != own && m.Present(member) && (!found || member.Node == p.Primary) {
			partner, found = member, true
		}
	}
	return partner, found
}

// auditPage compares the next page, and moves the audit past it.
func (db *DB) auditPage(ctx context.Context, p *topology.Partition, own, other topology.Member, a *audit) error {
	_, confirmed := db.host.Ledger.Progress(p.ID)
	page, err := db.comparePage(ctx, own, other, p.Index, db.host.PageAfter(a.compared))
	if err != nil {
		return err
	}
	differing := page.differingValues()
	if len(differing) > 0 || checkVersions(page.local.Summaries, a.latest) != nil {
		synced, err := db.requestSync(ctx, p, own, nil) // it waits for the writes in flight
		if err != nil {
			return err
		}
		a.latest = synced.Latest
		a.hasWrongVersion = a.hasWrongVersion || checkVersions(page.local.Summaries, a.latest) != nil
	}
	if differing = db.withoutWritten(p.Index, differing, confirmed); len(differing) > 0 {
		db.host.Log.Warn("two replicas differ in a key that neither has written, and are repaired", "partition", p.ID, "replica", other.Node, "key", differing[0])
		if err := db.repairAudited(ctx, own, p.Index, differing); err != nil {
			return err
		}
	}
	a.compared = page.common
	return nil
}

var errAuditEvicted = errors.New("the replica is evicted for a full comparison")

// repairAudited lets the other replicas decide, if there are two: this one then catches up again, and
// loses a key that they have deleted. Otherwise the highest version wins, because either replica may
// have lost an item.
func (db *DB) repairAudited(ctx context.Context, own topology.Member, partition int, differing []string) error {
	m := db.host.Map()
	p := &m.Partitions[partition]
	if topology.LiveInSync(m, p) < 3 || !replica.CanSpareOne(m, p) {
		for keys := range slices.Chunk(differing, repairKeys) {
			if _, err := db.requestSync(ctx, p, own, keys); err != nil {
				return err
			}
		}
		return nil
	}
	if p.Primary == db.host.ID {
		db.host.StepDown(p)
	} else if err := db.host.Evict(ctx, p, own); err != nil {
		return err
	}
	db.host.Ledger.InvalidateKeyLog(p.ID)
	return errAuditEvicted
}
