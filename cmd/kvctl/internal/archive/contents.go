package archive

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// contents reads the keys of a full backup, or those of one moment of a continuous backup.
type contents struct {
	// Manifest has the snapshots of that moment as its files.
	Manifest
	from Place
	// changes is nil for a full backup.
	changes *changeSet
}

// openContents selects the last moment that is not after until, or the last of all if that is zero. It may leave
// out the keys without the prefix. The caller closes the result.
func openContents(ctx context.Context, from Place, until time.Time, prefix string) (*contents, error) {
	m, err := requireManifest(ctx, from)
	if err != nil {
		return nil, err
	}
	if m.Continuous == nil {
		return fullContents(m, from, until)
	}
	if until.IsZero() {
		until = m.Continuous.LastCut
	}
	files, moment, err := History{from: from, partitions: m.Partitions, backup: m.Continuous}.filesAt(ctx, until)
	if err != nil {
		return nil, err
	}
	m.Moment = moment
	m.Files = files.snapshots
	m.Users = files.users
	c := &contents{Manifest: m, from: from}
	c.changes, err = readChanges(ctx, from, files.changes, files.first, prefix)
	return c, c.withAdvice(ctx, err)
}

// withAdvice adds the next step to the error of a file, which may be nil.
func (c *contents) withAdvice(ctx context.Context, err error) error {
	if err == nil || c.Continuous == nil || ctx.Err() != nil {
		return err
	}
	return fmt.Errorf("%w. Nothing was restored: kvctl backup verify lists the moments that can be", err)
}

func fullContents(m Manifest, from Place, until time.Time) (*contents, error) {
	if len(m.Files) != m.Partitions {
		return nil, fmt.Errorf("%s has only %d of %d partitions: the backup was interrupted; rerun the command that made it, with --continue to keep these partitions", from, len(m.Files), m.Partitions)
	}
	for _, f := range m.Files {
		if f.Pieces {
			return nil, fmt.Errorf("%s in %s is corrupted: it names %s, which belongs to an unfinished backup", manifestName, from, f.Name)
		}
	}
	if !until.IsZero() {
		return nil, fmt.Errorf("%s was taken without --follow, so it has only the store of %s: omit --until to restore that", from, LocalTime(m.Taken()))
	}
	return &contents{Manifest: m, from: from}, nil
}

func (c *contents) close() {
	if c.changes != nil {
		c.changes.close()
	}
}

// partition returns the records of a partition, with the notes about corrupted keys.
func (c *contents) partition(ctx context.Context, p int) bulk.Records {
	if c.changes == nil {
		return readRecords(ctx, c.from, c.Files[p])
	}
	return c.changes.applyTo(ctx, c.from, c.Files[p], p)
}

// records returns the records of all partitions that have data.
func (c *contents) records(ctx context.Context) bulk.Records {
	return func(yield func(bulk.Record, error) bool) {
		for p := range c.Files {
			for r, err := range c.partition(ctx, p) {
				if r.Note() == "" && !yield(r, err) || err != nil {
					return
				}
			}
		}
	}
}

// maxParallelFiles limits the files that are verified at a time.
const maxParallelFiles = 4

// verify reads all keys, and on request the users. It calls visit concurrently for the keys, and adds the notes
// to the [File.Damage] of their partitions.
func (c *contents) verify(ctx context.Context, withUsers bool, visit func(bulk.Record)) error {
	group, reading := errgroup.WithContext(ctx)
	group.SetLimit(min(runtime.GOMAXPROCS(0), maxParallelFiles))
	if slices.ContainsFunc(c.Files, func(f File) bool { return f.LargeValues }) {
		group.SetLimit(1) // a reader needs several times the memory of its longest line
	}
	for p := range c.Files {
		group.Go(func() error { return c.verifyPartition(reading, p, visit) })
	}
	if err := group.Wait(); err != nil {
		return c.withAdvice(ctx, err)
	}
	if withUsers && c.Users != nil {
		if _, err := readUsers(ctx, c.from, *c.Users); err != nil {
			return fmt.Errorf("the keys of the backup are complete, but its users cannot be read: %w: restore without --users, and create them with kvctl user create", err)
		}
	}
	return nil
}

func (c *contents) verifyPartition(ctx context.Context, p int, visit func(bulk.Record)) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	for r, err := range c.partition(ctx, p) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if note := r.Note(); note != "" {
			c.Files[p].Damage.add(note, maxNotes)
		} else {
			visit(r)
		}
	}
	return nil
}
