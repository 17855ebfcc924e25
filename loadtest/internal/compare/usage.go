package compare

import (
	"fmt"

	"github.com/prometheus/procfs"
)

// ticksPerSecond is the unit of CPU times in /proc.
const ticksPerSecond = 100

// cpuSeconds returns the CPU time that some processes have used together. It includes
// children that have ended.
func cpuSeconds(pids ...int) (float64, error) {
	var total float64
	for _, pid := range pids {
		p, err := findProcess(pid)
		if err != nil {
			return 0, err
		}
		stat, err := p.Stat()
		if err != nil {
			return 0, fmt.Errorf("process %d: %w", pid, err)
		}
		total += stat.CPUTime() + float64(stat.CUTime+stat.CSTime)/ticksPerSecond
	}
	return total, nil
}

// memory is what some processes have in RAM together, in bytes.
type memory struct {
	resident uint64
	// anonymous is resident without mapped files, which the kernel can reclaim.
	anonymous uint64
}

func memoryOf(pids []int) (memory, error) {
	var total memory
	for _, pid := range pids {
		p, err := findProcess(pid)
		if err != nil {
			return memory{}, err
		}
		status, err := p.NewStatus()
		if err != nil {
			return memory{}, fmt.Errorf("process %d: %w", pid, err)
		}
		total.resident += status.VmRSS
		total.anonymous += status.RssAnon
	}
	return total, nil
}

func findProcess(pid int) (procfs.Proc, error) {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return p, fmt.Errorf("process %d has ended, or this system has no /proc: %w", pid, err)
	}
	return p, nil
}
