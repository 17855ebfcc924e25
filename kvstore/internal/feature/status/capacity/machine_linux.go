package capacity

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// fileSystem returns the free space and the size of the file system that contains dir.
func fileSystem(dir string) (free, total int64, err error) {
	var s syscall.Statfs_t
	err = syscall.Statfs(dir, &s)
	return int64(s.Bavail * uint64(s.Bsize)), int64(s.Blocks * uint64(s.Bsize)), err
}

// allocatedBytes returns the space that the files below dir take. Their lengths would be too
// high, because Badger's files have holes. It skips files that are deleted meanwhile.
func allocatedBytes(dir string) (bytes int64) {
	const blockBytes = 512
	_ = fs.WalkDir(os.DirFS(dir), ".", func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return fs.SkipDir
		}
		if info, err := entry.Info(); err == nil {
			if s, ok := info.Sys().(*syscall.Stat_t); ok {
				bytes += s.Blocks * blockBytes
			}
		}
		return nil
	})
	return bytes
}

// processMemory returns the resident memory, without and with mapped files. The kernel drops
// those when memory is scarce, and Badger maps all its tables.
func processMemory() (own, resident int64) {
	var size, mapped int64
	text, _ := os.ReadFile("/proc/self/statm") // an empty text cannot be parsed
	if _, err := fmt.Sscan(string(text), &size, &resident, &mapped); err != nil {
		return runtimeMemory(), runtimeMemory()
	}
	page := int64(os.Getpagesize())
	return (resident - mapped) * page, resident * page
}
