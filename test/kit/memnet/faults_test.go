package memnet

import (
	"context"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// readAt reads once, and returns the data and the time since start.
func readAt(t *testing.T, c net.Conn, start time.Time) (string, time.Duration) {
	t.Helper()
	b := make([]byte, 100)
	n, err := c.Read(b)
	if err != nil {
		return errno(err), time.Since(start)
	}
	return string(b[:n]), time.Since(start)
}

func expectAt(t *testing.T, c net.Conn, start time.Time, want string, after time.Duration) {
	t.Helper()
	if got, took := readAt(t, c, start); got != want || took != after {
		t.Errorf("%q arrived after %s, want %q after %s", got, took, want, after)
	}
}

func TestADelayAppliesToOneDirectionAndKeepsTheOrder(t *testing.T) {
	inBubble(t, func(t *testing.T, n *Network) {
		near, far := pair(t, n)
		start := time.Now()
		n.SetDelay("a", "b", 50*time.Millisecond)
		send(t, near, "first")
		send(t, far, "back")
		expectAt(t, near, start, "back", 0)
		n.Heal()
		send(t, near, "second")
		_ = near.Close()
		expectAt(t, far, start, "firstsecond", 50*time.Millisecond)
		expectAt(t, far, start, "EOF", 50*time.Millisecond)
	})
}

func TestADialAndADeathTakeTheDelayToo(t *testing.T) {
	inBubble(t, func(t *testing.T, n *Network) {
		near, _ := pair(t, n)
		n.SetDelay("a", "b", 10*time.Millisecond)
		n.SetDelay("b", "a", 30*time.Millisecond)
		start := time.Now()
		second, err := n.hosts["a"].DialContext(t.Context(), "tcp", "b:80")
		if err != nil || time.Since(start) != 40*time.Millisecond {
			t.Fatalf("dial: %v after %s", err, time.Since(start))
		}
		start = time.Now()
		n.hosts["b"].Kill()
		if _, err := second.Write(make([]byte, 2*longWindow)); errno(err) != "broken pipe" {
			t.Errorf("a write that waits: %v", err)
		}
		expectAt(t, near, start, "reset", 30*time.Millisecond)
	})
}

func TestAStallEndsByItself(t *testing.T) {
	inBubble(t, func(t *testing.T, n *Network) {
		near, far := pair(t, n)
		start := time.Now()
		n.Stall("a", "b", time.Second)
		send(t, near, "late")
		expectAt(t, far, start, "late", time.Second)
		send(t, near, "prompt")
		expectAt(t, far, start, "prompt", time.Second)
	})
}

func TestAHostWithClosedPortsStillCallsOthers(t *testing.T) {
	inBubble(t, func(t *testing.T, n *Network) {
		near, far := pair(t, n)
		atB := arrivals(far)
		n.ClosePorts("a")
		send(t, near, "outgoing")
		expect(t, "on a connection that the host has opened", arrived(atB), "outgoing")

		n.ClosePorts("b")
		send(t, near, "incoming")
		expect(t, "at a closed port", arrived(atB))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := n.hosts["a"].DialContext(ctx, "tcp", "b:80"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("dial to a closed port: %v", err)
		}
		if _, err := n.hosts["b"].DialContext(t.Context(), "tcp", "b:80"); err != nil {
			t.Errorf("dial of the host to itself: %v", err)
		}
		n.Heal()
		expect(t, "afterwards", arrived(atB), "incoming")
	})
}

func TestAPowerFailureIsSilentUntilTheHostReturns(t *testing.T) {
	inBubble(t, func(t *testing.T, n *Network) {
		near, far := pair(t, n)
		atA := arrivals(near)
		n.hosts["b"].PowerOff()
		if _, err := io.WriteString(far, "x"); err == nil {
			t.Error("a host without power has sent data")
		}
		send(t, near, "x")
		expect(t, "without power", arrived(atA))
		n.Attach("b")
		expect(t, "after the boot", arrived(atA), "reset")
	})
}

// Without the wait of ForTest, the bubble panics.
func TestABubbleOutlastsWhatStillSleeps(t *testing.T) {
	var dialed error
	inBubble(t, func(_ *testing.T, n *Network) {
		a := n.Attach("a")
		n.Attach("b")
		n.Stall("a", "b", 30*time.Second)
		go func() { _, dialed = a.DialContext(context.Background(), "tcp", "b:80") }()
		synctest.Wait()
	})
	if !errors.Is(dialed, syscall.ENETDOWN) {
		t.Errorf("the dial has ended with %v", dialed)
	}
}

func TestOnlyABubbleHasVirtualTime(t *testing.T) {
	if InBubble() {
		t.Error("the real time is taken for virtual, so each test would wait a minute")
	}
}
