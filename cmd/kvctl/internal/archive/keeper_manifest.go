package archive

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file reads and writes the manifest of a continuous backup. A cut counts once the manifest names it.

// errOtherWriter is returned if a destination belongs to another process.
var errOtherWriter = errors.New("another kvctl is writing this backup")

// findBackup returns the manifest in the destination, if the keeper may continue that backup.
func (k *keeper) findBackup(ctx context.Context) (Manifest, error) {
	m, err := readManifest(ctx, k.to)
	switch {
	case err != nil:
		return m, err
	case m.Cluster != k.source.UUID || m.Partitions != k.source.Partitions:
		return m, fmt.Errorf("%s has a backup of another cluster, %s: choose another location", k.to, m.Cluster)
	case m.Continuous == nil:
		return m, fmt.Errorf("%s has a backup that was taken without --follow: choose another location", k.to)
	default:
		return m, nil
	}
}

// beginBackup stores the manifest of a backup without files.
func (k *keeper) beginBackup(ctx context.Context) (Manifest, error) {
	c := &Continuous{ID: rand.Text(), Writer: k.writer, RetainSeconds: int64(cmp.Or(k.Retention, defaultRetention) / time.Second)}
	c.Progress.Logs = make([]api.LogPosition, k.source.Partitions)
	c.addGeneration(k.source.Now())
	m := Manifest{Format: formatContinuous, Cluster: k.source.UUID, Partitions: k.source.Partitions, Continuous: c}
	err := m.store(ctx, k.to)
	return m, err
}

// claim makes the keeper the writer of the backup for which it holds the lease.
func (k *keeper) claim(ctx context.Context, leased string) error {
	m, err := k.findBackup(ctx) // the previous writer may have gone on until its lease ended
	if err != nil {
		return err
	}
	c := m.Continuous
	if c.ID != leased {
		return k.errTakenOver()
	}
	c.Writer = k.writer
	c.Progress.Stopped = false
	if before := time.Duration(c.RetainSeconds) * time.Second; k.Retention > 0 && k.Retention.Truncate(time.Second) < before {
		k.Warn(fmt.Sprintf("--retain shortens the retention from %v to %v. To keep the older moments, restart with --retain %[1]v within a minute", before, k.Retention))
		k.nextCleanup = time.Now().Add(time.Minute)
	}
	c.RetainSeconds = cmp.Or(int64(k.Retention/time.Second), c.RetainSeconds)
	if err := m.store(ctx, k.to); err != nil {
		return err
	}
	if !c.LastCut.IsZero() {
		k.Report("Continuing the backup after its last cut, from " + FormatMoment(c.LastCut) + ".")
	}
	return nil
}

// reopen replaces the state of the keeper with what the destination has.
func (k *keeper) reopen(ctx context.Context) error {
	m, err := k.readOwnManifest(ctx)
	if err != nil {
		return err
	}
	k.obsolete = nil
	if m.sum == k.manifest.sum { // no later save has arrived
		k.orphans = append(k.orphans, k.unlisted...)
	}
	k.unlisted = nil
	k.manifest = m
	k.backup = m.Continuous
	k.unsaved = false
	k.unused = map[int]string{}
	k.nextCut = time.Time{}
	k.audited = false
	k.saved = time.Time{} // even an idle cut shows that the backup is current again
	logs := make([]Log, m.Partitions)
	k.needsSnapshot = make([]bool, m.Partitions)
	for p, at := range k.backup.Progress.Logs {
		logs[p].Stored = at
		k.needsSnapshot[p] = at == api.LogPosition{}
	}
	k.follower = newFollower(logs)
	k.enterGeneration()
	return nil
}

// readOwnManifest returns [errOtherWriter] if another keeper has claimed the backup. That happens only
// if this one has lost its lease, for example while its process was paused.
func (k *keeper) readOwnManifest(ctx context.Context) (Manifest, error) {
	m, err := readManifest(ctx, k.to)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return m, fmt.Errorf("%w: bring the destination back, or restart the command to begin a new backup", err)
	case err == nil && (m.Continuous == nil || m.Continuous.Writer != k.writer):
		return m, k.errTakenOver()
	default:
		return m, err
	}
}

func (k *keeper) errTakenOver() error {
	return fmt.Errorf("%w, and has claimed %s: stop it, or choose another location", errOtherWriter, k.to)
}

// saveIfDue saves the manifest if it has new files. Idle cuts alone rarely cause a request to the destination.
func (k *keeper) saveIfDue(ctx context.Context) error {
	if !k.unsaved && time.Since(k.saved) < idleSaveEvery {
		return nil
	}
	return k.save(ctx)
}

// save writes the manifest, and then deletes the files that it no longer needs.
func (k *keeper) save(ctx context.Context) error {
	if len(k.backup.Recent) >= pageEntries {
		if err := k.backup.closePage(ctx, k.to); err != nil {
			return err
		}
	}
	if err := sleep.For(ctx, k.cooldown()); err != nil { // a wait after the check would outdate it
		return err
	}
	stored, err := k.readOwnManifest(ctx)
	if err != nil {
		return err
	}
	if stored.sum != k.manifest.sum {
		return fmt.Errorf("%s in %s was replaced, for example by an older copy", manifestName, k.to)
	}
	if err := k.manifest.store(ctx, k.to); err != nil {
		return err
	}
	k.unsaved = false
	k.unlisted = nil
	k.saved = time.Now()
	for _, name := range slices.Concat(k.obsolete, k.orphans) {
		_ = k.to.remove(ctx, name) // otherwise the retention deletes it
	}
	k.obsolete = nil
	k.orphans = nil
	return nil
}

// ageOf returns the age of the last cut of a backup. Before the first cut, it is that of the backup.
func (k *keeper) ageOf(c *Continuous) time.Duration {
	last := c.LastCut
	if last.IsZero() {
		last = c.Generations[0].Began
	}
	return max(k.source.Now().Sub(last), 0)
}
