package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// This file finds the files of one moment in a continuous backup.

// cutFiles has the files that the entries of an index describe, up to some entry.
type cutFiles struct {
	// snapshots are by partition. One has no name until its entry is applied.
	snapshots []File
	// changes are in order, and first has the index of the first one that applies to each snapshot.
	changes []File
	first   []int
	users   *UsersFile
}

func newCutFiles(partitions int) *cutFiles {
	return &cutFiles{snapshots: make([]File, partitions), first: make([]int, partitions)}
}

func (c *cutFiles) apply(e entry) error {
	switch s := e.Snapshot; {
	case e.Changes != nil:
		c.changes = append(c.changes, *e.Changes)
	case e.Users != nil && e.Users.Name == "":
		c.users = nil
	case e.Users != nil:
		c.users = e.Users
	case s == nil:
	case s.Partition < 0 || s.Partition >= len(c.snapshots) || s.Overlap < 0 || s.Overlap > len(c.changes):
		return fmt.Errorf("the index is corrupted: the snapshot %s does not fit the other files", s.Name)
	default:
		c.snapshots[s.Partition] = s.File
		c.first[s.Partition] = len(c.changes) - s.Overlap
	}
	return nil
}

// dropUnneeded forgets the changes that precede all snapshots.
func (c *cutFiles) dropUnneeded() {
	unneeded := slices.Min(c.first)
	c.changes = c.changes[unneeded:]
	for p := range c.first {
		c.first[p] -= unneeded
	}
}

// errNoMoment is returned for a continuous backup without a cut.
var errNoMoment = errors.New("no moment can be restored yet, because the first full backup is not complete: let kvctl backup --follow finish it")

// endsBefore reports whether a working writer would have stored another cut by some time.
func (c *Continuous) endsBefore(t time.Time) bool {
	if c.Progress.Changed || c.Progress.Stopped {
		return t.Sub(c.LastCut) > maxCutDelay
	}
	return t.Sub(c.LastCut) > idleSaveEvery+MaxInterval
}

// filesAt returns the files of the last cut that is not after until, and its moment. It rejects a time that
// is long after this cut, because the user would get an older store than expected.
func (h History) filesAt(ctx context.Context, until time.Time) (*cutFiles, time.Time, error) {
	b := h.backup
	base := b.generationFor(until)
	switch {
	case b.LastCut.IsZero():
		return nil, until, errNoMoment
	case base < 0:
		return nil, until, fmt.Errorf("%s is before the first moment of the backup, and nothing was restored: use --until %s or later",
			FormatMoment(until), FormatMoment(b.Generations[0].Complete))
	case b.endsBefore(until):
		return nil, until, fmt.Errorf("the backup ends at %s, well before %s, and nothing was restored: omit --until to restore its last moment",
			FormatMoment(b.LastCut), FormatMoment(until))
	}
	entries, next, err := h.entriesThrough(ctx, base, until)
	if err != nil {
		return nil, until, err
	}
	files := newCutFiles(h.partitions)
	var moment time.Time
	for _, e := range entries {
		if err := files.apply(e); err != nil {
			return nil, until, err
		}
		moment = e.Cut
	}
	files.dropUnneeded()

	switch {
	case slices.ContainsFunc(files.snapshots, func(f File) bool { return f.Name == "" }):
		return nil, until, fmt.Errorf("the index in %s is corrupted: a partition has no snapshot", h.from)
	case next.Gap && until.Sub(moment) > maxCutDelay:
		return nil, until, fmt.Errorf("%s is in a gap of the backup, and nothing was restored: use --until %s for the moment before the gap, or --until %s for the one after it",
			FormatMoment(until), FormatMoment(moment), FormatMoment(next.Cut))
	case next.Idle:
		return files, until, nil
	default:
		return files, moment, nil
	}
}

// entriesThrough returns the entries from the start of a generation through the last cut that is not after
// until. next has the following cut, if there is one.
func (h History) entriesThrough(ctx context.Context, generation int, until time.Time) (entries []entry, next entry, err error) {
	end := 0
	for ; generation < len(h.backup.Generations); generation++ {
		more, err := h.backup.entries(ctx, h.from, generation)
		if err != nil {
			return nil, entry{}, err
		}
		for _, e := range more {
			if e.Cut.After(until) {
				return entries[:end], e, nil
			}
			entries = append(entries, e)
			if !e.Cut.IsZero() {
				end = len(entries)
			}
		}
	}
	return entries[:end], entry{}, nil
}
