//go:build amd64 || arm64

package inject

import (
	"sync/atomic"
	"syscall"
	"time"
)

// Delayer makes the disk of processes slow. It delays each write at an offset, and each sync.
// Those are all calls with which a node waits for its disk. Other calls do not pass through
// this process, so sockets and logs keep their speed.
type Delayer struct {
	*Injector
	delay, delayed atomic.Int64
}

// NewDelayer returns a delayer without a delay. The program must call [Launch].
func NewDelayer() (*Delayer, error) {
	d := &Delayer{}
	var err error
	d.Injector, err = newInjector(diskWrites, func(Call) (time.Duration, syscall.Errno) {
		delay := time.Duration(d.delay.Load())
		if delay > 0 {
			d.delayed.Add(1)
		}
		return delay, 0
	})
	if err != nil {
		return nil, err
	}
	return d, nil
}

// Set sets the delay of the calls that begin from now on. It returns how many calls were
// delayed since the last Set.
func (d *Delayer) Set(delay time.Duration) (delayed int64) {
	d.delay.Store(int64(delay))
	return d.delayed.Swap(0)
}
