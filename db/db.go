// Package db is the implementation of clusterkit.DB. It keeps the replicas of an application identical
// without a log, and verifies them. DESIGN.md explains why that is safe.
//
// A write takes this path:
//
//   - client.go splits it by partition, and route.go takes each part to its primary.
//   - term.go is the primary's loop for one partition. batch.go groups the waiting writes, and
//     linger.go lets more of them arrive.
//   - round.go sends the batch to all replicas, and evict.go removes those that fail.
//
// A key is dirty while the replicas may disagree on it (dirty.go). read.go waits for such a key,
// and repair.go makes it clean after a failure. catchup.go brings a new or returning replica in
// sync. probe.go finds a storage that cannot read.
// eligible.go lets a replica that has missed no write take over after a full stop.
// lostwrites.go has the replicas save the items that a repair replaces.
// latecommits.go handles a failed Store or Delete that commits later, and verification.go orders
// the repairs of a verification (verify.go) with the batches.
//
// localread.go serves a read on a follower, and readmany.go reads many keys. smallreads.go chooses the
// connection of a forwarded read. update.go is a compare-and-set. reservation.go queues the updates of
// a hot key, and updategroup.go combines them.
//
// A replica that was away only briefly compares the keys of changedkeys.go, and the pages of sample.go.
// unlogged.go notices writes that the key logs miss. pages.go compares one page of two replicas.
//
// A scan merges one cursor per partition (scan.go, scancursor.go), and scanroute.go takes each request
// to a primary. scanpage.go reads a page there, with the help of repairwatch.go and scansuspects.go.
//
// degraded.go keeps writes from waiting for degraded nodes, except those of starting.go. storagehealth.go
// and slowreads.go watch the storage of this one.
//
// admin.go serves kvctl.
//
// Two checks guard against a wrong deployment: versions.go finds a storage from another cluster, and
// deletions.go keeps a node without a DB from bringing deleted keys back.
package db

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
)

// Cluster is what a DB needs from its node, in addition to [follower.Node].
type Cluster struct {
	// Changed returns a channel that is closed when the map or the lease may have changed.
	Changed func() <-chan struct{}
	// CanRoute reports whether the map is recent enough to find a primary.
	CanRoute func() bool
	// IsStarting reports whether the node has not had its data since its start.
	IsStarting func() bool
	Failures   *appdata.Failures
	Degraded   *degraded.Monitor
	// Copied is the storage as the copier uses it.
	Copied appdata.Storage
}

// DB has the three roles of a node: it is a client, the primary of some partitions, and a learner
// of those that it copies.
type DB struct {
	host    *follower.Host
	cluster Cluster

	// reader is the storage for the reads and scans of clients.
	reader appdata.Storage

	// outgoing limits the bytes of the writes that have begun on this node, and incoming those
	// from other nodes. With a single limit, two full nodes would wait for each other.
	outgoing, incoming *semaphore.Weighted
	// storing has one slot: see [DB.awaitStorage].
	storing chan struct{}
	// pageReads has a slot for each page of a scan that is being read from the storage.
	pageReads *semaphore.Weighted
	// updates lets only one update of a key leave this node at a time.
	updates reservations
	// scanning is the lock of [term.scanPage], and recording that of [DB.recordOnce].
	scanning, recording *semaphore.Weighted
	storageHealth       *storageHealth
	readTimer           readTimer
	follower            mapFollower
	starting            startingNodes
	// lastReadWasLarge predicts the size of the next response to a forwarded read.
	lastReadWasLarge atomic.Bool
	// localReads counts the local reads that the storage has served.
	localReads atomic.Uint64
	// localReadFailedAt is when the storage has last failed a local read, or nil.
	localReadFailedAt atomic.Pointer[time.Time]

	mu sync.Mutex
	// terms has the partitions that this node leads, by index.
	terms map[int]*term
	// waiting has the reason for which each learner on this node retries a step, by partition index.
	waiting map[int]error
}

// queueBytes is the size of [DB.outgoing] and of [DB.incoming].
const queueBytes = 64 << 20

// workers is the number of goroutines that wait for calls of the replicas and of the storage.
const workers = 16

// NewDB adds a DB to a node that is not started yet. The node must call [DB.Lead] for each
// partition that it leads, and [DB.CatchUp] for each one that it copies.
func NewDB(host *follower.Host, cluster Cluster) *DB {
	db := &DB{
		host:      host,
		cluster:   cluster,
		reader:    host.Ledger.ForClients(),
		outgoing:  semaphore.NewWeighted(queueBytes),
		incoming:  semaphore.NewWeighted(queueBytes),
		storing:   make(chan struct{}, 1),
		pageReads: semaphore.NewWeighted(concurrentPageReads),
		scanning:  semaphore.NewWeighted(1),
		recording: semaphore.NewWeighted(1),
		terms:     map[int]*term{},
		waiting:   map[int]error{},

		storageHealth: newStorageHealth(),
	}
	cluster.Degraded.AddDetector(db.findFailingStorage)
	shared := host.AcceptWrites()
	shared.Handle(primaryRoute.Pattern(), primaryRoute.Serve(onlySmall(db.serve, response.size)))
	shared.Handle(pageRoute.Pattern(), pageRoute.Serve(onlySmall(db.servePage, appdata.ScanPage.Size)))
	host.Handle(primaryRoute.Pattern(), db.limitIncoming(primaryRoute.Serve(db.serve)))
	host.Handle(pageRoute.Pattern(), pageRoute.Serve(db.servePage))
	host.BetweenBatches = db.betweenBatches
	host.Calls.Go(db.sweepLateCommits)
	host.Calls.Go(db.repeatSlowReads)
	host.Calls.Go(db.keepFollowingMap)
	host.Calls.Go(func() { host.Ledger.Survey(host.Context) })
	host.Calls.KeepWorkers(host.Context, workers)
	return db
}

// Lead serves a partition as its primary. When the context ends, it completes the batch in flight
// and returns. A handover waits for that, so it fails no write.
func (db *DB) Lead(ctx context.Context, p *topology.Partition) {
	db.followMap()
	db.host.Ledger.Lead(p.ID, p.Epoch)
	t := newTerm(ctx, db, p)
	db.setTerm(p.Index, t)
	defer db.setTerm(p.Index, nil)
	db.host.Calls.Go(t.scanVersions)
	t.run()
}

func (db *DB) setTerm(partition int, t *term) {
	db.mu.Lock()
	defer db.mu.Unlock()
	db.terms[partition] = t
}

// term returns nil unless this node leads the partition.
func (db *DB) term(partition int) *term {
	db.mu.Lock()
	defer db.mu.Unlock()
	return db.terms[partition]
}
