package machine

import (
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// The monitor takes the processor from a goroutine that has not yielded for 10 ms, and then polls
	// quickly again. shortSleep avoids that, and longSleep causes it.
	shortSleep = 7 * time.Millisecond
	longSleep  = 22 * time.Millisecond
	// shortSleeps is the number of short sleeps between two long ones.
	shortSleeps = 40
)

// QuietSysmon adds one processor to GOMAXPROCS, and occupies it until the process ends. Only a main function
// should call it.
func QuietSysmon() {
	runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1)
	occupied.Add(1)
	go occupyProcessor()
}

func occupyProcessor() {
	for {
		for range shortSleeps {
			sleepInKernel(shortSleep)
			runtime.Gosched()
		}
		// A slow monitor never notices system calls of a millisecond, so a few reads from the disk could
		// block all processors. It stays quick for as long as it finds such calls.
		sleepInKernel(longSleep)
	}
}

func sleepInKernel(d time.Duration) {
	duration := unix.NsecToTimespec(d.Nanoseconds())
	_ = unix.Nanosleep(&duration, nil) // an interrupted sleep does no harm
}
