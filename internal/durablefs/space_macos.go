//go:build darwin

package durablefs

import "golang.org/x/sys/unix"

// blockBytes returns the unit of the block counts. macOS has no f_frsize, and reports the
// preferred size of a write in f_iosize.
func blockBytes(s *unix.Statfs_t) uint64 { return uint64(s.Bsize) }
