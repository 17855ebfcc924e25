package clusters_test

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/companion"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/controller"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/health"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/membership"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/proposal"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
)

// internals are the parts of a node that these tests look at.
type internals struct {
	*local.Node
	*companion.Keeper
	Hooks *hooks.Runner

	ck *clusterkit.ClusterKit
}

// part returns the private field of a node that points to a T.
func part[T any](ck *clusterkit.ClusterKit) *T {
	for _, field := range reflect.ValueOf(control.Of(ck)).Elem().Fields() {
		if field.Type() == reflect.TypeFor[*T]() {
			return (*T)(field.UnsafePointer())
		}
	}
	panic(fmt.Sprintf("a node has no %s", reflect.TypeFor[*T]()))
}

func inside(ck *clusterkit.ClusterKit) internals {
	return internals{Node: part[local.Node](ck), Keeper: part[companion.Keeper](ck), Hooks: part[hooks.Runner](ck), ck: ck}
}

// ObserveMaps registers f to be called with every map that this node applies.
// Watch skips maps that were replaced before they were read. Call ObserveMaps
// before Start; f must not block.
func (in internals) ObserveMaps(f func(m *clusterkit.Map)) {
	published := in.State.Published
	in.State.Published = func(prev, next *clusterkit.Map) {
		published(prev, next)
		f(next)
	}
}

// TakeSnapshot makes a Raft snapshot and deletes almost all of the log before
// it. So other nodes have to be sent the snapshot.
func (in internals) TakeSnapshot() error {
	r := in.Raft()
	config := r.ReloadableConfig()
	config.TrailingLogs = 1
	if err := r.ReloadConfig(config); err != nil {
		return err
	}
	return r.Snapshot().Error()
}

// HasServer reports whether this node's Raft configuration has the server.
func (in internals) HasServer(raftID string) bool {
	for _, server := range in.AddressBook.Servers() {
		if string(server.ID) == raftID {
			return true
		}
	}
	return false
}

func (in internals) Fail(err error) { part[membership.Membership](in.ck).Fail(err) }

func (in internals) LogEnd() raftnode.LogEnd { return part[membership.Membership](in.ck).LogEnd() }

// Snapshot makes a Raft snapshot, and keeps the usual part of the log.
func (in internals) Snapshot() error { return in.Raft().Snapshot().Error() }

func (in internals) Streams() *raftnode.Streams { return in.Ports.Streams }

// ManagesSessions reports whether the node does the work of the Raft leader.
func (in internals) ManagesSessions() bool { return in.Sessions() != nil }

// SetVoterLoss sets how long a voter may be away. Call it before the start.
func (in internals) SetVoterLoss(d time.Duration) {
	part[controller.Controller](in.ck).ServerTimeouts.Loss = d
}

// Proof returns what the companion of the node would send if the node ended.
func (in internals) Proof() companion.Proof { return in.Briefing().Proof }

func (in internals) Propose(ctx context.Context, c state.Command) error {
	return part[proposal.Proposer](in.ck).Submit(ctx, c)
}

func (in internals) HandleAnnouncement(ctx context.Context, req joining.AnnounceRequest) error {
	_, err := part[membership.Membership](in.ck).HandleAnnouncement(ctx, req)
	return err
}

// isOut reports whether a node has given up its session because of its links.
func isOut(ck *clusterkit.ClusterKit) bool { return part[health.Health](ck).Links.State().Role().Out }

// votes reports whether a server has a vote in this node's Raft configuration.
func votes(ck *clusterkit.ClusterKit, raftID string) bool {
	return inside(ck).AddressBook.Votes(raft.ServerID(raftID))
}

// announced returns the announcement of a server.
func announced(server string, incarnation, starts uint64, addr string) raftnode.Announcement {
	return raftnode.Announcement{Server: server, Incarnation: incarnation, Starts: starts, RaftAddr: addr}
}
