package membership

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/protocol0"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
)

// CheckConversion returns an error if a directory of release 0.0.1 cannot be converted, or
// if that release still runs on another node. It writes nothing, so the old program can return.
func (ms *Membership) CheckConversion() error {
	if !protocol0.Pending(ms.Dir.Identity()) {
		return nil
	}
	if err := protocol0.Check(ms.Dir); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ms.Life.Starting(), searchMoved.total)
	defer cancel()
	client := raftnode.NewGuestClient(transport.DialFunc(ms.Dialer.DialPlain), ms.GreetingName())
	defer client.Close()
	var asked errgroup.Group
	for server, addr := range ms.Addresses.Load() {
		asked.Go(func() error {
			if _, err := raftnode.ProcessAt(ctx, client, server, addr); errors.Is(err, raftnode.ErrUnconverted) {
				return errOldRelease(raftnode.NodeIDOf(server) + " at " + addr)
			}
			return nil
		})
	}
	return asked.Wait()
}

func errOldRelease(node string) error {
	return fmt.Errorf("%w: %s runs release 0.0.1, which cannot work with this program: "+
		"stop all nodes, then start the new program on each, with its old data (see docs/operate/upgrade.md)", fault.ErrProtocol, node)
}

// Convert brings the control plane's files into today's format.
func (ms *Membership) Convert() error {
	if id := ms.Dir.Identity(); id.IsProtocol0() {
		ms.Log.Info("converting the Raft log of release 0.0.1", "dir", ms.Dir.Path)
	}
	return protocol0.Convert(ms.Dir)
}

// recordProtocol records the protocol version of the cluster in the data directory. An older
// program then refuses to start there, and does not read data in formats that it may not
// know.
func (ms *Membership) recordProtocol() {
	for m := range ms.Watch(ms.Life.Running()) {
		if m.Protocol <= ms.Dir.Identity().Protocol {
			continue
		}
		if err := ms.Dir.Update(func(id *datadir.Identity) { id.Protocol = m.Protocol }); err != nil {
			ms.Log.Warn("cannot record the protocol version of the cluster", "error", err)
		}
	}
}
