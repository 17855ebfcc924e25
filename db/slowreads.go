package db

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// noticeableRead is the duration from which a read may be one of those that degrade the node.
const noticeableRead = 10 * time.Millisecond

// readTimer times the reads of this node for package degraded.
type readTimer struct {
	running atomic.Int64
	// pagesBegun and pagesEnded count the pages of scans. A read that overlaps with one is not timed,
	// because it may have waited for that page.
	pagesBegun, pagesEnded atomic.Uint64
	// last is the latest one that took noticeableRead, or nil.
	last atomic.Pointer[timedRead]
}

type timedRead struct {
	partition int
	key       string
}

// timedGet reads a key from the storage of this node.
func (db *DB) timedGet(ctx context.Context, partition int, key string) (appdata.Item, error) {
	concurrent := db.readTimer.running.Add(1)
	defer db.readTimer.running.Add(-1)
	pagesEnded := db.readTimer.pagesEnded.Load()
	began := time.Now()
	item, err := db.reader.Get(ctx, db.host.Partition(partition).ID, key)
	overlapsPage := db.readTimer.pagesBegun.Load() != pagesEnded
	if err != nil || item.Size() > smallWrite || overlapsPage {
		return item, err
	}
	took := time.Since(began)
	db.cluster.Degraded.RecordRead(took, int(concurrent))
	if took >= noticeableRead {
		db.readTimer.last.Store(&timedRead{partition: partition, key: key})
	}
	return item, nil
}

// repeatSlowReads repeats the last slow read while this node is degraded for its reads. It then leads no
// partition, so nothing else would show whether they have recovered.
func (db *DB) repeatSlowReads() {
	for sleep.For(db.host.Context, degraded.Interval) == nil {
		last := db.readTimer.last.Load()
		if last == nil || db.ownReason() != degraded.SlowReads {
			continue
		}
		if _, isMember := db.host.Partition(last.partition).MemberOf(db.host.ID); !isMember {
			continue
		}
		ctx, cancel := context.WithTimeout(db.host.Context, follower.StallTime)
		_, _ = db.timedGet(ctx, last.partition, last.key) // a failure has its own detector
		cancel()
	}
}
