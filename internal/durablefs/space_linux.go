package durablefs

import "golang.org/x/sys/unix"

// blockBytes returns the unit of the block counts. On Linux, f_bsize is only the preferred size of
// a write. It is 256 times as large in the shared folders of Docker Desktop.
func blockBytes(s *unix.Statfs_t) uint64 { return uint64(s.Frsize) }
