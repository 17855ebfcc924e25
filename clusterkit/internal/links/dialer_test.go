package links

import (
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestResetReplacesOnlyWhatHasWaitedThroughTheOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		defer network.KillAll()
		network.UseBackoff()
		d := NewDialer(network.Attach("a").DialContext)
		for _, host := range []string{"b", "c"} {
			must(network.Attach(host).Listen("tcp", ":1"))
		}
		stuck := must(d.DialContext(t.Context(), "tcp", "b:1"))
		other := must(d.DialContext(t.Context(), "tcp", "c:1"))
		network.Cut("a", "b")
		dialled := make(chan net.Conn)
		go func() { dialled <- must(d.DialContext(t.Context(), "tcp", "b:1")) }()
		<-time.After(20 * time.Second)
		network.Heal()
		healed := time.Now()
		fresh := must(d.DialContext(t.Context(), "tcp", "b:1"))

		d.reset([]string{"b:1"}, healed.Add(-time.Second))
		repeated := <-dialled
		if waited := time.Since(healed); waited > 0 {
			t.Errorf("the pending dial has waited for %v", waited)
		}
		for _, conn := range []net.Conn{stuck, other, fresh, repeated} {
			if _, err := conn.Write([]byte("x")); (err != nil) != (conn == stuck) {
				t.Errorf("a write from %v to %v: %v", conn.LocalAddr(), conn.RemoteAddr(), err)
			}
			_ = conn.Close()
		}
		if len(d.uses) > 0 {
			t.Errorf("%d closed connections are still tracked", len(d.uses))
		}
	})
}

// Replication writes to the socket itself, which saves waking a thread.
func TestASocketStaysOne(t *testing.T) {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	conn := must(NewDialer(machine.TCP{}.DialContext).DialContext(t.Context(), "tcp", l.Addr().String()))
	defer conn.Close()
	if _, ok := conn.(syscall.Conn); !ok {
		t.Errorf("%T hides its socket", conn)
	}
}
