package membership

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

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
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
	// bootstraps is final: this node creates the cluster, unless another one calls for it.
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
func (f *founder) asked(req joining.JoinRequest) error {
	if asker := state.ServerID(req.NodeID, req.Store); req.Bootstrap && sortsBefore(asker, f.id) {
		f.yield(asker + " creates it")
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch f.state {
	case bootstraps:
		return fmt.Errorf("%w: this node is creating the cluster", fault.ErrNoLeader)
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
		case errors.Is(reason, fault.ErrNoLeader):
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
func (ms *Membership) enter(ctx context.Context) (bootstrapped bool, err error) {
	resp, err := ms.joiner(ctx).attempt(ctx)
	if ms.Life.IsStopping() {
		return false, fault.ErrStopped
	}
	if attempt, foundNone := errors.AsType[joinError](err); foundNone {
		creates := ms.ClusterUUID() == "" && ms.founder.decide(attempt)
		if creates {
			if err := ms.awaitCall(ctx); err != nil {
				return false, err
			}
		}
		// A node that its caller has accepted before asks it again, until it has registered.
		switch caller := ms.calls.cluster.Load(); {
		case caller != nil && (creates || *caller == ms.GreetingName()):
			resp, err = ms.joinCaller(ctx, *caller)
		case creates:
			return ms.create()
		}
	}
	if err != nil {
		return false, err
	}
	ms.founder.yield("accepted by a cluster")
	// A node with Bootstrap knows only now that it does not create the cluster.
	if err := ms.CheckStorage(); err != nil {
		return false, err
	}
	return false, ms.Adopt(resp)
}

// create creates the cluster after no other one has called.
func (ms *Membership) create() (bootstrapped bool, err error) {
	if ms.Life.IsStopping() {
		return false, fault.ErrStopped
	}
	if err := ms.checkOtherToken(); err != nil {
		return false, err
	}
	err = ms.bootstrap()
	return err == nil, err
}

// BootstrapOrJoin starts a node without a Raft log. If the node has neither created nor
// joined a cluster when it returns, it continues in the background.
func (ms *Membership) BootstrapOrJoin() (bootstrapped bool, err error) {
	id := ms.Dir.Identity()
	switch {
	case id.Incarnation > 0:
		return false, datadir.LostRaftLog(ms.DataDir)
	case id.Founder:
		err = ms.bootstrap()
		return err == nil, err
	case !ms.Bootstrap || id.ClusterUUID != "":
		return false, ms.CheckStorage()
	}
	bootstrapped, err = ms.enter(ms.Life.Starting())
	if _, undecided := errors.AsType[joinError](err); undecided || errors.Is(err, fault.ErrNodeIDInUse) || errors.Is(err, errCalled) {
		ms.Log.Info("no cluster created or joined yet, retrying", "error", err)
		return false, nil
	}
	return bootstrapped, err
}

// bootstrap creates the cluster, or continues after a crash. The decision is on disk
// before Raft has its first configuration, and that is there before the first command.
func (ms *Membership) bootstrap() error {
	if !ms.Dir.Identity().Founder {
		config, err := ms.NewConfig()
		if err != nil {
			return err
		}
		if err := ms.Dir.Update(func(id *datadir.Identity) {
			id.Founder, id.ClusterUUID, id.Protocol, id.Config = true, uuid.NewString(), protocol.Latest, &config
		}); err != nil {
			return err
		}
	}
	self := raft.Server{ID: raft.ServerID(ms.ServerID()), Address: raft.ServerAddress(ms.AddressBook.Self)}
	if err := ms.Raft().BootstrapCluster(raft.Configuration{Servers: []raft.Server{self}}).Error(); err != nil {
		return fault.DataDir("%q: Raft cannot be bootstrapped: %w", ms.DataDir, err)
	}
	id := ms.Dir.Identity()
	ms.Log.Info("cluster created", "name", id.Config.ClusterName, "cluster", id.ClusterUUID)
	return nil
}
