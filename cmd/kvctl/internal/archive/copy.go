package archive

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// copyMemory is how much of the compressed keys a [Copy] holds without a temporary file.
const copyMemory = 8 << 20

// Copy is a temporary backup of some keys, for an export. It has the keys of one moment.
type Copy struct {
	run     *run
	files   *buffers[string]
	changes *changeSet
	// ended is when the last changes were read. These lack the values that had expired by then, so the
	// copy leaves out the other such values too.
	ended time.Time
}

// CopyOptions are the options of [TakeCopy].
type CopyOptions struct {
	// Keys selects the keys. Of all databases, the copy leaves out those that the user may not read.
	Keys bulk.Selection
	// Advance is called for each key that is copied, on another goroutine.
	Advance func()
	// Warn receives the reason why a partition is copied again.
	Warn func(message string)
}

// TakeCopy copies keys as [Create] does. It fails if the cluster gives no cut. The caller must close
// the copy.
func TakeCopy(ctx context.Context, c Cluster, source *bulk.Cluster, o CopyOptions) (*Copy, error) {
	files := newBuffers[string](copyMemory)
	r := newRun(c, source, temporaryPlace{files}, Options{Warn: o.Warn, Progress: func(Manifest) {}})
	r.prefix = o.Keys.Prefix
	if o.Keys.Database != kvwire.AllDatabases {
		r.databases = []int{o.Keys.Database}
	}
	r.observe = func(bulk.Record) { o.Advance() }
	taken := &Copy{run: r, files: files}
	if err := taken.fill(ctx); err != nil {
		files.close()
		return nil, err
	}
	return taken, nil
}

func (c *Copy) fill(ctx context.Context) error {
	err := c.run.checkCut(ctx)
	if err == nil {
		err = c.run.selectReadable(ctx)
	}
	if errors.Is(err, api.ErrForbidden) && !c.run.source.HasOrderedCuts {
		return errBeforeOrderedCuts("export as a user who can read all keys in all databases, upgrade all nodes")
	}
	if err != nil {
		return err
	}
	if err := c.run.copyAll(ctx); err != nil {
		return err
	}
	c.ended = c.run.source.Now()
	c.changes, err = c.run.sortChanges(ctx)
	return err
}

// selectReadable limits a run for all databases to those that the user may read.
func (r *run) selectReadable(ctx context.Context) error {
	probe := []api.LogRange{{Partition: 0}}
	_, refusal := r.askChanges(ctx, probe)
	if len(r.databases) > 0 || !errors.Is(refusal, api.ErrForbidden) {
		return refusal
	}
	var readable []int
	for database := range api.Databases {
		r.databases = []int{database}
		switch _, err := r.askChanges(ctx, probe); {
		case err == nil:
			readable = append(readable, database)
		case !errors.Is(err, api.ErrForbidden):
			return err
		}
	}
	if len(readable) == 0 {
		return refusal
	}
	r.databases = readable
	return nil
}

// HasDatabases reports whether the copy has seen a key outside database 0.
func (c *Copy) HasDatabases() bool {
	files := slices.Concat(c.run.manifest.Files, c.run.unfinished.Changes)
	return slices.ContainsFunc(files, func(f File) bool { return f.Databases })
}

// HasCollections reports whether the copy has seen a collection.
func (c *Copy) HasCollections(context.Context) (bool, error) {
	files := slices.Concat(c.run.manifest.Files, c.run.unfinished.Changes)
	return slices.ContainsFunc(files, hasCollections), nil
}

// Scan calls use once for each string, for each part of a collection, and for each note. It needs no cluster.
func (c *Copy) Scan(ctx context.Context, use func(bulk.Record) error) error {
	expired := false // applies to all parts of a collection
	for p, snapshot := range c.run.manifest.Files {
		for record, err := range c.changes.applyTo(ctx, c.run.to, snapshot, p) {
			if err != nil {
				return err
			}
			if err := ctx.Err(); err != nil {
				return err
			}
			isNote := record.Note() != ""
			if record.BeginsKey() && !isNote {
				expired = !record.Expires.IsZero() && !record.Expires.After(c.ended)
			}
			if expired && !isNote {
				continue
			}
			if err := use(record); err != nil {
				return err
			}
		}
	}
	return nil
}

// Close frees the room of the copy.
func (c *Copy) Close() {
	c.files.close()
	c.changes.close()
}
