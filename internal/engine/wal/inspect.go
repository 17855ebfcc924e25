package wal

import (
	"errors"
	"io/fs"
)

// Inspect returns what [Open] would find in a directory, and changes nothing. A missing
// directory is an empty log.
func Inspect(dir string) (*Recovery, error) {
	opts, err := Options{Dir: dir}.withDefaults()
	if err != nil {
		return nil, err
	}
	r, leftovers, err := readDir(opts)
	if errors.Is(err, fs.ErrNotExist) {
		return &Recovery{}, nil
	}
	if err != nil {
		return nil, err
	}
	return r.report(), r.close(leftovers)
}
