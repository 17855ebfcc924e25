package archive

import (
	"context"
	"slices"
)

// mergeAll writes a new file for each partition that has changes, or pieces of collections. It needs no cluster.
func (r *run) mergeAll(ctx context.Context) error {
	if len(r.unfinished.Changes) == 0 && !slices.ContainsFunc(r.manifest.Files, func(f File) bool { return f.Pieces }) {
		return nil
	}
	if err := r.save(ctx); err != nil {
		return err
	}
	changes, err := r.sortChanges(ctx)
	if err != nil {
		return err
	}
	defer changes.close()
	for p, old := range r.manifest.Files {
		changed := changes.has(p)
		if !changed && !old.Pieces {
			continue
		}
		damage := old.Damage
		all := r.withoutNotes(changes.applyTo(ctx, r.to, old, p), &damage)
		f, err := writeLines(ctx, r.to, partitionName(p), r.source.Now(), recordLines, all)
		if err != nil {
			return err
		}
		f.Damage = damage
		f.Taken = old.Taken
		if changed {
			f.Taken = r.unfinished.Changes[len(r.unfinished.Changes)-1].Taken
		}
		r.unfinished.Logs[p].First = len(r.unfinished.Changes)
		if err := r.replace(ctx, p, f); err != nil {
			return err
		}
	}
	return nil
}

// sortChanges returns the changes that are not merged yet.
func (r *run) sortChanges(ctx context.Context) (*changeSet, error) {
	first := make([]int, len(r.unfinished.Logs))
	for p, log := range r.unfinished.Logs {
		first[p] = log.First
	}
	return readChanges(ctx, r.to, r.unfinished.Changes, first, "")
}
