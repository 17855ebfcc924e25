package archive

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// This file deletes the generations that no moment within the retention needs. It takes three steps: it
// verifies the oldest generation that stays, drops the older ones from the manifest, and deletes their folders.

// retryCleanup is the delay after a cleanup that has failed. Each attempt may read a full backup.
const retryCleanup = 6 * time.Hour

// cleanupResult is the outcome of the first or the last step.
type cleanupResult struct {
	// replaced is the number of generations that a verified one makes unnecessary.
	replaced int
	err      error
}

// startCleanup starts the next step of the retention, if any is due.
func (k *keeper) startCleanup(ctx context.Context, to Destination) {
	if k.cleanup != nil || time.Now().Before(k.nextCleanup) {
		return
	}
	done := make(chan cleanupResult, 1)
	if expired := slices.Clone(k.backup.Progress.Expired); len(expired) > 0 {
		k.cleanup = done
		go func() { done <- cleanupResult{err: removeFolders(ctx, to, expired)} }()
		return
	}
	if oldest := k.oldestNeeded(); oldest > 0 {
		// The keeper changes these lists while the copy is read.
		backup := Continuous{Generations: slices.Clone(k.backup.Generations), Recent: slices.Clone(k.backup.Recent)}
		history := History{from: to, partitions: k.manifest.Partitions, backup: &backup}
		k.cleanup = done
		go func() { done <- cleanupResult{replaced: oldest, err: history.verifyFullBackup(ctx, oldest)} }()
	}
}

// oldestNeeded returns the generation that restores the oldest moment within the retention, or -1. The earlier
// of two clocks counts, so that one wrong clock deletes nothing.
func (k *keeper) oldestNeeded() int {
	now := slices.MinFunc([]time.Time{time.Now(), k.source.Now()}, time.Time.Compare)
	return k.backup.generationFor(now.Add(-time.Duration(k.backup.RetainSeconds) * time.Second))
}

func (k *keeper) finishCleanup(ctx context.Context, result cleanupResult) error {
	k.cleanup = nil
	b := k.backup
	switch {
	case result.err != nil:
		k.Warn(fmt.Sprintf("the backups that exceed the retention stay for now: %v", result.err))
		k.nextCleanup = time.Now().Add(min(retryCleanup, k.FullEvery))
	case result.replaced > 0:
		b.Progress.Expired = foldersOf(b.Generations[:result.replaced])
		b.Generations = b.Generations[result.replaced:]
		return k.save(ctx)
	default:
		b.Progress.Expired = nil
		k.Report("Deleted the moments before " + FormatMoment(b.Generations[0].Complete) + ", which exceed the retention.")
	}
	return nil
}

// awaitCleanup waits for a cleanup that was canceled.
func (k *keeper) awaitCleanup() {
	if k.cleanup != nil {
		<-k.cleanup
	}
}

func removeFolders(ctx context.Context, in Destination, folders []string) error {
	for _, folder := range folders {
		if err := in.removeFolder(ctx, folder); err != nil {
			return fmt.Errorf("delete %s in %s: %w", folder, in, err)
		}
	}
	return nil
}
