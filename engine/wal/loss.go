package wal

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// Damage in the middle of the log shows in the groups after it. Damage at the end leaves no
// such groups: it looks like a torn write, or like a log that was never longer. This file
// finds it by what else is on the disk.

const (
	// consentSuffix follows Options.Dir in the name of a file that an operator creates to
	// accept a loss. Open removes the file, so it counts once.
	consentSuffix = ".accept-loss"
	// keptSuffix follows Options.Dir in the name of the directory that receives what Open
	// cuts off after a loss.
	keptSuffix = ".damaged"
)

// endCheck is the result of comparing the end of a log with the other evidence.
type endCheck struct {
	// loss says why acknowledged groups must be missing. It is "" if nothing proves that.
	loss string
	// replicated comes from the high-water mark, and is false without one.
	replicated bool
	// consent is true if an operator has accepted a loss.
	consent bool
}

// checkEnd returns an error if the log has lost its end, unless other nodes have the entries or
// an operator has accepted the loss.
func (r *recovery) checkEnd() (endCheck, error) {
	if r.opts.HighWaterFile == "" {
		return endCheck{}, nil
	}
	mark, markErr := readHighWater(r.opts.FS, r.opts.HighWaterFile)
	markDamaged := errors.Is(markErr, errHighWaterDamaged)
	if markErr != nil && !markDamaged && !errors.Is(markErr, fs.ErrNotExist) {
		return endCheck{}, fmt.Errorf("wal: %w", markErr)
	}
	if markDamaged {
		r.opts.Logger.Warn("the high-water mark of the log is damaged, so a lost end of the log may go unnoticed", "file", r.opts.HighWaterFile)
	}
	consent, err := exists(r.opts.FS, r.opts.Dir+consentSuffix)
	if err != nil {
		return endCheck{}, err
	}
	check := endCheck{replicated: mark.replicated && !r.opts.LastCopy, consent: consent}
	switch {
	case mark.seq > 0 && r.seq > 0 && mark.identity != r.identity:
		check.loss = "its segments belong to another log"
	case mark.seq > r.seq:
		check.loss = fmt.Sprintf("%d writes had reached the disk, and it ends after %d", mark.seq, r.seq)
	case markDamaged && r.seq == 0:
		check.loss = "neither it nor its high-water mark can be read"
	case r.opts.MustExist && r.dirMissing && markErr != nil:
		check.loss = "the directory is missing"
	default:
		check.loss = r.lostSegment()
	}
	if check.loss == "" || check.replicated || check.consent {
		return check, nil
	}
	return check, &LossError{Dir: r.opts.Dir, Reason: check.loss}
}

// lostSegment describes a segment that has lost all its groups, or returns "". The log prepares
// a file only when the one before it has a durable group. So only the file after the last
// group can be without groups. That also holds for logs from before the high-water mark.
func (r *recovery) lostSegment() string {
	prepared := uint32(1)
	if n := len(r.segments); n > 0 {
		prepared = r.segments[n-1].seq + 1
	}
	if slices.ContainsFunc(r.leftovers, func(s *segment) bool { return s.seq > prepared }) {
		return filepath.Base(segmentName(r.opts.Dir, prepared)) + " is damaged or missing"
	}
	return ""
}

// LossError reports that acknowledged entries are missing at the end of the log, and that no
// other node is known to have them. It wraps [ErrCorrupt].
type LossError struct {
	Dir    string
	Reason string
}

func (e *LossError) Error() string {
	return fmt.Sprintf("wal: corrupt: %s has lost acknowledged writes: %s (to go on without them, create the file %s)",
		e.Dir, e.Reason, e.Dir+consentSuffix)
}

func (e *LossError) Unwrap() error { return ErrCorrupt }

// keepDamaged copies the files that cut will shorten or remove. They may have the last traces of
// acknowledged entries, if the other nodes have lost them too.
func (r *recovery) keepDamaged() error {
	dir := r.opts.Dir + keptSuffix
	if err := r.opts.FS.MkdirAll(dir); err != nil {
		return err
	}
	last := r.segments[max(0, len(r.segments)-1):]
	for _, s := range slices.Concat(last, r.leftovers) {
		image, err := r.load(s, s.size)
		if err != nil {
			return err
		}
		image = bytes.TrimRight(image, "\x00")
		if len(image) == 0 {
			continue
		}
		// Numbers of segments repeat after a loss, and an earlier copy must stay.
		name := fmt.Sprintf("%s.%08x", filepath.Base(s.name), crc32.Checksum(image, castagnoli))
		if err := writeFile(r.opts.FS, filepath.Join(dir, name), image); err != nil {
			return err
		}
	}
	return r.opts.FS.SyncDir(dir)
}

// restartHighWater sets the high-water mark to the end that Open has found, and uses up the
// consent of the operator. It returns nil for a log without a mark.
func (r *recovery) restartHighWater(check endCheck) (*highWaterFile, error) {
	if r.opts.HighWaterFile == "" {
		return nil, nil
	}
	if check.consent {
		if err := r.opts.FS.Remove(r.opts.Dir + consentSuffix); err != nil {
			return nil, err
		}
		if err := r.opts.FS.SyncDir(filepath.Dir(r.opts.Dir)); err != nil {
			return nil, err
		}
	}
	return createHighWaterFile(r.opts, highWater{identity: r.identity, seq: r.seq, replicated: check.replicated})
}

// exists reports whether there is a file with this name.
func exists(files durablefs.FS, name string) (bool, error) {
	names, err := files.List(filepath.Dir(name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("wal: %w", err)
	}
	return slices.Contains(names, filepath.Base(name)), nil
}
