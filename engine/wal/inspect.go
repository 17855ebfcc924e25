package wal

import "errors"

// Reader reads the log of a stopped node, and changes nothing.
type Reader struct {
	// Recovery is what [Open] would find.
	*Recovery
	found *recovery
	log   *Log
}

// OpenReader opens and verifies a log. A missing directory is an empty log.
func OpenReader(opts Options) (*Reader, error) {
	opts, err := opts.withDefaults()
	if err != nil {
		return nil, err
	}
	found, err := readDir(opts)
	if err != nil {
		return nil, err
	}
	check, err := found.checkEnd()
	if err != nil {
		return nil, errors.Join(err, found.close())
	}
	log := &Log{opts: opts, partitions: found.partitions, segments: found.segments}
	return &Reader{Recovery: found.report(check), found: found, log: log}, nil
}

// Close closes the files.
func (r *Reader) Close() error { return r.found.close() }

// replayBytes is how much [Reader.Replay] reads at a time.
const replayBytes = 1 << 20

// Replay calls visit for the entries of a partition that the log holds after an LSN.
func (r *Reader) Replay(partition uint32, after uint64, visit func(Entry) error) error {
	p := r.Partitions[partition]
	for next := max(after, p.Base.LSN) + 1; next <= p.Last.LSN; {
		entries, err := r.log.Read(partition, next, replayBytes)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if err := visit(e); err != nil {
				return err
			}
		}
		next += uint64(len(entries))
	}
	return nil
}

// Replay calls visit for the entries in the log of a stopped node, and changes nothing. It skips
// the entries of each partition through the LSN in after.
func Replay(dir string, after map[uint32]uint64, visit func(partition uint32, e Entry) error) (err error) {
	r, err := OpenReader(Options{Dir: dir})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	for id := range r.Partitions {
		if err := r.Replay(id, after[id], func(e Entry) error { return visit(id, e) }); err != nil {
			return err
		}
	}
	return nil
}
