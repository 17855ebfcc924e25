package task

import (
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/internal/machine"
)

const (
	// A loop is busy while each of its last busyAfter sleeps has taken less than shortSleep. That must
	// exceed the time of a commit, because a loop whose clients all write sleeps until the next one.
	shortSleep = 10 * time.Millisecond
	busyAfter  = 8
	// yieldInterval is how often a busy loop yields to Go's scheduler. After 10 ms without that, the runtime
	// would preempt the loop, and begin to poll it quickly: see QuietSysmon in package machine.
	yieldInterval = 4 * time.Millisecond
	// minProcessors is the GOMAXPROCS from which a loop may keep its processor while it sleeps. A commit needs
	// one processor for the log and one for the other nodes.
	minProcessors = 3
)

// sleeper waits for the events of a loop. A busy loop blocks in epoll, which takes the fewest system calls.
// A quiet one waits at the [doorbell], which leaves the process idle.
type sleeper struct {
	epoll    int
	doorbell *doorbell
	mayBlock bool
	// shortSleeps counts the consecutive sleeps that were short, up to busyAfter.
	shortSleeps int
	lastYield   time.Time
}

func newSleeper(epoll int) (*sleeper, error) {
	doorbell, err := newDoorbell(epoll)
	if err != nil {
		return nil, err
	}
	return &sleeper{epoll: epoll, doorbell: doorbell, mayBlock: machine.Processors() >= minProcessors}, nil
}

// awaitEvents sleeps until there are events, and returns them in the buffer.
func (s *sleeper) awaitEvents(buffer []unix.EpollEvent) []unix.EpollEvent {
	began := time.Now()
	defer s.recordSleep(began)

	blocks := s.mayBlock && s.shortSleeps == busyAfter
	if !blocks && s.doorbell.wait() == nil {
		return readyEvents(s.epoll, buffer)
	}
	if began.Sub(s.lastYield) > yieldInterval {
		s.lastYield = began
		runtime.Gosched()
	}
	n, _ := unix.EpollWait(s.epoll, buffer, -1) // with valid arguments, it can only be interrupted
	return buffer[:max(0, n)]
}

func (s *sleeper) recordSleep(began time.Time) {
	s.shortSleeps = min(s.shortSleeps+1, busyAfter)
	if time.Since(began) >= shortSleep {
		s.shortSleeps = 0
	}
}

func (s *sleeper) close() { s.doorbell.close() }
