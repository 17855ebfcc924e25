package compare

import (
	"fmt"

	"github.com/prometheus/procfs"
)

// ticksPerSecond is the unit of CPU times in /proc.
const ticksPerSecond = 100

// usage is what some processes use together.
type usage struct {
	// cpuSeconds includes children that have ended, such as those that rewrite the
	// log of Valkey.
	cpuSeconds    float64
	residentBytes int
}

func usageOf(pids ...int) (usage, error) {
	var u usage
	for _, pid := range pids {
		p, err := procfs.NewProc(pid)
		if err != nil {
			return usage{}, fmt.Errorf("process %d has ended, or this system has no /proc: %w", pid, err)
		}
		stat, err := p.Stat()
		if err != nil {
			return usage{}, fmt.Errorf("process %d: %w", pid, err)
		}
		u.cpuSeconds += stat.CPUTime() + float64(stat.CUTime+stat.CSTime)/ticksPerSecond
		u.residentBytes += stat.ResidentMemory()
	}
	return u, nil
}
