package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Options are the options of [Create].
type Options struct {
	// BytesPerSecond is MinRate or more, or 0 for no limit. It does not limit the changes.
	BytesPerSecond int64
	// Continue keeps the files of an interrupted backup, and rolls them forward.
	Continue bool
	// Users adds the users, with the hashes of their tokens.
	Users bool
	// SplitTransactions takes no cut, so the backup may have half a transaction.
	SplitTransactions bool
	// Progress is called after each partition.
	Progress func(Manifest)
	// Warn receives the reason why a partition is copied again, and what is left to the operator.
	Warn func(message string)
}

// run is one call of [Create] or [TakeCopy].
type run struct {
	Options
	copier

	// The manifest has all files here, and no Unfinished. [run.save] puts both together.
	manifest   Manifest
	unfinished Unfinished
	// saved is the checksum of the manifest in the place. unsaved is set if a write of it was put off.
	saved   string
	unsaved bool
	// obsolete are the files to delete after the next write of the manifest.
	obsolete []string
	// removal is the result of the last deletion.
	removal error
	// copying is the partition that is being copied, or -1.
	copying int
	// copies counts how often this run has copied each partition.
	copies []int
}

// Create writes a backup of the cluster at one moment during the call. It replaces an interrupted
// backup in the place, unless [Options.Continue] is set.
//
// It copies one partition after the other, and follows the logs of those that it has copied. It ends at
// an [api.Cut], and merges the changes into the files. If a log does not reach back far enough, it copies
// that partition again.
//
// Damaged keys do not stop it. It warns of each, completes the backup with all that it can read, and
// then returns [bulk.ErrDamagedKeys].
func Create(ctx context.Context, c Cluster, to Place, o Options) error {
	source, err := bulk.Connect(ctx, c.Client)
	if err != nil {
		return err
	}
	source.DB = c.DB
	o.SplitTransactions = o.SplitTransactions || c.DB != nil // a DB has no log to take a cut of
	r := newRun(c, source, to, o)
	if err := r.begin(ctx); err != nil {
		return err
	}
	if o.Users {
		if r.manifest.Users, err = writeUsers(ctx, c, to); err != nil {
			return err
		}
	}
	if err := r.complete(ctx); err != nil {
		return err
	}
	o.Progress(r.manifest)
	if r.manifest.DB {
		o.Warn(dbWarning)
	}
	return r.manifest.Damage().Err()
}

// newRun returns a run that has no files yet.
func newRun(c Cluster, source *bulk.Cluster, to Place, o Options) *run {
	r := &run{Options: o, copying: -1, copies: make([]int, source.Partitions)}
	r.copier = copier{
		cluster: c, source: source, to: to, throttle: bulk.NewThrottle(o.BytesPerSecond),
		observe: func(bulk.Record) {}, afterFlush: r.addChanges,
	}
	r.reset()
	return r
}

// reset forgets all files.
func (r *run) reset() {
	r.manifest = Manifest{Format: format, Cluster: r.source.UUID, Partitions: r.source.Partitions, DB: r.source.DB != nil}
	r.unfinished = Unfinished{Logs: make([]Log, r.source.Partitions)}
	r.follower = newFollower(r.unfinished.Logs)
}

// complete does all that the backup still needs.
func (r *run) complete(ctx context.Context) error {
	defer r.saveAfterFailure(ctx)
	if !r.unfinished.AtCut && !r.SplitTransactions {
		if err := r.checkCut(ctx); err != nil {
			return err
		}
	}
	// The interrupted backup stays if the cluster refuses the cut.
	if err := r.removeObsolete(ctx); err != nil {
		return err
	}
	if err := r.copyAll(ctx); err != nil {
		return err
	}
	if err := r.mergeAll(ctx); err != nil {
		return err
	}
	if err := r.write(ctx, r.manifest); err != nil {
		return err
	}
	for _, f := range r.unfinished.Changes {
		r.remove(ctx, f.Name)
	}
	r.unfinished.Changes = nil
	// Another backup may have begun in the place, at the very moment of a write to the manifest.
	if err := r.checkFiles(ctx); err != nil {
		return fmt.Errorf("the backup was written, but %w: check it with kvctl backup verify", err)
	}
	return nil
}

// copyAll ends when all files, together with their changes, have the keys of one cut.
func (r *run) copyAll(ctx context.Context) error {
	tick := time.NewTicker(followEvery)
	defer tick.Stop()
	for !r.unfinished.AtCut {
		for p := r.missing(); p >= 0; p = r.missing() {
			if err := r.copyPartition(ctx, p, tick.C); err != nil {
				return err
			}
		}
		if err := r.reachCut(ctx); err != nil {
			return err
		}
	}
	return nil
}

// missing returns the next partition to copy, or -1. Those without a file come first, because
// a fault that outdates a file may well outdate it again.
func (r *run) missing() int {
	switch {
	case len(r.manifest.Files) < r.manifest.Partitions:
		return len(r.manifest.Files)
	case r.SplitTransactions:
		return -1
	default:
		return slices.Index(r.reached, api.LogPosition{})
	}
}

// copyPartition writes the file of a partition. Meanwhile, it keeps up with the cluster at each tick.
func (r *run) copyPartition(ctx context.Context, p int, tick <-chan time.Time) error {
	again := p < len(r.manifest.Files)
	if r.copies[p]++; r.copies[p] > bulk.SnapshotAttempts {
		return fmt.Errorf("partition %d was copied %d times, and each time its later changes were no longer in the WAL: rerun the command when the cluster has fewer writes or moves, or raise LOG_RETAIN_BYTES", p, bulk.SnapshotAttempts)
	}
	if again {
		r.Warn(fmt.Sprintf("partition %d is copied again: its changes since it was saved are no longer in the WAL", p))
	}
	if !r.SplitTransactions {
		if err := r.startLog(ctx, p); err != nil {
			return err
		}
	}
	r.unfinished.Logs[p] = Log{First: len(r.unfinished.Changes), Stored: r.reached[p]}
	r.copying = p
	f, err := r.writeAndKeepUp(ctx, p, tick)
	if err != nil {
		return err
	}
	if r.copying = -1; again {
		return r.replace(ctx, p, f)
	}
	r.manifest.Files = append(r.manifest.Files, f)
	if err := r.save(ctx); err != nil {
		return err
	}
	if len(r.manifest.Files) < r.manifest.Partitions {
		r.Progress(r.manifest)
	}
	return nil
}

// writeAndKeepUp writes a partition on a goroutine of its own. Only the caller's goroutine changes the run.
func (r *run) writeAndKeepUp(ctx context.Context, p int, tick <-chan time.Time) (f File, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	source, written := r.source, make(chan struct{})
	go func() {
		defer close(written)
		f, err = r.writePartition(ctx, source, p)
	}()
	for {
		select {
		case <-written:
			return f, err
		case <-tick:
			if failure := r.keepUp(ctx); failure != nil {
				cancel()
				<-written
				return File{}, failure
			}
		}
	}
}

// keepUp reads the logs before the nodes drop them. It outlasts a cluster that is unavailable,
// because the copy of a partition may not need the missing part.
func (r *run) keepUp(ctx context.Context) error {
	if r.SplitTransactions {
		return nil
	}
	if err := r.readLogs(ctx, nil); err != nil && !errors.Is(err, api.ErrUnavailable) {
		return err
	}
	if time.Since(r.flushed) >= flushEvery {
		return r.flush(ctx)
	}
	return nil
}

// addChanges saves new files with changes, and how far the logs were read.
func (r *run) addChanges(ctx context.Context, files []File) error {
	r.unfinished.Changes = append(r.unfinished.Changes, files...)
	for p, at := range r.reached {
		r.unfinished.Logs[p].Stored = at
	}
	return r.save(ctx)
}
