package archive

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/connect"
)

const (
	// MinInterval and MaxInterval bound [KeepOptions.Interval].
	MinInterval, MaxInterval = time.Second, time.Minute
	// defaultRetention applies to a new backup without [KeepOptions.Retention].
	defaultRetention = 7 * 24 * time.Hour
	// refreshEvery is how often a keeper reads the clock and the users of the cluster.
	refreshEvery = time.Minute
	// stopTimeout is how long a keeper may take to store its last cut.
	stopTimeout = 8 * time.Second
	// repeatWarning is how long a keeper is silent about a failure that it has reported.
	repeatWarning = time.Minute
)

// reopenBackoff is the delay before a keeper returns to a destination that has failed.
var reopenBackoff = sleep.Backoff{Min: time.Second, Max: 8 * time.Second}

// KeepOptions are the options of [Keep].
type KeepOptions struct {
	// Interval is the time between two cuts, and FullEvery that between the starts of two full backups.
	Interval, FullEvery time.Duration
	// Retention is how long each moment stays restorable. With 0, a backup keeps the one that it has.
	Retention time.Duration
	// BytesPerSecond and Users are as in [Options].
	BytesPerSecond int64
	Users          bool
	// Report receives the milestones of the backup, and Warn its failures and gaps. Calls may be concurrent.
	Report, Warn func(message string)
}

// keeper is one call of [Keep]. Only the goroutine of that call changes it. Snapshots, the retention and
// the lease each work on another one.
type keeper struct {
	KeepOptions
	copier
	// writer is the ID of this keeper.
	writer string
	lease  *lease

	// manifest is ahead of the destination if unsaved is set. backup is its [Continuous].
	manifest Manifest
	backup   *Continuous
	unsaved  bool
	// unlisted are the files that the next save adds. After it, the keeper deletes the obsolete ones, which that
	// save replaces, and the orphans, whose own save has failed.
	unlisted, obsolete, orphans []string

	// needsSnapshot is set for the partitions whose files lack changes. There is no cut while it is set for any.
	needsSnapshot []bool
	// unused has the snapshots that no cut needs yet, by partition.
	unused map[int]string
	// snapshotDelay grows while snapshots fail.
	snapshotDelay time.Duration
	// copying and cleanup are nil unless that work is running.
	copying *snapshotJob
	cleanup chan cleanupResult

	// audited is set if no file was added since the last audit. needsFull is set if that has found one missing.
	audited, needsFull bool

	// These times are of this machine.
	saved, refreshed                              time.Time
	nextCut, nextSnapshot, nextCleanup, nextAudit time.Time
	// failure is the last one that was reported, and failed is when. A cut clears it.
	failure string
	failed  time.Time
}

// Keep keeps a continuous backup current until ctx ends, and then stores a last cut. It begins the backup
// if the destination has none.
//
// It returns an error if it cannot start. After that, it retries all failures but those that need the
// operator: another writer, another cluster, or a rejected token.
func Keep(ctx context.Context, c Cluster, to Destination, o KeepOptions) error {
	k, err := newKeeper(ctx, c, to, o)
	if err != nil {
		return err
	}
	found, err := k.findBackup(ctx)
	isNew := errors.Is(err, fs.ErrNotExist)
	if isNew {
		found, err = k.beginBackup(ctx)
	}
	if err != nil {
		return err
	}
	k.lease = newLease(c, found.Continuous.ID, k.writer, to, o.Warn)
	k.lease.setLastCut(k.ageOf(found.Continuous))
	release, err := k.lease.hold(ctx)
	if err != nil {
		return err
	}
	defer release()
	if isNew {
		// Two writers that begin a backup at once have different leases. The later manifest decides.
		err = sleep.For(ctx, writeInterval)
	} else {
		err = k.claim(ctx, found.Continuous.ID)
	}
	if err != nil {
		return err
	}
	if err := k.reopen(ctx); err != nil {
		return err
	}
	return k.run(ctx, to)
}

func newKeeper(ctx context.Context, c Cluster, to Destination, o KeepOptions) (*keeper, error) {
	if c.DB != nil {
		return nil, errors.New("--follow needs the store, because the DB of a library application has no cuts: omit it to take a full backup")
	}
	source, err := bulk.Connect(ctx, c.Client)
	if err != nil {
		return nil, err
	}
	if !source.HasOrderedCuts {
		return nil, errors.New("--follow needs release 0.7.0 on all nodes: upgrade them, or omit it to take a full backup")
	}
	k := &keeper{KeepOptions: o, writer: rand.Text()}
	k.copier = copier{
		cluster: c, source: source, to: to, throttle: bulk.NewThrottle(o.BytesPerSecond),
		observe: k.warnOfDamage, afterFlush: k.addChanges,
	}
	if o.Users { // a missing permission must fail before anything is written
		_, err = accounts(ctx, c)
	}
	return k, err
}

// run follows the cluster until stop ends. After a failure of the destination, it does not know which
// files arrived there. So it continues from the stored manifest, as it would after a crash.
func (k *keeper) run(stop context.Context, to Destination) error {
	ctx, cancel := context.WithCancel(context.WithoutCancel(stop))
	defer k.awaitCleanup()
	defer cancel()
	defer context.AfterFunc(stop, func() { time.AfterFunc(stopTimeout, cancel) })()

	err := k.follow(ctx, stop, to)
	for delay := reopenBackoff.Min; err != nil && !isFinal(err) && stop.Err() == nil; delay = reopenBackoff.Next(delay) {
		if k.failure == "" {
			delay = reopenBackoff.Min
		}
		k.warnOfFailure(err)
		_ = sleep.For(stop, delay) // the last cut deserves another attempt
		err = k.reopen(ctx)
		if err == nil {
			err = k.save(ctx) // a destination that rejects the manifest gets no other files
		}
		if err == nil {
			err = k.follow(ctx, stop, to)
		}
	}
	if err != nil && stop.Err() != nil {
		k.Warn(fmt.Sprintf("the backup has stopped without a last cut: %v", err))
		return nil
	}
	return err
}

// isFinal reports whether only the operator can resolve an error.
func isFinal(err error) bool {
	return errors.Is(err, errOtherWriter) || errors.Is(err, api.ErrConflict) || errors.Is(err, api.ErrForbidden) || connect.Unauthenticated(err)
}

// isClusterFault reports whether a request has failed because a node is down. The state
// of the keeper is still valid then.
func isClusterFault(err error) bool {
	return !isFinal(err) && errors.Is(err, api.ErrUnavailable)
}

// follow does the work of the keeper until stop ends, or the destination fails.
func (k *keeper) follow(ctx, stop context.Context, to Destination) error {
	background, cancel := context.WithCancel(ctx)
	defer k.awaitSnapshot()
	defer cancel()
	tick := time.NewTicker(followEvery)
	defer tick.Stop()
	k.startCleanup(ctx, to) // it outlasts a failure, because it may free a full destination
	// A snapshot would be useless if its log had moved on while the keeper was away.
	if err := k.readLogsTo(ctx, nil); err != nil && !isClusterFault(err) {
		return err
	}
	for stop.Err() == nil {
		k.startCleanup(ctx, to)
		err := k.startSnapshot(background)
		if err == nil || isClusterFault(err) {
			k.warnOfFailure(err)
			err = k.next(ctx, stop, tick.C)
		}
		if err != nil && !isClusterFault(err) {
			return err
		}
		k.warnOfFailure(err)
	}
	k.backup.Progress.Stopped = true
	k.unsaved = true
	if err := k.cut(ctx); err != nil {
		return err
	}
	if !k.backup.LastCut.IsZero() {
		k.Report("Stopped. The last cut is from " + FormatMoment(k.backup.LastCut) + ".")
	}
	return nil
}

// next waits for one event, and handles it.
func (k *keeper) next(ctx, stop context.Context, tick <-chan time.Time) error {
	select {
	case <-stop.Done():
		return nil
	case result := <-k.cleanup:
		return k.finishCleanup(ctx, result)
	case <-k.copying.finished():
		return k.finishSnapshot(ctx)
	case <-tick:
	}
	if time.Until(k.nextCut) <= followEvery/2 {
		began := time.Now()
		err := k.cut(ctx)
		if !isClusterFault(err) {
			k.nextCut = began.Add(k.Interval)
			return err
		}
		k.warnOfFailure(err) // the logs of the other partitions must not move on meanwhile
	}
	return k.readLogsTo(ctx, nil)
}

// warnOfFailure reports an error, which may be nil.
func (k *keeper) warnOfFailure(err error) {
	if err != nil {
		k.warnSometimes("the backup is delayed, and retries: " + err.Error())
	}
}

// warnSometimes reports a lasting failure, unless it has just done so.
func (k *keeper) warnSometimes(message string) {
	if message != k.failure || time.Since(k.failed) >= repeatWarning {
		k.failure = message
		k.failed = time.Now()
		k.Warn(message)
	}
}

func (k *keeper) warnOfDamage(r bulk.Record) {
	if note := r.Note(); note != "" {
		k.Warn(note)
	}
}
