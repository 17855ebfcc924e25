package archive

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file takes the snapshots of a continuous backup, one at a time, while the cuts go on.

// snapshotBackoff is the delay after a snapshot that has failed.
var snapshotBackoff = sleep.Backoff{Min: followEvery, Max: maxCutDelay}

// snapshotJob writes the snapshot of one partition. File and err are valid when done is closed.
type snapshotJob struct {
	snapshot
	err  error
	done chan struct{}
}

// finished never delivers for a nil job.
func (j *snapshotJob) finished() <-chan struct{} {
	if j == nil {
		return nil
	}
	return j.done
}

// startSnapshot starts the next snapshot that is needed or due, unless one is running.
func (k *keeper) startSnapshot(ctx context.Context) error {
	if k.copying != nil || time.Now().Before(k.nextSnapshot) {
		return nil
	}
	if err := k.startGenerationIfDue(ctx); err != nil {
		return err
	}
	p := k.nextPartition()
	if p < 0 {
		return nil
	}
	if k.reached[p] == (api.LogPosition{}) {
		if err := k.startLog(ctx, p); err != nil {
			return err
		}
	}
	job, source := &snapshotJob{snapshot: snapshot{Partition: p}, done: make(chan struct{})}, k.source
	go func() {
		defer close(job.done)
		job.File, job.err = k.writePartition(ctx, source, p)
	}()
	k.copying = job
	return nil
}

// awaitSnapshot waits for a snapshot that was canceled.
func (k *keeper) awaitSnapshot() {
	if k.copying != nil {
		<-k.copying.done
		k.copying = nil
	}
}

// nextPartition returns the partition to copy, or -1. Those that hold up the cuts come first. Among these, one
// that was just copied comes last, because the same fault may well lose its log again.
func (k *keeper) nextPartition() int {
	due := k.backup.Progress.Due
	if i := slices.IndexFunc(due, func(p int) bool { return k.needsSnapshot[p] }); i >= 0 {
		return due[i]
	}
	if p := slices.Index(k.needsSnapshot, true); p >= 0 || len(due) == 0 {
		return p
	}
	return due[0]
}

// finishSnapshot adds the snapshot that has ended to the index.
func (k *keeper) finishSnapshot(ctx context.Context) error {
	job, progress := k.copying, &k.backup.Progress
	k.copying = nil
	if job.err != nil {
		return k.retryLater(job)
	}
	k.snapshotDelay = 0
	p := job.Partition
	if k.reached[p] == (api.LogPosition{}) {
		k.Warn("a partition is copied again, because the WAL has moved on during its copy: raise LOG_RETAIN_BYTES, or give kvctl more CPU and bandwidth")
		_ = k.to.remove(ctx, job.Name) // otherwise the retention deletes it
		return nil
	}
	if replaced, ok := k.unused[p]; ok {
		k.obsolete = append(k.obsolete, replaced)
	}
	k.unused[p] = job.Name
	k.addFile(job.Name, entry{Snapshot: &job.snapshot})
	progress.Due = slices.DeleteFunc(progress.Due, func(due int) bool { return due == p })
	if k.needsSnapshot[p] {
		k.needsSnapshot[p] = false
		progress.Lost = true
	}
	if k.nextPartition() < 0 {
		k.nextCut = time.Time{}
	}
	return nil
}

// retryLater postpones a snapshot that has failed, unless its error is final. The index does not name its
// file, so the cuts can go on.
func (k *keeper) retryLater(job *snapshotJob) error {
	if isFinal(job.err) {
		return job.err
	}
	k.Warn(fmt.Sprintf("the copy of partition %d has failed, and is retried: %v", job.Partition, job.err))
	k.snapshotDelay = snapshotBackoff.Next(k.snapshotDelay)
	k.nextSnapshot = time.Now().Add(k.snapshotDelay)
	return nil
}

// startGenerationIfDue begins a full backup on schedule, or after an audit has failed.
func (k *keeper) startGenerationIfDue(ctx context.Context) error {
	b, now := k.backup, k.source.Now()
	if last := b.lastGeneration(); last.Complete.IsZero() || now.Sub(last.Began) < k.FullEvery && !k.needsFull {
		return nil
	}
	if err := b.closePage(ctx, k.to); err != nil {
		return err
	}
	b.addGeneration(now)
	clear(k.unused) // the closed index must stay valid by itself
	k.enterGeneration()
	// The manifest names a folder before it has files, so that the retention finds them all.
	err := k.save(ctx)
	k.needsFull = k.needsFull && err != nil
	return err
}

// addGeneration begins a generation, in which each partition needs a snapshot.
func (c *Continuous) addGeneration(now time.Time) {
	folder := now.UTC().Format("20060102T150405Z-") + rand.Text()[:8]
	c.Generations = append(c.Generations, generation{Folder: folder, Began: now})
	for p := range c.Progress.Logs {
		c.Progress.Due = append(c.Progress.Due, p)
	}
}

// enterGeneration makes the keeper write to the last generation.
func (k *keeper) enterGeneration() {
	k.folder = k.backup.lastGeneration().Folder + "/"
	k.refreshed = time.Time{} // each generation has its own file with users
	if due := len(k.backup.Progress.Due); due > 0 {
		k.Report(fmt.Sprintf("Taking a full backup: %d of %d partitions remain.", due, k.manifest.Partitions))
	}
}
