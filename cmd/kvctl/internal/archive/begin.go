package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
)

// begin decides what becomes of the backup that the place has. The run continues or replaces only
// an interrupted backup of its own cluster.
func (r *run) begin(ctx context.Context) error {
	found, err := r.findManifest(ctx)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	r.saved = found.sum
	switch {
	case found.Continuous != nil:
		return fmt.Errorf("%s has a continuous backup: add --follow to continue it, or choose another location", r.to)
	case found.isEmpty():
		return nil
	case found.Cluster != r.manifest.Cluster || found.Partitions != r.manifest.Partitions:
		return fmt.Errorf("%s has a backup of another cluster, %s: choose another location", r.to, found.Cluster)
	case len(found.Files) == found.Partitions:
		return fmt.Errorf("%s has a complete backup: choose another location", r.to)
	}
	if err := r.load(found); err != nil {
		return err
	}
	switch {
	case len(r.manifest.Files) == 0:
		r.startOver()
	case !r.Continue:
		r.Warn(fmt.Sprintf("%s has an interrupted backup from %s, which this one replaces. Use --continue to finish such a backup instead", r.to, LocalTime(r.manifest.Taken())))
		r.startOver()
	case slices.ContainsFunc(r.manifest.Files, File.hasOnlyDatabase0):
		r.Warn(fmt.Sprintf("the kvctl of release 0.1.0 has copied only database 0 to %s, so the backup begins again", r.to))
		r.startOver()
	case r.unfinished.AtCut && r.manifest.Moment.IsZero() && !r.SplitTransactions:
		// Some of its files may have assembled collections, to which no further changes can be applied.
		r.Warn(fmt.Sprintf("the partitions in %s are not from one moment, so the backup begins again", r.to))
		r.startOver()
	default:
		return r.resume(ctx)
	}
	return nil
}

// findManifest reads the manifest of the place. If a bucket does not say whether it has one, it
// gets an empty one first.
func (r *run) findManifest(ctx context.Context) (Manifest, error) {
	found, err := readManifest(ctx, r.to)
	b, isBucket := r.to.(bucket)
	if !isBucket || !errors.Is(err, ErrMissingOrDenied) {
		return found, err
	}
	empty, err := r.manifest.encode()
	if err != nil {
		return found, err
	}
	if err := b.createIfMissing(ctx, manifestName, empty); err != nil {
		return found, err
	}
	return readManifest(ctx, r.to)
}

// startOver gives up the backup that was loaded.
func (r *run) startOver() {
	r.obsolete = r.fileNames()
	r.reset()
}

// resume prepares the run to continue the backup that was loaded.
func (r *run) resume(ctx context.Context) error {
	if err := r.checkFiles(ctx); err != nil {
		return fmt.Errorf("the backup cannot be continued: %w: rerun the command without --continue", err)
	}
	if r.Users && r.manifest.Users != nil {
		r.obsolete = []string{r.manifest.Users.Name}
	}
	if r.SplitTransactions && !r.unfinished.AtCut {
		for p := range r.unfinished.Logs {
			r.unfinished.Logs[p] = Log{First: len(r.unfinished.Changes)}
		}
	}
	r.follower = newFollower(r.unfinished.Logs)
	return nil
}

// removeObsolete deletes what the run does not keep of the interrupted backup.
func (r *run) removeObsolete(ctx context.Context) error {
	if len(r.obsolete) == 0 {
		return nil
	}
	return r.save(ctx)
}

// fileNames returns the names of all files that the backup needs, except for the manifest.
func (r *run) fileNames() []string {
	var names []string
	for _, f := range slices.Concat(r.manifest.Files, r.unfinished.Changes) {
		names = append(names, f.Name)
	}
	if r.manifest.Users != nil {
		names = append(names, r.manifest.Users.Name)
	}
	return names
}

// checkFiles returns an error if a file of the backup is gone.
func (r *run) checkFiles(ctx context.Context) error {
	for _, name := range r.fileNames() {
		if err := checkExists(ctx, r.to, name); err != nil {
			return err
		}
	}
	return nil
}
