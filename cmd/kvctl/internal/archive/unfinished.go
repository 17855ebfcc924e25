package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Unfinished is what [Options.Continue] needs to continue a backup.
type Unfinished struct {
	// Last is the file of the last partition. It joins [Manifest.Files] only at the end, because
	// all releases take a manifest with all files for complete.
	Last *File `json:"last,omitempty"`
	// Logs has an element for each partition, as far as they are known.
	Logs []Log `json:"logs"`
	// Changes are the files with changes, oldest first.
	Changes []File `json:"changes,omitempty"`
	// AtCut is set when the changes end at a cut. All that remains is to merge them.
	AtCut bool `json:"at_cut,omitempty"`
}

// Log says which changes belong to the file of a partition.
type Log struct {
	// First is the index of the first file in [Unfinished.Changes] that counts. Earlier ones are
	// merged already, or are for an earlier copy of the partition.
	First int `json:"first,omitempty"`
	// Stored is the position up to which the backup has all changes. It is zero if some are lost.
	Stored api.LogPosition `json:"stored,omitzero"`
}

// load takes the state of the run from a manifest. One of a release has no positions in the logs.
func (r *run) load(m Manifest) error {
	r.unfinished = Unfinished{}
	if m.Unfinished != nil {
		r.unfinished, m.Unfinished = *m.Unfinished, nil
	}
	u := &r.unfinished
	if u.Last != nil {
		m.Files, u.Last = append(m.Files, *u.Last), nil
	}
	if len(u.Logs) > len(m.Files) || u.AtCut && len(m.Files) != m.Partitions {
		return fmt.Errorf(`%s in %s is corrupted: "unfinished" does not fit its files: choose another location`, manifestName, r.to)
	}
	u.Logs = append(u.Logs, make([]Log, m.Partitions-len(u.Logs))...)
	r.manifest = m
	for _, name := range r.fileNames() {
		if !ownName.MatchString(name) { // the run may delete it
			return fmt.Errorf("%s in %s is corrupted: %q is not a file of a backup: choose another location", manifestName, r.to, name)
		}
	}
	return nil
}

// ownName matches the names of the files with keys, changes and users.
var ownName = regexp.MustCompile(`^([^/\\]*` + regexp.QuoteMeta(fileEnding) + `|users-\w+\.json)$`)

// save writes the manifest of the unfinished backup. If the place would make it wait, it leaves that
// to a later call.
func (r *run) save(ctx context.Context) error {
	if _, temporary := r.to.(temporaryPlace); temporary {
		r.removeUnnamed(ctx)
		return nil // no later run can continue it
	}
	if r.cooldown() > 0 {
		r.unsaved = true
		return nil
	}
	return r.write(ctx, r.unfinishedManifest())
}

// saveAfterFailure writes what save has left, so that the next run can continue from there.
func (r *run) saveAfterFailure(ctx context.Context) {
	if r.unsaved {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		_ = r.write(cleanup, r.unfinishedManifest()) // the previous manifest is valid too
	}
}

// cooldown returns how long the next write of the manifest has to wait.
func (c *copier) cooldown() time.Duration {
	if b, isBucket := c.to.(bucket); isBucket {
		return b.client.cooldown(b.key(manifestName))
	}
	return 0
}

// unfinishedManifest returns the state of the run, as [run.load] reads it.
func (r *run) unfinishedManifest() Manifest {
	m, u := r.manifest, r.unfinished
	u.Logs = slices.Clone(u.Logs[:len(m.Files)])
	if r.copying >= 0 && r.copying < len(u.Logs) {
		u.Logs[r.copying] = Log{} // it belongs to the next file of this partition
	}
	if last := m.Partitions - 1; len(m.Files) > last {
		m.Files, u.Last = m.Files[:last], &m.Files[last]
	}
	m.Unfinished = &u
	return m
}

// write replaces the manifest. A run deletes files, so it must be the only one in its place.
func (r *run) write(ctx context.Context, m Manifest) error {
	if err := sleep.For(ctx, r.cooldown()); err != nil { // a wait after the check would outdate it
		return err
	}
	sum, err := manifestSum(ctx, r.to)
	if err != nil {
		return err
	}
	if sum != r.saved {
		return fmt.Errorf("another backup is writing to %s: wait for it, or choose another location", r.to)
	}
	m.Format = r.formatOf(m)
	if err := m.store(ctx, r.to); err != nil {
		return err
	}
	r.saved = m.sum
	r.unsaved = false
	r.removeUnnamed(ctx)
	return nil
}

// formatOf returns the lowest format that a manifest of the run can have, so that the most releases read it.
func (r *run) formatOf(m Manifest) int {
	switch {
	case slices.ContainsFunc(r.manifest.Files, func(f File) bool { return f.LargeValues }):
		return formatWithLargeValues
	case r.manifest.Damage().Count > 0:
		return formatWithDamage
	case slices.ContainsFunc(r.manifest.Files, hasCollections), m.Unfinished != nil && slices.ContainsFunc(m.Unfinished.Changes, hasCollections):
		return formatWithCollections
	case slices.ContainsFunc(r.manifest.Files, func(f File) bool { return f.Databases }), m.Users != nil && m.Users.Databases:
		return formatWithDatabases
	default:
		return format
	}
}

// manifestSum returns the checksum of the manifest in a place, or "" if it has none.
func manifestSum(ctx context.Context, in Place) (string, error) {
	text, err := readAll(ctx, in, manifestName, maxManifestBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return checksum(text), err
}

// replace gives a partition a new file. The old one is deleted after the next write of the manifest.
func (r *run) replace(ctx context.Context, partition int, f File) error {
	r.obsolete = append(r.obsolete, r.manifest.Files[partition].Name)
	r.manifest.Files[partition] = f
	return r.save(ctx)
}

// removeUnnamed deletes the obsolete files, once the manifest no longer names them.
func (r *run) removeUnnamed(ctx context.Context) {
	for _, name := range r.obsolete {
		if !slices.Contains(r.fileNames(), name) { // unchanged users get the same name again
			r.remove(ctx, name)
		}
	}
	r.obsolete = nil
}

// remove deletes a file that the manifest no longer names. The backup is valid without that, so it does
// not wait for an unavailable service again for each file.
func (r *run) remove(ctx context.Context, name string) {
	if !errors.Is(r.removal, errUnavailable) {
		r.removal = r.to.remove(ctx, name)
	}
	if r.removal != nil && !errors.Is(r.removal, fs.ErrNotExist) {
		r.Warn(fmt.Sprintf("%s in %s is not part of the backup any more, delete it: %v", name, r.to, r.removal))
	}
}
