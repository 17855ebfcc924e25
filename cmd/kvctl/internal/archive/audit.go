package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"time"
)

// This file notices files of a continuous backup that were deleted. Each would make all later cuts useless,
// until the next full backup.

// auditEvery is how often a keeper that stores changes looks for missing files.
const auditEvery = time.Hour

// errMissingFile is returned if the last cut needs a file that is gone.
var errMissingFile = errors.New("the last cut cannot be restored")

// isAuditDue is false for an idle backup, and while the destination lacks a part of the index.
func (k *keeper) isAuditDue() bool {
	return !k.backup.LastCut.IsZero() && !k.unsaved && !k.audited && !time.Now().Before(k.nextAudit)
}

// audit returns [errMissingFile] unless the destination has all files of the last cut. It reads only the index.
func (h History) audit(ctx context.Context, in Destination) error {
	err := h.findFiles(ctx, in)
	if errors.Is(err, fs.ErrNotExist) && checkExists(ctx, in, manifestName) == nil { // otherwise the whole destination is away
		return fmt.Errorf("%w: %w", errMissingFile, err)
	}
	return err
}

func (h History) findFiles(ctx context.Context, in Destination) error {
	files, _, err := h.filesAt(ctx, h.backup.LastCut)
	if err != nil {
		return err
	}
	listed, found := map[string]bool{}, map[string]bool{}
	for _, f := range slices.Concat(files.snapshots, files.changes) {
		if folder := path.Dir(f.Name); !listed[folder] {
			listed[folder] = true
			names, err := in.list(ctx, folder)
			if err != nil {
				return err
			}
			for _, name := range names {
				found[path.Join(folder, name)] = true
			}
		}
		if !found[f.Name] {
			return cannotRead(in, f.Name, fs.ErrNotExist)
		}
	}
	return nil
}

// finishAudit replaces a backup that lacks a file by a full one. If one is running, the next audit judges it.
func (k *keeper) finishAudit(err error) {
	k.nextAudit = time.Now().Add(auditEvery)
	switch {
	case errors.Is(err, errMissingFile):
		k.Warn(fmt.Sprintf("%v. The backup has a gap until a new full backup is complete", err))
		k.needsFull = !k.backup.lastGeneration().Complete.IsZero()
	case err != nil:
		k.Warn(fmt.Sprintf("cannot check that the backup has all its files: %v", err))
	}
}
