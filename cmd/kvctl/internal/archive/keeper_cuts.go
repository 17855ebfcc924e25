package archive

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file adds changes and cuts to the index of a continuous backup.

const (
	// maxCutDelay is how late a cut may be without a gap. It is longer than a failover.
	maxCutDelay = 30 * time.Second
	// cutTimeout limits one attempt, during which no log is read. It is longer than the limit of the nodes.
	cutTimeout = 6 * time.Second
	// idleSaveEvery is how often a cut is stored while nothing changes.
	idleSaveEvery = 5 * time.Minute
)

// cut takes a cut, and stores it with the changes up to it. While a partition needs a snapshot, it stores
// only the changes.
func (k *keeper) cut(ctx context.Context) error {
	if err := k.refresh(ctx); err != nil {
		return err
	}
	var cut api.Cut
	if !slices.Contains(k.needsSnapshot, true) {
		attempt, cancel := context.WithTimeout(ctx, cutTimeout)
		defer cancel()
		var err error
		if cut, err = k.askCut(attempt); err != nil {
			return err
		}
	}
	if err := k.readLogsTo(ctx, cut.Positions); err != nil {
		return err
	}
	if err := k.flush(ctx); err != nil {
		return err
	}
	if slices.Contains(k.needsSnapshot, true) {
		return k.saveIfDue(ctx)
	}

	previous := k.backup.LastCut
	added := k.addCut(cut)
	if err := k.saveIfDue(ctx); err != nil {
		return err
	}
	k.lease.setLastCut(k.ageOf(k.backup))
	k.announce(added, previous)
	return nil
}

// refresh reads the clock of the cluster, from which this machine's drifts, and the users.
func (k *keeper) refresh(ctx context.Context) error {
	if time.Since(k.refreshed) < refreshEvery {
		return nil
	}
	source, err := bulk.Connect(ctx, k.cluster.Client)
	if err != nil {
		return err
	}
	// The nodes log each read of the users, so the keeper skips it if they cannot have changed.
	if k.refreshed.IsZero() || source.MapVersion != k.source.MapVersion {
		if err := k.addUsers(ctx); err != nil {
			return err
		}
	}
	k.source = source
	k.refreshed = time.Now()
	return nil
}

// addUsers stores the users if they have changed, or if the generation has none yet.
func (k *keeper) addUsers(ctx context.Context) (err error) {
	file := &UsersFile{}
	var content []byte
	if k.Users {
		if file, content, err = encodeUsers(ctx, k.cluster); err != nil {
			return err
		}
		file.Name = k.folder + file.Name
	}
	if file.Name == k.backup.Progress.Users {
		return nil
	}
	if k.Users {
		if err := k.to.create(ctx, file.Name, writing(content)); err != nil {
			return err
		}
	}
	k.backup.Progress.Users = file.Name
	k.addFile("", entry{Users: file}) // an earlier entry may name the same file
	return nil
}

// readLogsTo is [copier.readLogs], and notes the partitions whose logs have moved on.
func (k *keeper) readLogsTo(ctx context.Context, cut []api.LogPosition) error {
	err := k.readLogs(ctx, cut)
	var lost []int
	for p, at := range k.reached {
		if at == (api.LogPosition{}) && !k.needsSnapshot[p] {
			k.needsSnapshot[p] = true
			lost = append(lost, p)
		}
	}
	if len(lost) > 0 {
		k.Warn(fmt.Sprintf("the WAL no longer has the next changes of the partitions %v, so the backup has a gap until they are copied again. "+
			"If this repeats, raise LOG_RETAIN_BYTES", lost))
	}
	return err
}

// addChanges is [copier.afterFlush].
func (k *keeper) addChanges(_ context.Context, files []File) error {
	for _, f := range files {
		k.addFile(f.Name, entry{Changes: &f})
		k.backup.Progress.Changed = true
		if k.copying != nil {
			k.copying.Overlap++
		}
	}
	for p, at := range k.reached {
		if k.needsSnapshot[p] {
			at = api.LogPosition{}
		}
		k.backup.Progress.Logs[p] = at
	}
	return nil
}

// addFile adds an entry to the index. The file with the name, if any, is deleted if the entry is never saved.
func (k *keeper) addFile(name string, e entry) {
	if name != "" {
		k.unlisted = append(k.unlisted, name)
	}
	k.backup.Recent = append(k.backup.Recent, e)
	k.unsaved = true
	k.audited = false
}

// addCut adds a cut whose changes are all in the index.
func (k *keeper) addCut(cut api.Cut) entry {
	b, previous := k.backup, k.backup.LastCut
	moment := cut.Time.Truncate(time.Millisecond)
	if !moment.After(previous) { // a label that is too late never gives a restore a later write
		moment = previous.Add(time.Millisecond)
	}
	isLate := moment.Sub(previous) > k.Interval+maxCutDelay
	isFirst := previous.IsZero()
	e := entry{
		Cut:  moment,
		Idle: !isFirst && !b.Progress.Changed && !b.Progress.Lost,
		Gap:  !isFirst && (b.Progress.Lost || b.Progress.Changed && isLate),
	}
	b.appendCut(e)
	for _, at := range cut.Positions {
		k.manifest.Epoch = max(k.manifest.Epoch, at.Epoch)
	}
	clear(k.unused)
	completes := b.lastGeneration().Complete.IsZero() && len(b.Progress.Due) == 0
	if completes {
		b.lastGeneration().Complete = moment
	}
	k.unsaved = k.unsaved || completes || !e.Idle
	return e
}

// announce reports what a cut that was stored means to the operator.
func (k *keeper) announce(e entry, previous time.Time) {
	if e.Gap {
		k.Warn(fmt.Sprintf("the backup has a gap: no moment between %s and %s can be restored", FormatMoment(previous), FormatMoment(e.Cut)))
	}
	if e.Cut.Equal(k.backup.lastGeneration().Complete) {
		k.Report("The full backup is complete. The moments from " + FormatMoment(e.Cut) + " on can be restored.")
	}
	if e.Cut.Sub(k.source.Now()) > maxCutDelay {
		k.warnSometimes("the clocks of the nodes have gone back, so new cuts get too late a time: correct the clocks, or begin a new backup")
	} else if k.failure != "" {
		k.failure = ""
		k.Report("The backup is current again, as of " + FormatMoment(e.Cut) + ".")
	}
}

// appendCut adds a cut to the index. It joins the last entry if that has no cut, and replaces an idle cut, so
// that an idle cluster does not grow the index.
func (c *Continuous) appendCut(e entry) {
	c.LastCut = e.Cut
	c.Progress.Changed = false
	c.Progress.Lost = false
	if len(c.Recent) > 0 {
		last := &c.Recent[len(c.Recent)-1]
		extendsIdle := e.Idle && last.Idle && !last.Cut.Equal(c.lastGeneration().Complete)
		if last.Cut.IsZero() || extendsIdle {
			last.Cut = e.Cut
			last.Idle = e.Idle
			last.Gap = e.Gap
			return
		}
	}
	c.Recent = append(c.Recent, e)
}
