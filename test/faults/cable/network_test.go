package cable

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// echo sends a byte on a new connection and reads it back.
func echo(ctx context.Context, address string) error {
	var d net.Dialer
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	c, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	if _, err := c.Write([]byte{7}); err != nil {
		return err
	}
	_, err = c.Read(make([]byte, 1))
	return err
}

func TestNamespaces(t *testing.T) {
	need.Met(t, Lacks(t.Context()))
	n, err := New(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	host, enter, err := n.Attach(t.Context(), "a")
	if err != nil {
		t.Fatal(errors.Join(err, n.Close()))
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	address := net.JoinHostPort(host, "7777")
	server := exec.Command(enter[0], append(enter[1:], self)...)
	server.Env = append(os.Environ(), "ECHO_AT="+address)
	if err := server.Start(); err != nil {
		t.Fatal(errors.Join(err, n.Close()))
	}
	defer func() {
		_ = server.Process.Kill()
		_ = server.Wait()
		if err := n.Close(); err != nil {
			t.Error(err)
		}
		left, err := runIP(context.Background(), "netns", "list")
		if err != nil || strings.Contains(left, n.namespace("a")) {
			t.Errorf("the namespace is still there: %s, %v", left, err)
		}
	}()
	deadline := time.Now().Add(20 * time.Second)
	for err = echo(t.Context(), address); err != nil && time.Now().Before(deadline); {
		err = echo(t.Context(), address)
	}
	if err != nil {
		t.Fatalf("the machine does not reach the namespace: %v", err)
	}
	if err := n.Shape("a", "", Shape{Cut: true}); err != nil {
		t.Fatal(err)
	}
	if echo(t.Context(), address) == nil {
		t.Error("got an answer over a cut link")
	}
	if n.Mend() == 0 {
		t.Error("the cut dropped no packet")
	}
	if err := echo(t.Context(), address); err != nil {
		t.Errorf("mended: %v", err)
	}
	if err := n.Shape("a", "b", Shape{}); err == nil {
		t.Error("Shape succeeded for an unknown link")
	}
	before, _, err := n.Attach(t.Context(), "b")
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Detach(t.Context(), "b"); err != nil {
		t.Fatal(err)
	}
	if again, _, err := n.Attach(t.Context(), "b"); err != nil || again == before {
		t.Errorf("attached again at %s, %v", again, err)
	}
}

// TestSubnetIsTaken creates a network while another one is about to use the
// first free subnet: its device exists, but has no address yet.
func TestSubnetIsTaken(t *testing.T) {
	need.Met(t, Lacks(t.Context()))
	var other Network
	if err := other.findSubnet(t.Context()); err != nil {
		t.Fatal(err)
	}
	device, err := openTUN(fmt.Sprintf("kvnet%d-1", other.subnet))
	if err == nil {
		defer device.Close()
	} else if !errors.Is(err, syscall.EBUSY) { // another process has just taken it
		t.Fatal(err)
	}
	n, err := New(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	host, _, err := n.Attach(t.Context(), "a")
	if want := fmt.Sprintf("10.213.%d.2", n.subnet); err != nil || n.subnet == other.subnet || host != want {
		t.Errorf("the first namespace is at %s, %v, want %s", host, err, want)
	}
}
