package archive

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// History reads a continuous backup, as its manifest has described it at one time.
type History struct {
	from       Place
	partitions int
	backup     *Continuous
}

// OpenHistory returns the history of a continuous backup, or nil for a full backup.
func OpenHistory(ctx context.Context, from Place) (*History, error) {
	m, err := requireManifest(ctx, from)
	if err != nil || m.Continuous == nil {
		return nil, err
	}
	return &History{from: from, partitions: m.Partitions, backup: m.Continuous}, nil
}

// IsStale reports whether the backup has no writer, or one that stores no cuts.
func (h History) IsStale() bool { return h.backup.endsBefore(time.Now()) }

// SpanKind says whether the moments in a [Span] can be restored.
type SpanKind string

// The kinds of spans.
const (
	Restorable SpanKind = "restorable"
	// Gap is a time without cuts.
	Gap SpanKind = "gap"
	// Unreadable moments need a file that is missing or corrupted.
	Unreadable SpanKind = "unreadable"
)

// Span is a part of the history.
type Span struct {
	Kind     SpanKind
	From, To time.Time
}

// Survey is the result of [History.Survey].
type Survey struct {
	// Spans are in the order of time.
	Spans []Span
	// Failures has an error for each file that cannot be read.
	Failures []error
	// Damage is what the snapshots lack, because it was corrupted in the cluster.
	Damage Damage
}

// surveyor walks through the index.
type surveyor struct {
	History
	// files are those of the current entry.
	files *cutFiles

	// mu guards the other fields while files are verified.
	mu sync.Mutex
	Survey
	// unreadable has the names of the files that have failed.
	unreadable map[string]bool
}

func (h History) newSurveyor() *surveyor {
	return &surveyor{History: h, files: newCutFiles(h.partitions), unreadable: map[string]bool{}}
}

// Survey returns which moments can be restored. It reads the index, and with verify all other files too.
func (h History) Survey(ctx context.Context, verify bool) (Survey, error) {
	if h.backup.LastCut.IsZero() {
		return Survey{}, errNoMoment
	}
	s := h.newSurveyor()
	for i, g := range h.backup.Generations {
		entries, err := h.backup.entries(ctx, h.from, i)
		if err == nil && verify {
			s.verifyEntries(ctx, entries, aheadFiles)
		}
		if err == nil {
			err = s.walk(entries)
		}
		if err != nil {
			s.Failures = append(s.Failures, err)
			s.files = newCutFiles(h.partitions)
			s.extend(Unreadable, g.Began)
			s.extend(Unreadable, h.endOf(i))
		}
		if ctx.Err() != nil {
			return Survey{}, ctx.Err()
		}
	}
	if len(s.Failures) > 0 {
		// The retention may have deleted a generation meanwhile.
		later, err := OpenHistory(ctx, h.from)
		if err == nil && later != nil && later.backup.Generations[0].Folder != h.backup.Generations[0].Folder {
			return later.Survey(ctx, verify)
		}
	}
	return s.Survey, nil
}

// endOf returns the time until which a generation has cuts.
func (h History) endOf(generation int) time.Time {
	if generation == len(h.backup.Generations)-1 {
		return h.backup.LastCut
	}
	return h.backup.Generations[generation+1].Began
}

// verifyFullBackup returns an error unless the first moment of a complete generation can be restored.
func (h History) verifyFullBackup(ctx context.Context, generation int) error {
	entries, _, err := h.entriesThrough(ctx, generation, h.backup.Generations[generation].Complete)
	if err != nil {
		return err
	}
	s := h.newSurveyor()
	s.verifyEntries(ctx, entries, 1) // the keeper needs the CPU too
	if len(s.Failures) > 0 {
		return s.Failures[0]
	}
	if s.Damage.Count > 0 {
		return fmt.Errorf("the next full backup lacks corrupted keys, which they may have: %s", bulk.DamageAdvice)
	}
	return nil
}

// walk adds the cuts among the entries to the spans.
func (s *surveyor) walk(entries []entry) error {
	for _, e := range entries {
		if err := s.files.apply(e); err != nil {
			return err
		}
		if e.Cut.Before(s.backup.Generations[0].Complete) {
			continue
		}
		if e.Gap && len(s.Spans) > 0 {
			s.Spans = append(s.Spans, Span{Kind: Gap, From: s.Spans[len(s.Spans)-1].To, To: e.Cut})
		}
		s.extend(s.kindOfCut(), e.Cut)
	}
	return nil
}

// kindOfCut judges the current files.
func (s *surveyor) kindOfCut() SpanKind {
	if len(s.Failures) == 0 {
		return Restorable
	}
	s.files.dropUnneeded()
	fails := func(f File) bool { return f.Name == "" || s.unreadable[f.Name] }
	if slices.ContainsFunc(s.files.snapshots, fails) || slices.ContainsFunc(s.files.changes, fails) {
		return Unreadable
	}
	return Restorable
}

// extend adds a moment to the last span, or begins a span of another kind.
func (s *surveyor) extend(kind SpanKind, moment time.Time) {
	if last := len(s.Spans) - 1; last >= 0 && s.Spans[last].Kind == kind {
		s.Spans[last].To = moment
		return
	}
	s.Spans = append(s.Spans, Span{Kind: kind, From: moment, To: moment})
}

// verifyEntries reads the files of the entries, some at a time.
func (s *surveyor) verifyEntries(ctx context.Context, entries []entry, parallel int) {
	var group errgroup.Group
	group.SetLimit(parallel)
	var large sync.Mutex // a reader needs several times the memory of its longest line
	verify := func(f File, read func() error) {
		group.Go(func() error {
			if f.LargeValues {
				large.Lock()
				defer large.Unlock()
			}
			if ctx.Err() == nil {
				s.record(f.Name, read())
			}
			return nil
		})
	}
	for _, e := range entries {
		if e.Changes != nil {
			verify(*e.Changes, func() error {
				return readLines(ctx, s.from, *e.Changes, changeLines, func(c bulk.Change) error { return s.inspect(ctx, c.Record) })
			})
		}
		if e.Users != nil && e.Users.Name != "" {
			_, err := readUsers(ctx, s.from, *e.Users)
			s.record(e.Users.Name, err)
		}
	}
	for _, f := range usedSnapshots(entries) {
		verify(f, func() error {
			return readFile(ctx, s.from, f, func(r bulk.Record) error { return s.inspect(ctx, r) })
		})
	}
	_ = group.Wait() // record has the errors
	s.record("", ctx.Err())
}

// usedSnapshots leaves out the snapshots that were replaced before the next cut. The keeper deletes them.
func usedSnapshots(entries []entry) (used []File) {
	replaced := map[int]bool{}
	for _, e := range slices.Backward(entries) {
		if !e.Cut.IsZero() {
			clear(replaced)
		}
		if s := e.Snapshot; s != nil && !replaced[s.Partition] {
			replaced[s.Partition] = true
			used = append(used, s.File)
		}
	}
	return used
}

func (s *surveyor) inspect(ctx context.Context, r bulk.Record) error {
	if note := r.Note(); note != "" {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.Damage.add(note, maxNotes)
	}
	return ctx.Err()
}

func (s *surveyor) record(name string, err error) {
	if err != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.unreadable[name] = true
		s.Failures = append(s.Failures, err)
	}
}
