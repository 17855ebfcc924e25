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

// cleanupResult is the outcome of the first or the last step, or of an audit.
type cleanupResult struct {
	isAudit bool
	// replaced is the number of generations that a verified one makes unnecessary.
	replaced int
	err      error
}

// startCleanup starts an audit or the next step of the retention, if any is due. They never overlap, because
// the one would miss the files that the other deletes.
func (k *keeper) startCleanup(ctx context.Context, to Destination) {
	if k.cleanup != nil {
		return
	}
	var work func() cleanupResult
	switch oldest := k.oldestNeeded(); {
	case k.isAuditDue():
		history := k.history()
		k.audited = true
		work = func() cleanupResult { return cleanupResult{isAudit: true, err: history.audit(ctx, to)} }
	case time.Now().Before(k.nextCleanup):
		return
	case len(k.backup.Progress.Expired) > 0:
		expired := k.backup.Progress.Expired
		work = func() cleanupResult { return cleanupResult{err: removeFolders(ctx, to, expired)} }
	case oldest > 0:
		history := k.history()
		work = func() cleanupResult {
			return cleanupResult{replaced: oldest, err: history.verifyFullBackup(ctx, oldest)}
		}
	default:
		return
	}
	done := make(chan cleanupResult, 1)
	k.cleanup = done
	go func() { done <- work() }()
}

// history returns a copy of the index that another goroutine may read.
func (k *keeper) history() History {
	b := k.backup
	backup := Continuous{Generations: slices.Clone(b.Generations), Recent: slices.Clone(b.Recent), LastCut: b.LastCut}
	return History{from: k.to, partitions: k.manifest.Partitions, backup: &backup}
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
	case result.isAudit:
		k.finishAudit(result.err)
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
