package membership

import (
	"context"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/offline"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// programTimeout is how long the other nodes have to say which program they run.
	programTimeout = 2 * time.Second
	// programInterval is the pause before they are asked again.
	programInterval = 250 * time.Millisecond
)

// upgradeFix ends each error about a cluster that is too old for this program.
const upgradeFix = "stop all nodes, then start this program on each (see docs/operate/upgrade.md)"

// hasOldData reports whether the node belongs to a cluster that has yet to skip to the latest
// protocol version, as far as its data directory knows.
func (ms *Membership) hasOldData() bool {
	id := ms.Dir.Identity()
	return id.ClusterUUID != "" && id.Protocol < protocol.OldestPeer
}

// CheckUpgrade returns an error if the node has old data, and either another node still runs an older
// program or the data cannot be converted. It writes nothing, so the old program can return.
func (ms *Membership) CheckUpgrade() error {
	if !ms.hasOldData() {
		return nil
	}
	if err := offline.CheckProtocol0(ms.Dir); err != nil {
		return err
	}
	dial := ms.Dialer.DialAny
	if offline.NeedsConversion(ms.Dir.Identity()) {
		dial = ms.Dialer.DialPlain // release 0.0.1 has no TLS
	}
	client := raftnode.NewGuestClient(transport.DialFunc(dial), ms.GreetingName())
	defer client.Close()
	var peers []string
	for server, addr := range ms.Addresses.Load() {
		peers = append(peers, raftnode.PeerAddr(server, addr))
	}
	return ms.refuseOlderPrograms(ms.Life.Starting(), client, peers)
}

// awaitSkip ends this node if an older program responds before the cluster has skipped to the latest
// protocol version. That finds the nodes that [Membership.CheckUpgrade] could not reach.
func (ms *Membership) awaitSkip() {
	if !ms.hasOldData() {
		return
	}
	ms.Log.Info("the data has an old protocol version, so this node serves once a quorum runs this program", "protocol", ms.Dir.Identity().Protocol)
	ctx := ms.Life.InCluster()
	for ms.Map() == nil {
		err := ms.refuseOlderPrograms(ctx, ms.Ports.Client, ms.peers())
		if err != nil && ms.Map() == nil {
			ms.Fail(err)
			return
		}
		if sleep.For(ctx, programInterval) != nil {
			return
		}
	}
}

// peers returns the current addresses of the Raft servers, as "serverID@host:port".
func (ms *Membership) peers() []string {
	var peers []string
	for _, server := range ms.AddressBook.Servers() {
		if peer, err := ms.AddressBook.ServerAddr(server.ID); err == nil {
			peers = append(peers, string(peer))
		}
	}
	return peers
}

// refuseOlderPrograms asks the other nodes in parallel, and returns an error if one runs an older program.
func (ms *Membership) refuseOlderPrograms(ctx context.Context, client *raftnode.Client, peers []string) error {
	ctx, cancel := context.WithTimeout(ctx, programTimeout)
	defer cancel()
	asked, ctx := errgroup.WithContext(ctx)
	for _, peer := range peers {
		server, addr := raftnode.SplitPeerAddr(peer)
		if server == ms.ServerID() {
			continue
		}
		asked.Go(func() error {
			if raftnode.ProgramAt(ctx, client, peer) != raftnode.ProgramOlder {
				return nil
			}
			return fmt.Errorf("%w: %s at %s runs an older release, and a cluster with protocol version %d cannot be upgraded node by node: %s",
				fault.ErrProtocol, raftnode.NodeIDOf(server), addr, ms.Dir.Identity().Protocol, upgradeFix)
		})
	}
	return asked.Wait()
}

// isFromOldCluster reports whether a join request was rejected because the cluster is too old. The fix
// in such an error is that of the old release, and is not meant for a new node.
func isFromOldCluster(err error) bool {
	return strings.Contains(err.Error(), "this program needs at least version") ||
		strings.Contains(err.Error(), "the node speaks protocol version") // release 0.0.1
}

func errOldCluster(joinAddr string) error {
	return fmt.Errorf("%w: the cluster at JoinAddr %s uses a protocol version before %d, so upgrade it before you add this node: %s",
		fault.ErrProtocol, joinAddr, protocol.OldestPeer, upgradeFix)
}

// Convert brings the control plane's files into today's format.
func (ms *Membership) Convert() error {
	if id := ms.Dir.Identity(); id.IsProtocol0() {
		ms.Log.Info("converting the Raft log of release 0.0.1", "dir", ms.Dir.Path)
	}
	return offline.ConvertProtocol0(ms.Dir)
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
