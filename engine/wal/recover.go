package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// Recovery is the contents of the log that [Open] has found.
type Recovery struct {
	Partitions map[uint32]Recovered
	// Torn is true if the last group was incomplete and has been cut off. It was
	// never acknowledged.
	Torn bool
	// Loss says why acknowledged entries must be missing at the end of the log, or is "".
	// Open accepts that if other nodes have them, or an operator has agreed.
	Loss string
	// KeptIn is the directory with copies of the files that Open has cut after a loss.
	KeptIn string
}

// Recovered is the contents of the log for one partition. Use [Log.Read] to read
// the entries.
type Recovered struct {
	// State is the last appended state.
	State []byte
	// Base is the position before the first entry, and Last the position of the
	// last one. They are equal if there are no entries.
	Base, Last partition.Position
	// Commit is the [Record.Commit] of the last entry. The entries through this LSN are
	// committed. It is 0 or below Base if that is not known of any entry.
	Commit uint64
	// Runs are the epochs of the entries above Base, in order.
	Runs []Run
}

// recovery is the state of reading the segments, from the oldest to the newest.
type recovery struct {
	opts       Options
	partitions map[uint32]*index
	// headed are the partitions whose base comes from a head and not from a reset.
	headed   map[uint32]bool
	segments []*segment
	// leftovers are the files without valid groups.
	leftovers []*segment
	// dirMissing is true if the directory of the log does not exist.
	dirMissing bool
	// identity is the identity of the log, or 0 before the first group. seq is the
	// number of the last group, and known the number of partitions after it.
	identity uint64
	seq      uint64
	known    int
	// end is the place where the next group should start. It is returned as the
	// error if the log continues elsewhere. ended is true once the log must not
	// continue: only remains of an incomplete group may follow.
	end   *CorruptError
	ended bool
	torn  bool
	// endOffset is the end of the last group in the last segment.
	endOffset int64
	buf       []byte
}

func (r *recovery) report(check endCheck) *Recovery {
	out := &Recovery{Partitions: make(map[uint32]Recovered, len(r.partitions)), Torn: r.torn, Loss: check.loss}
	if check.loss != "" {
		out.KeptIn = r.opts.Dir + keptSuffix
	}
	for id, x := range r.partitions {
		out.Partitions[id] = Recovered{
			State:  slices.Clone(x.state),
			Base:   x.base,
			Last:   x.last(),
			Commit: x.commit,
			Runs:   slices.Clone(x.runs),
		}
	}
	return out
}

// readDir opens and reads the segments in opts.Dir, and changes nothing.
func readDir(opts Options) (*recovery, error) {
	r := &recovery{opts: opts, partitions: make(map[uint32]*index), headed: make(map[uint32]bool)}
	seqs, err := listSegments(opts)
	r.dirMissing = errors.Is(err, fs.ErrNotExist)
	if err != nil && !r.dirMissing {
		return nil, err
	}
	for _, seq := range seqs {
		s, err := openSegment(opts, seq)
		if err == nil {
			var groups int
			if groups, err = r.read(s); groups == 0 {
				r.leftovers = append(r.leftovers, s)
			} else {
				r.segments = append(r.segments, s)
			}
		}
		if err != nil {
			return nil, errors.Join(err, r.close())
		}
	}
	return r, nil
}

// close closes the files that readDir has opened.
func (r *recovery) close() (err error) {
	for _, s := range slices.Concat(r.segments, r.leftovers) {
		err = errors.Join(err, s.file.Close())
	}
	return err
}

// repair prepares the log for writes. It removes the files without valid groups, and cuts off
// everything after the last valid group.
func (r *recovery) repair(check endCheck) (*highWaterFile, error) {
	if err := r.opts.FS.MkdirAll(r.opts.Dir); err != nil {
		return nil, fmt.Errorf("wal: create %s: %w", r.opts.Dir, err)
	}
	if check.loss != "" {
		if err := r.keepDamaged(); err != nil {
			return nil, fmt.Errorf("wal: keep the damaged files of %s: %w", r.opts.Dir, err)
		}
	}
	if err := r.cut(); err != nil {
		return nil, fmt.Errorf("wal: cut the leftovers off %s: %w", r.opts.Dir, err)
	}
	mark, err := r.restartHighWater(check)
	if err != nil {
		return nil, fmt.Errorf("wal: write the high-water mark: %w", err)
	}
	return mark, nil
}

// listSegments returns the numbers of the segment files in ascending order.
func listSegments(opts Options) ([]uint32, error) {
	names, err := opts.FS.List(opts.Dir)
	if err != nil {
		return nil, fmt.Errorf("wal: list %s: %w", opts.Dir, err)
	}
	var seqs []uint32
	for _, name := range names {
		seq, ok := segmentSeq(name)
		if !ok {
			return nil, fmt.Errorf("wal: %s is not a file of the log: move it out of the directory", filepath.Join(opts.Dir, name))
		}
		seqs = append(seqs, seq)
	}
	slices.Sort(seqs)
	return seqs, nil
}

func openSegment(opts Options, seq uint32) (*segment, error) {
	s := &segment{seq: seq, name: segmentName(opts.Dir, seq), partitions: make(map[uint32]struct{})}
	file, err := opts.FS.Open(s.name, false)
	if err != nil {
		return nil, fmt.Errorf("wal: %w", err)
	}
	if s.size, err = file.Size(); err != nil {
		return nil, errors.Join(fmt.Errorf("wal: %w", err), file.Close())
	}
	s.file = file
	return s, nil
}

// load returns the first n bytes of s. They are valid until the next call.
func (r *recovery) load(s *segment, n int64) ([]byte, error) {
	if int64(cap(r.buf)) < n {
		r.buf = make([]byte, n)
	}
	image := r.buf[:n]
	if _, err := s.file.ReadAt(image, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("wal: read %s: %w", s.name, err)
	}
	return image, nil
}

// read adds the groups of s to the indexes and returns their number. s must be
// newer than all segments read before.
func (r *recovery) read(s *segment) (groups int, err error) {
	used, err := durablefs.EndOfData(s.file, s.size) // the newest segments are mostly zeros
	if err != nil {
		return 0, fmt.Errorf("wal: read %s: %w", s.name, err)
	}
	image, err := r.load(s, used)
	if err != nil {
		return 0, err
	}
	var offset int64
	for !r.ended {
		h, ok := parseHeader(tail(image, offset))
		if !ok || !r.belongs(h, s) || !r.expects(h.seq) {
			break
		}
		if end := offset + groupHeader + h.length; end > int64(len(image)) { // the group may end with zeros
			if image, err = r.load(s, s.size); err != nil {
				return groups, err
			}
		}
		records, ok := cutGroup(image[offset+groupHeader:], h)
		if !ok {
			break
		}
		if err := r.take(s, h, offset, records); err != nil {
			return groups, &CorruptError{s.name, offset, err.Error()}
		}
		r.identity, r.seq = h.identity, h.seq
		groups++
		offset = durablefs.Align(offset + groupHeader + h.length)
	}
	return groups, r.finish(s, image, offset, groups)
}

// belongs reports whether the group of h was written during the current use of the
// segment. Other headers are remains of an earlier use, or data from clients.
func (r *recovery) belongs(h header, s *segment) bool {
	return h.segment == s.seq && h.identity != 0 && (r.identity == 0 || h.identity == r.identity)
}

// expects reports whether a group with number seq continues the log. The first
// group may have any number.
func (r *recovery) expects(seq uint64) bool { return r.seq == 0 && seq > 0 || seq == r.seq+1 }

// finish checks the bytes after the last valid group of s. A group is written only
// when the one before it is durable. So the header of a later group proves that the
// missing one was acknowledged, which means that the log is corrupt.
func (r *recovery) finish(s *segment, image []byte, offset int64, groups int) error {
	rest := offset
	h, ok := parseHeader(tail(image, offset))
	if !r.ended {
		place := &CorruptError{s.name, offset, "the group that belongs here is damaged or missing, and later ones exist"}
		switch {
		case ok && r.belongs(h, s) && r.expects(h.seq):
			r.torn, r.ended = true, true
			// Skip the incomplete group. It contains data from clients, which may
			// look like a header.
			rest = durablefs.Align(offset + groupHeader + h.length)
		case ok && r.belongs(h, s) && groups == 0 && r.end != nil:
			return r.end
		case groups == 0:
			r.ended = true
		}
		r.torn = r.torn || startsTorn(tail(image, offset), s.seq)
		r.end = place
	}
	for ; rest < int64(len(image)); rest += durablefs.Sector {
		if h, ok := parseHeader(image[rest:]); ok && r.belongs(h, s) {
			return r.end
		}
	}
	if groups > 0 {
		r.endOffset = offset
	}
	return nil
}

// startsTorn reports whether b starts with the first bytes of a group of the
// segment.
func startsTorn(b []byte, segment uint32) bool {
	return len(b) >= 8 && binary.LittleEndian.Uint32(b) == groupMagic && binary.LittleEndian.Uint32(b[4:]) == segment
}

func tail(image []byte, offset int64) []byte {
	return image[min(offset, int64(len(image))):]
}

// take updates the indexes for the records of a group.
func (r *recovery) take(s *segment, h header, offset int64, records []located) error {
	heads := 0
	for i := range records {
		rec := &records[i]
		if rec.Kind == kindHead {
			heads++
		}
		if err := r.check(rec); err != nil {
			return fmt.Errorf("record %d of the group: %w", i, err)
		}
		switch rec.Kind {
		case kindHead:
			r.takeHead(rec)
			continue
		case KindReset:
			delete(r.headed, rec.Partition)
		case KindEntry:
			s.partitions[rec.Partition] = struct{}{}
			r.lowerBase(rec)
		}
		at := location{s.seq, uint32(offset+groupHeader) + rec.offset, uint32(recordSize(len(rec.Data))), h.seed}
		apply(r.partitions, &rec.Record, at)
	}
	if offset == 0 && len(r.segments) > 0 && heads != r.known {
		return fmt.Errorf("the segment begins with %d partitions, %d are known", heads, r.known)
	}
	r.known = len(r.partitions)
	return nil
}

type located struct {
	Record
	prevEpoch uint64
	offset    uint32
}

// cutGroup decodes the records of the group with header h. It returns false if b
// does not start with all of them, undamaged.
func cutGroup(b []byte, h header) ([]located, bool) {
	if h.length > int64(len(b)) {
		return nil, false
	}
	var records []located
	for rest := b[:h.length]; len(rest) > 0; {
		offset := h.length - int64(len(rest))
		rec, prevEpoch, more, err := cutRecord(rest, h.seed)
		if err != nil {
			return nil, false
		}
		records = append(records, located{rec, prevEpoch, uint32(offset)})
		rest = more
	}
	return records, true
}

// check returns an error if rec does not continue the log, which proves that other
// records are missing.
func (r *recovery) check(rec *located) error {
	x, known := r.partitions[rec.Partition]
	if !known {
		x = &index{}
	}
	switch rec.Kind {
	case kindHead:
		oldest := len(r.segments) == 0
		if oldest && known || !oldest && (x.last() != rec.position() || !bytes.Equal(x.state, rec.Data)) {
			return fmt.Errorf("partition %d ends at %v, the head of the segment says %v", rec.Partition, x.last(), rec.position())
		}
	case KindEntry:
		last := x.last()
		replaces := r.headed[rec.Partition] && rec.LSN > 0 && rec.LSN <= x.base.LSN
		follows := rec.LSN > x.base.LSN && rec.LSN <= last.LSN+1 && rec.prevEpoch == x.epoch(rec.LSN-1)
		if !replaces && !follows {
			return fmt.Errorf("entry %v of partition %d follows epoch %d, the log goes from %v to %v",
				rec.position(), rec.Partition, rec.prevEpoch, x.base, last)
		}
	case KindState, KindReset:
	default:
		return fmt.Errorf("unknown kind %d", rec.Kind)
	}
	return nil
}

// takeHead sets the start of a partition's log, if the head is in the oldest
// segment. The heads of later segments add nothing, and check has compared them.
func (r *recovery) takeHead(rec *located) {
	if len(r.segments) > 0 {
		return
	}
	x := &index{state: bytes.Clone(rec.Data)}
	x.reset(rec.position())
	r.partitions[rec.Partition] = x
	r.headed[rec.Partition] = true
}

// lowerBase moves the base of the partition below rec, if rec replaces entries of a
// removed segment. The head of the oldest segment still counts those. The entries
// below rec were applied, or their segment would still exist.
func (r *recovery) lowerBase(rec *located) {
	if x := r.partitions[rec.Partition]; x != nil && rec.LSN <= x.base.LSN {
		x.reset(partition.Position{Epoch: rec.prevEpoch, LSN: rec.LSN - 1})
	}
}

// cut removes everything after the last valid group, so that it can never be read
// as a part of the log. The log continues in a new file.
func (r *recovery) cut() error {
	if r.torn {
		r.opts.Logger.Warn("the last group of the log was incomplete and is cut off",
			"file", r.end.File, "offset", r.end.Offset)
	}
	for len(r.leftovers) > 0 {
		s := r.leftovers[0]
		r.leftovers = r.leftovers[1:]
		if err := errors.Join(s.file.Close(), r.opts.FS.Remove(s.name)); err != nil {
			return err
		}
	}
	if n := len(r.segments); n > 0 {
		last := r.segments[n-1]
		if !r.torn {
			// A cut within a sector would rewrite it, with its acknowledged groups.
			r.endOffset = min(durablefs.AlignTo(r.endOffset, last.file.SectorSize()), last.size)
		}
		if err := last.file.Truncate(r.endOffset); err != nil {
			return err
		}
		if err := last.file.Sync(); err != nil {
			return err
		}
		last.size = r.endOffset
	}
	return r.opts.FS.SyncDir(r.opts.Dir)
}
