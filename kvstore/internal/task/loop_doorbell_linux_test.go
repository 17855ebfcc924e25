package task

import (
	"os"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// A request may arrive just before its loop begins to wait. Go's poller has then discarded the event.
func TestTheDoorbellReportsEventsFromBeforeTheWait(t *testing.T) {
	l, err := newLoop()
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		l.stop()
		l.run()
	}()
	doorbell := l.sleeper.doorbell
	if err := doorbell.file.SetReadDeadline(time.Now().Add(await.Timeout)); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		l.sleep()
		l.wake()
		runGoPoller(t)
		if err := doorbell.wait(); err != nil {
			t.Fatalf("wait %d: %v", i, err)
		}
	}
}

// runGoPoller returns when Go's poller has delivered a new event, and so has seen the earlier ones.
func runGoPoller(t *testing.T) {
	t.Helper()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	poller, err := reader.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	calls := 0
	err = poller.Read(func(uintptr) (done bool) {
		calls++
		_ = writer.Close() // only the first call succeeds
		return calls > 1
	})
	if err != nil {
		t.Fatal(err)
	}
}
