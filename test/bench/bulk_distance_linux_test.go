//go:build bench

package bench

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/test/faults/cable"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

var roundTrip = flag.Duration("round-trip", 80*time.Millisecond, "round-trip time between distant nodes")

// TestDistantMove drains a node over a link with a delay. The time includes all steps of the moves.
func TestDistantMove(t *testing.T) {
	// A node keeps 256 MiB of its log. So the smaller dataset moves as log entries, and the larger one as snapshots.
	for range rounds(3) {
		t.Run("small", func(t *testing.T) { measureDistantMove(t, datasetOfBytes(200*mib, 64<<10)) })
		t.Run("large", func(t *testing.T) { measureDistantMove(t, datasetOfBytes(400*mib, 64<<10)) })
	}
}

func measureDistantMove(t *testing.T, data harness.Dataset) {
	network := harness.NewNetwork(t, t.Context())
	c := startFilled(t, localcluster.Options{
		Nodes: 1, JoinToken: identity.NewToken(), Env: []string{"ANONYMOUS=true"},
		Place: func(id string) (localcluster.Place, error) {
			host, enter, err := network.Attach(t.Context(), id)
			if err == nil && id == "node-2" {
				// The delay must precede the first connection, because TCP remembers its shortest round trip.
				delay := cable.Shape{Delay: *roundTrip / 2}
				err = errors.Join(network.Shape("node-1", id, delay), network.Shape(id, "node-1", delay))
			}
			return localcluster.Place{Host: host, Enter: enter}, err
		},
	}, data)
	c.throttle(0)
	source := c.Nodes()[0]
	added := c.addPaused()

	baseline := plainStreamRate(t, network, source, added, data.Mebibytes())
	name := fmt.Sprintf("move %.0f MiB with a round trip of %v", data.Mebibytes(), *roundTrip)
	compare(t, name, data.Mebibytes()/c.drain(source), "MiB/s", "one TCP connection", baseline)
	t.Logf("%.0f MiB were sent, %.0f of them as snapshots", c.sentMiB(source), c.snapshotMiB(added))
}

// plainStreamRate returns the MiB per second of a new TCP connection between the namespaces of two nodes.
func plainStreamRate(t *testing.T, network *cable.Network, from, to *localcluster.Node, mebibytes float64) float64 {
	t.Helper()
	host, _, err := net.SplitHostPort(from.HTTPAddr)
	must(t, "address", err)
	listener := inNamespace(t, network.Namespace(from.ID), func() (net.Listener, error) {
		return net.Listen("tcp", net.JoinHostPort(host, "0"))
	})
	defer listener.Close()
	receiver := inNamespace(t, network.Namespace(to.ID), func() (net.Conn, error) {
		return net.Dial("tcp", listener.Addr().String())
	})
	defer receiver.Close()
	sender, err := listener.Accept()
	must(t, "accept", err)

	var sending errgroup.Group
	sending.Go(func() error {
		defer sender.Close()
		_, err := sender.Write(make([]byte, int(mebibytes*mib)))
		return err
	})
	_, err = io.CopyN(io.Discard, receiver, 1)
	must(t, "receive", err)
	began := time.Now()
	_, err = io.Copy(io.Discard, receiver)
	must(t, "receive", err)
	must(t, "send", sending.Wait())
	return mebibytes / time.Since(began).Seconds()
}

// inNamespace opens a socket in a network namespace.
func inNamespace[S any](t *testing.T, namespace string, open func() (S, error)) (socket S) {
	t.Helper()
	file, err := os.Open(namespace)
	must(t, "namespace", err)
	defer file.Close()
	runtime.LockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	must(t, "own namespace", err)
	defer own.Close()
	must(t, "enter "+namespace, unix.Setns(int(file.Fd()), unix.CLONE_NEWNET))
	socket, err = open()
	must(t, "leave "+namespace, unix.Setns(int(own.Fd()), unix.CLONE_NEWNET))
	runtime.UnlockOSThread() // a thread that ends takes the nodes with it that it has started
	must(t, "open a socket in "+namespace, err)
	return socket
}
