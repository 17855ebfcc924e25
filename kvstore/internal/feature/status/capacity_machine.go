package status

import (
	"fmt"
	"io/fs"
	"os"
	"runtime/metrics"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	sysmemory "github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// The [Capacity] of a node is what it holds and what it has left: the keys and bytes of its
// partitions, and its disk and memory. The metrics, the status and Redis's INFO all show these
// figures. They are measured on request, so writes do not pay for them.

// The size of the files is reused for filesAge, or for filesRest times as long as it took to
// add them up.
const (
	filesAge  = time.Second
	filesRest = 50
)

// Machine measures the process and the disk of a node. Its methods may be called concurrently.
type Machine struct {
	dirs        []string
	started     time.Time
	version     string
	memoryLimit int64
	files       atomic.Pointer[files]
}

// files is the space that the files of a node take.
type files struct {
	bytes      int64
	validUntil time.Time
}

// NewMachine returns the machine of a node that starts now, and has its files in dirs.
func NewMachine(dirs ...string) *Machine {
	return &Machine{dirs: dirs, started: time.Now(), version: diagnostic.Version(), memoryLimit: sysmemory.ReadLimits().Usable}
}

// Resources returns the current figures.
func (m *Machine) Resources() api.Resources {
	own, resident := processMemory()
	return api.Resources{
		Version:          m.version,
		UptimeSeconds:    int64(time.Since(m.started).Seconds()),
		MemoryBytes:      own,
		ResidentBytes:    resident,
		MemoryLimitBytes: m.memoryLimit,
		Disk:             m.disk(),
	}
}

// disk describes the fullest of the file systems, because that one stops the writes.
func (m *Machine) disk() (fullest *api.Disk) {
	for _, dir := range m.dirs {
		space, err := durablefs.SpaceOf(dir)
		if err != nil {
			return nil
		}
		free, total := int64(space.Free), int64(space.Total)
		if fullest == nil || free < fullest.FreeBytes {
			fullest = &api.Disk{
				FreeBytes:    free,
				TotalBytes:   total,
				LowBytes:     engine.LowWatermark(total),
				ReserveBytes: engine.WriteReserve,
			}
		}
	}
	if fullest != nil {
		fullest.UsedBytes = m.usedBytes()
	}
	return fullest
}

func (m *Machine) usedBytes() (bytes int64) {
	start := time.Now()
	if known := m.files.Load(); known != nil && start.Before(known.validUntil) {
		return known.bytes
	}
	for _, dir := range m.dirs {
		bytes += allocatedBytes(dir)
	}
	validFor := max(filesAge, filesRest*time.Since(start))
	m.files.Store(&files{bytes: bytes, validUntil: start.Add(validFor)})
	return bytes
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

// DiskWarning returns the warning about a disk that is low but still accepts data, or "".
func DiskWarning(d *api.Disk) string {
	if d == nil || !d.Low() {
		return ""
	}
	return fmt.Sprintf("the disk is filling up: %d of %d MiB are free, and writes stop at %d MiB: delete data, enlarge the disk or add a node",
		d.FreeBytes>>20, d.TotalBytes>>20, d.ReserveBytes>>20)
}

// runtimeMemory returns the memory that Go has taken from the operating system and not returned.
func runtimeMemory() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64() - samples[1].Value.Uint64())
}
