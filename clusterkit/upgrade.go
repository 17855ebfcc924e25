package clusterkit

import (
	"context"
	"errors"
	"fmt"
	"net"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/protocol0"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
)

// CheckDataDir returns an error that matches [ErrDataDir] if this program does not know the
// format of a data directory. It writes nothing, and accepts a missing directory.
// [NewClusterKit] begins with the same check. Call it if you write into the directory earlier.
func CheckDataDir(path string) error {
	_, err := datadir.Read(path)
	return err
}

// Converted reports whether the cluster began with release 0.0.1, whose data directories
// [ClusterKit.Start] converts. A node that joins knows this before it has a map.
func (ck *ClusterKit) Converted() bool { return ck.dir.Converted() }

// greetingName returns the name of the cluster on connections between nodes, or "" while the
// cluster is unknown.
func (ck *ClusterKit) greetingName() string {
	name := ck.dir.Identity().ClusterUUID
	if name != "" && ck.Converted() {
		name += raftnode.ConvertedSuffix
	}
	return name
}

// checkConversion returns an error if a directory of release 0.0.1 cannot be converted, or
// if that release still runs on another node. It writes nothing, so the old program can return.
func (ck *ClusterKit) checkConversion() error {
	if !protocol0.Pending(ck.dir.Identity()) {
		return nil
	}
	if err := protocol0.Check(ck.dir); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ck.starting, searchMoved.total)
	defer cancel()
	client := raftnode.NewGuestClient(plainDialer{ck}, ck.greetingName())
	defer client.Close()
	var asked errgroup.Group
	for server, addr := range ck.addresses.Load() {
		asked.Go(func() error {
			if _, err := processAt(ctx, client, server, addr); errors.Is(err, raftnode.ErrUnconverted) {
				return errOldRelease(raftnode.NodeIDOf(server) + " at " + addr)
			}
			return nil
		})
	}
	return asked.Wait()
}

// plainDialer connects without TLS, which release 0.0.1 does not have.
type plainDialer struct{ ck *ClusterKit }

func (d plainDialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return d.ck.dial(ctx, network, addr)
}

func errOldRelease(node string) error {
	return fmt.Errorf("%w: %s runs release 0.0.1, which cannot work with this program: "+
		"stop all nodes, then start the new program on each, with its old data (see docs/operate/upgrade.md)", fault.ErrProtocol, node)
}

// convert brings the control plane's files into today's format.
func (ck *ClusterKit) convert() error {
	if id := ck.dir.Identity(); id.IsProtocol0() {
		ck.log.Info("converting the Raft log of release 0.0.1", "dir", ck.dir.Path)
	}
	return protocol0.Convert(ck.dir)
}

// recordProtocol records the protocol version of the cluster in the data directory. An older
// program then refuses to start there, and does not read data in formats that it may not
// know.
func (ck *ClusterKit) recordProtocol() {
	for m := range ck.Watch(ck.ctx) {
		if m.Protocol <= ck.dir.Identity().Protocol {
			continue
		}
		if err := ck.dir.Update(func(id *datadir.Identity) { id.Protocol = m.Protocol }); err != nil {
			ck.log.Warn("cannot record the protocol version of the cluster", "error", err)
		}
	}
}
