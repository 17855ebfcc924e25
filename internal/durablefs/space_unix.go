//go:build linux || darwin

package durablefs

import (
	"os"

	"golang.org/x/sys/unix"
)

// SpaceOf returns the space of the file system that contains dir.
func SpaceOf(dir string) (Space, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return Space{}, &os.PathError{Op: "statfs", Path: dir, Err: err}
	}
	return spaceIn(&s), nil
}

func spaceIn(s *unix.Statfs_t) Space {
	unit := blockBytes(s)
	return Space{Free: s.Bavail * unit, Total: s.Blocks * unit}
}
