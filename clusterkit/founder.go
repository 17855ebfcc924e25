package clusterkit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/admission"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
)

// founder decides whether a node with Bootstrap creates the cluster. It does so only if
// a node at every address has answered that it has no cluster. A node that is down may know
// one, and so may a node whose name the DNS does not know yet.
//
// If several such nodes know each other, the one whose ID sorts first creates the
// cluster. The others give way permanently when they learn about it, either from a
// request or from an answer. A node answers requests before it sends its own, so of two
// nodes at least one learns about the other in time. The methods may be called
// concurrently.
type founder struct {
	// id is this node's server ID.
	id  string
	log *slog.Logger

	mu    sync.Mutex
	state founderState
}

type founderState int

const (
	// joins: this node has no Bootstrap, or has given way.
	joins founderState = iota
	mayBootstrap
	// bootstraps is final: this node creates the cluster.
	bootstraps
)

// newFounder returns the founder of a node. bootstrap allows it to create a cluster,
// and alone means that it has no address to ask.
func newFounder(id string, bootstrap, alone bool, log *slog.Logger) *founder {
	f := &founder{id: id, log: log}
	switch {
	case bootstrap && alone:
		f.state = bootstraps
	case bootstrap:
		f.state = mayBootstrap
	}
	return f
}

// candidate reports whether this node may still create a cluster.
func (f *founder) candidate() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state == mayBootstrap
}

// asked answers a join request while this node has no cluster.
func (f *founder) asked(req admission.JoinRequest) error {
	if asker := raftnode.ServerID(req.NodeID, req.Store); req.Bootstrap && sortsBefore(asker, f.id) {
		f.yield(asker + " creates it")
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch f.state {
	case bootstraps:
		return fmt.Errorf("%w: this node is creating the cluster", ErrNoLeader)
	case mayBootstrap:
		return httpapi.NoClusterError{Founder: f.id}
	default:
		return httpapi.NoClusterError{}
	}
}

// decide reports whether to create a cluster after a join attempt that found none.
func (f *founder) decide(attempt joinError) bool {
	allAnswered := true
	for i, reason := range attempt.reasons {
		answer, answered := errors.AsType[httpapi.NoClusterError](reason)
		switch {
		case answered && sortsBefore(answer.Founder, f.id):
			f.yield(answer.Founder + " creates it")
		case errors.Is(reason, ErrNoLeader):
			f.yield(attempt.addrs[i] + " knows a cluster")
		}
		allAnswered = allAnswered && answered
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.state == mayBootstrap && allAnswered {
		f.state = bootstraps
	}
	return f.state == bootstraps
}

// yield leaves the creation to another node, unless it is already decided.
func (f *founder) yield(reason string) {
	f.mu.Lock()
	yielded := f.state == mayBootstrap
	if yielded {
		f.state = joins
	}
	f.mu.Unlock()
	if yielded {
		f.log.Info("not creating a cluster", "reason", reason)
	}
}

// sortsBefore orders server IDs by node and then by store. No ID sorts before "", which
// is no server.
func sortsBefore(a, b string) bool {
	nodeA, storeA, _ := strings.Cut(a, "/")
	nodeB, storeB, _ := strings.Cut(b, "/")
	return a != "" && cmp.Or(cmp.Compare(nodeA, nodeB), cmp.Compare(storeA, storeB)) < 0
}

// enter tries to join once, and creates the cluster if that is up to this node.
func (ck *ClusterKit) enter(ctx context.Context) (bootstrapped bool, err error) {
	resp, err := ck.joiner(ctx).attempt(ctx)
	if ck.stopping.Load() {
		return false, ErrStopped
	}
	if err == nil {
		ck.founder.yield("accepted by a cluster")
		// A node with Bootstrap knows only now that it does not create the cluster.
		if err := ck.refuseLeftovers(); err != nil {
			return false, err
		}
		return false, ck.adopt(resp)
	}
	attempt, ok := errors.AsType[joinError](err)
	if !ok || !ck.founder.decide(attempt) {
		return false, err
	}
	err = ck.bootstrap()
	return err == nil, err
}

// bootstrapOrJoin starts a node without a Raft log. If the node has neither created nor
// joined a cluster when it returns, it continues in the background.
func (ck *ClusterKit) bootstrapOrJoin() (bootstrapped bool, err error) {
	id := ck.dir.Identity()
	switch {
	case id.Incarnation > 0:
		return false, datadir.LostRaftLog(ck.opts.DataDir)
	case id.Founder:
		err = ck.bootstrap()
		return err == nil, err
	case !ck.opts.Bootstrap || id.ClusterUUID != "":
		return false, ck.refuseLeftovers()
	}
	bootstrapped, err = ck.enter(ck.starting)
	if _, undecided := errors.AsType[joinError](err); undecided || errors.Is(err, fault.ErrNodeIDInUse) {
		ck.log.Info("no cluster created or joined yet, retrying", "error", err)
		return false, nil
	}
	return bootstrapped, err
}

// bootstrap creates the cluster, or continues after a crash. The decision is on disk
// before Raft has its first configuration, and that is there before the first command.
func (ck *ClusterKit) bootstrap() error {
	if !ck.dir.Identity().Founder {
		wanted := ck.opts.wanted
		wanted.PartitionCount = cmp.Or(wanted.PartitionCount, ck.opts.BootstrapPartitionCount)
		config, err := configWithDefaults(wanted)
		if err != nil {
			return err
		}
		if ck.opts.Grow {
			config = state.Growing(config)
		}
		if err := ck.dir.Update(func(id *datadir.Identity) {
			id.Founder, id.ClusterUUID, id.Protocol, id.Config = true, uuid.NewString(), protocol.Latest, &config
		}); err != nil {
			return err
		}
	}
	self := raft.Server{ID: raft.ServerID(ck.serverID()), Address: raft.ServerAddress(ck.addressBook.Self)}
	if err := ck.addressBook.Raft.Load().BootstrapCluster(raft.Configuration{Servers: []raft.Server{self}}).Error(); err != nil {
		return fault.DataDir("%q: Raft cannot be bootstrapped: %w", ck.opts.DataDir, err)
	}
	id := ck.dir.Identity()
	ck.log.Info("cluster created", "name", id.Config.ClusterName, "cluster", id.ClusterUUID)
	return nil
}

// Bootstrap returns the first command of the cluster that this node has created,
// or zero if it has created none.
func bootstrapCommand(d *datadir.Dir) state.Bootstrap {
	id := d.Identity()
	if !id.Founder || id.Config == nil {
		return state.Bootstrap{}
	}
	return state.Bootstrap{ClusterUUID: id.ClusterUUID, Protocol: id.Protocol, Config: *id.Config}
}
