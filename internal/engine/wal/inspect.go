package wal

import "errors"

// Inspect returns what [Open] would find, and changes nothing. A missing directory is an
// empty log.
func Inspect(opts Options) (*Recovery, error) {
	opts, err := opts.withDefaults()
	if err != nil {
		return nil, err
	}
	r, err := readDir(opts)
	if err != nil {
		return nil, err
	}
	check, err := r.checkEnd()
	if err := errors.Join(err, r.close()); err != nil {
		return nil, err
	}
	return r.report(check), nil
}

// replayBytes is how much [Replay] reads at a time.
const replayBytes = 1 << 20

// Replay calls visit for the entries in the log of a stopped node, and changes nothing. It skips
// the entries of each partition through the LSN in after.
func Replay(dir string, after map[uint32]uint64, visit func(partition uint32, e Entry) error) (err error) {
	opts, err := Options{Dir: dir}.withDefaults()
	if err != nil {
		return err
	}
	r, err := readDir(opts)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	l := &Log{opts: opts, partitions: r.partitions, segments: r.segments}
	for id, x := range r.partitions {
		for next := max(after[id], x.base.LSN) + 1; next <= x.last().LSN; {
			entries, err := l.Read(id, next, replayBytes)
			for i := 0; i < len(entries) && err == nil; i++ {
				err = visit(id, entries[i])
			}
			if err != nil {
				return err
			}
			next += uint64(len(entries))
		}
	}
	return nil
}
