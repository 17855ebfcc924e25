package clusterkit

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/addresses"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/admission"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/companion"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
)

// ObserveMaps registers f to be called with every map that this node applies.
// Watch skips maps that were replaced before they were read. Call ObserveMaps
// before Start; f must not block.
func (ck *ClusterKit) ObserveMaps(f func(m *Map)) {
	published := ck.state.Published
	ck.state.Published = func(prev, next *Map) {
		published(prev, next)
		f(next)
	}
}

// TakeSnapshot makes a Raft snapshot and deletes almost all of the log before
// it. So other nodes have to be sent the snapshot.
func (ck *ClusterKit) TakeSnapshot() error {
	r := ck.addressBook.Raft.Load()
	config := r.ReloadableConfig()
	config.TrailingLogs = 1
	if err := r.ReloadConfig(config); err != nil {
		return err
	}
	return r.Snapshot().Error()
}

// HasServer reports whether this node's Raft configuration has the server.
func (ck *ClusterKit) HasServer(raftID string) bool {
	for _, server := range ck.addressBook.Servers() {
		if string(server.ID) == raftID {
			return true
		}
	}
	return false
}

// These functions are for the tests of package clusterkit_test.
var (
	Announced = announced
	HangDisk  = hangDisk
	RaftDB    = raftDB
)

// Internals are the parts of a node that the tests of package clusterkit_test look at.
type Internals struct {
	ck *ClusterKit

	AddressBook *addresses.Book
	Addresses   *addresses.File
	Dir         *datadir.Dir
	Hooks       *hooks.Runner
	// Process names this process in public. Only its companion knows Secret.
	Process, Secret string
}

// Inside returns the internals of a node.
func Inside(ck *ClusterKit) Internals {
	return Internals{
		ck: ck, AddressBook: ck.addressBook, Addresses: &ck.addresses, Dir: ck.dir,
		Hooks: ck.hooks, Process: ck.process, Secret: ck.secret,
	}
}

func (in Internals) Fail(err error) { in.ck.fail(err) }

func (in Internals) Joined(m *Map) bool { return in.ck.joined(m) }

func (in Internals) LogEnd() raftnode.LogEnd { return in.ck.logEnd() }

// Snapshot makes a Raft snapshot, and keeps the usual part of the log.
func (in Internals) Snapshot() error { return in.ck.addressBook.Raft.Load().Snapshot().Error() }

func (in Internals) Streams() *raftnode.Streams { return in.ck.net.streams }

// ManagesSessions reports whether the node does the work of the Raft leader.
func (in Internals) ManagesSessions() bool { return in.ck.controller.sessionManager.Load() != nil }

// SetVoterLoss sets how long a voter may be away. Call it before the start.
func (in Internals) SetVoterLoss(d time.Duration) { in.ck.controller.serverTimeouts.Loss = d }

// Proof returns what the companion of the node would send if the node ended.
func (in Internals) Proof() companion.Proof { return in.ck.briefing().Proof }

func (in Internals) ProcessEnded(ctx context.Context, report companion.Report) companion.Answer {
	return in.ck.processEnded(ctx, report)
}

func (in Internals) Propose(ctx context.Context, c state.Command) error { return in.ck.propose(ctx, c) }

func (in Internals) HandleAnnouncement(ctx context.Context, req admission.AnnounceRequest) error {
	_, err := in.ck.handleAnnouncement(ctx, req)
	return err
}

// IsOut reports whether a node has given up its session because of its links.
func IsOut(ck *ClusterKit) bool { return ck.links.State().Role().Out }

// Votes reports whether a server has a vote in this node's Raft configuration.
func Votes(ck *ClusterKit, raftID string) bool { return ck.addressBook.Votes(raft.ServerID(raftID)) }
