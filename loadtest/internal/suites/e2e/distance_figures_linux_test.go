package e2e

import (
	"context"
	"io"
	"net"
	"os"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/faults/wire"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/suites/harness"
)

// distantBytes is the size of the partition in TestDistantCopyFigures.
const distantBytes = 256 << 20

// TestDistantCopyFigures only measures. It copies one partition without a rate limit over links
// with a delay, in turns with a plain TCP stream of the same size over the same link.
//
//suite:network-bench
func TestDistantCopyFigures(t *testing.T) {
	if !*figures {
		t.Skip("this test only measures: use -figures")
	}
	if why := wire.Lacks(t.Context()); why != "" {
		t.Skip(why)
	}
	for _, roundTrip := range []time.Duration{25 * time.Millisecond, 80 * time.Millisecond, 160 * time.Millisecond} {
		t.Run(roundTrip.String(), func(t *testing.T) {
			ctx := harness.Within(t, 3*time.Minute)
			network, c := distantNodes(t, ctx, roundTrip)
			fillFirstNode(t, ctx, c, distantBytes/blobBytes)
			throttle(t, ctx, c, 0)

			plain := plainStreamRate(t, network, c.Nodes()[0], c.Nodes()[1])
			must(t, "start", c.Restart(ctx, 1))
			copied := copyRate(t, ctx, c.Nodes()[1])
			must(t, "wait", c.WaitInSync(ctx))
			t.Logf("copy %.1f MB/s, plain TCP %.1f MB/s: %.0f %%", copied/1e6, plain/1e6, 100*copied/plain)
		})
	}
}

// distantNodes prepares two nodes with one partition, each in a network namespace.
func distantNodes(t *testing.T, ctx context.Context, roundTrip time.Duration) (*wire.Network, *localcluster.Cluster) {
	t.Helper()
	network, err := wire.New(ctx, 1)
	must(t, "network", err)
	t.Cleanup(func() { must(t, "close", network.Close()) })
	c, err := localcluster.New(localcluster.Options{
		Binary: kvnode, Nodes: 2, Dir: t.TempDir(), JoinToken: identity.NewToken(),
		Env: append([]string{"ANONYMOUS=true"}, twoCopiesBySnapshot...),
		Place: func(id string) (localcluster.Place, error) {
			host, enter, err := network.Attach(ctx, id)
			return localcluster.Place{Host: host, Enter: enter}, err
		},
	})
	must(t, "cluster", err)
	t.Cleanup(func() {
		c.Close()
		harness.LogIfFailed(t, c)
	})
	must(t, "delay", network.Shape("node-1", "node-2", wire.Shape{Delay: roundTrip / 2}))
	must(t, "delay", network.Shape("node-2", "node-1", wire.Shape{Delay: roundTrip / 2}))
	return network, c
}

// copyRate returns the bytes per second of the snapshot that a node receives, from its first byte
// to its last.
func copyRate(t *testing.T, ctx context.Context, n *localcluster.Node) float64 {
	t.Helper()
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	began := time.Now()
	for end := began.Add(90 * time.Second); ; <-ticker.C {
		received := counted(t, ctx, n, `kvstore_migration_bytes_total{direction="in"}`)
		switch {
		case received == 0:
			began = time.Now()
		case received >= distantBytes:
			return distantBytes / time.Since(began).Seconds()
		}
		if time.Now().After(end) {
			t.Fatalf("%s has received %.0f of %d bytes as a snapshot", n.ID, received, distantBytes)
		}
	}
}

// plainStreamRate is like copyRate, for a new TCP connection between the namespaces of two nodes.
func plainStreamRate(t *testing.T, network *wire.Network, from, to *localcluster.Node) float64 {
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
		_, err := sender.Write(make([]byte, distantBytes))
		return err
	})
	_, err = io.CopyN(io.Discard, receiver, 1)
	must(t, "receive", err)
	began := time.Now()
	_, err = io.Copy(io.Discard, receiver)
	must(t, "receive", err)
	must(t, "send", sending.Wait())
	return distantBytes / time.Since(began).Seconds()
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
