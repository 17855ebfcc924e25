package timing

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// ticksPerSecond is the unit of CPU times in /proc.
const ticksPerSecond = 100

// CPUSeconds returns the CPU time that some processes have used together. It includes
// children that have ended.
func CPUSeconds(pids ...int) (float64, error) {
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

// OwnCPU returns the CPU time that this process has used. Unlike [CPUSeconds], it needs no /proc.
func OwnCPU() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for invalid arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// Memory is what some processes have in RAM together, in bytes.
type Memory struct {
	Resident uint64
	// Anonymous is Resident without mapped files, which the kernel can reclaim.
	Anonymous uint64
}

// MemoryOf returns the memory that some processes have now.
func MemoryOf(pids ...int) (Memory, error) {
	var total Memory
	for _, pid := range pids {
		p, err := findProcess(pid)
		if err != nil {
			return Memory{}, err
		}
		status, err := p.NewStatus()
		if err != nil {
			return Memory{}, fmt.Errorf("process %d: %w", pid, err)
		}
		total.Resident += status.VmRSS
		total.Anonymous += status.RssAnon
	}
	return total, nil
}

// PeakMemory samples the memory of some processes until ctx ends, and returns the maximum. If a process
// ends, it returns the maximum so far with an error.
func PeakMemory(ctx context.Context, pids ...int) (Memory, error) {
	const interval = 50 * time.Millisecond
	var peak Memory
	for {
		now, err := MemoryOf(pids...)
		peak.Resident = max(peak.Resident, now.Resident)
		peak.Anonymous = max(peak.Anonymous, now.Anonymous)
		if err != nil || sleep.For(ctx, interval) != nil {
			return peak, err
		}
	}
}

func findProcess(pid int) (procfs.Proc, error) {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return p, fmt.Errorf("process %d has ended, or this system has no /proc: %w", pid, err)
	}
	return p, nil
}
