// Package membership brings a node into its cluster, and out of it. It knows nothing of the
// application's data.
//
//   - founder.go decides whether a new node creates the cluster. Otherwise join.go asks to be accepted,
//     at the addresses of joinaddr.go. Package controller accepts it on the leader.
//   - called.go keeps a first node that has lost its disk from running a second cluster.
//   - twin.go and claim.go keep two processes from running as one node.
//   - upgrade.go starts a node on old data, and keeps it out of a cluster that still runs an old release.
//   - announce.go finds the cluster while the node has no lease. majority.go and needed.go report who answers.
//   - rejoin.go brings back a directory that Raft has forgotten.
//   - removal.go removes and decommissions nodes.
package membership

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/controller"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/proposal"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Config is what the membership of a node needs.
type Config struct {
	*local.Node
	Dialer     *transport.Dialer
	Ports      *transport.Ports
	Proposer   *proposal.Proposer
	Controller *controller.Controller

	// Bootstrap and JoinAddrs come from the options. Wanted has the fields of their Config that are set.
	Bootstrap bool
	JoinAddrs []string
	Wanted    topology.Config
	// RandomPort is set if the system chooses the Raft port.
	RandomPort bool
	// DefaultLease stands in for the lease duration of a cluster that is not known yet.
	DefaultLease time.Duration
	// NewConfig returns the configuration of a cluster that this node creates.
	NewConfig func() (topology.Config, error)
	// CheckStorage returns why the application's storage keeps a new node from joining, or nil.
	CheckStorage func() error
}

// Membership is the relation of this node to its cluster. Its methods may be called concurrently.
type Membership struct {
	Config
	// VoteGate keeps this node from voting while its log may lack entries.
	VoteGate *raftnode.VoteGate

	founder *founder
	calls   calls
	// rollCall is the result of the last announcement. It is nil while this node has a lease.
	rollCall atomic.Pointer[rollCall]
	// departing is true while this node decommissions itself.
	departing atomic.Bool
}

// New returns the membership of a node that is not started yet.
func New(config Config) *Membership {
	ms := &Membership{Config: config}
	ms.calls.first = make(chan struct{})
	mayCreate := ms.Bootstrap && ms.ClusterUUID() == ""
	ms.founder = newFounder(ms.ServerID(), mayCreate, len(ms.joinAddrs()) == 0, ms.Log)
	ms.VoteGate = raftnode.NewVoteGate(raft.ServerID(ms.ServerID()), ms.Dir.Identity().Protocol, ms.AddressBook.Voters, ms.Registered)
	return ms
}

// Start starts the goroutines that keep the node in its cluster. Raft must be running.
func (ms *Membership) Start() {
	running := ms.Life.Running()
	ms.Life.Go(ms.announce)
	if !ms.awaitsSurvivors() {
		ms.Life.Go(func() { ms.VoteGate.Expire(running) })
	}
	maps := ms.Watch(running)
	ms.Life.Go(func() { ms.Addresses.Follow(maps) })
	ms.Life.Go(ms.awaitSkip)
	ms.Life.Go(ms.recordProtocol)
	ms.Life.Go(func() { ms.confirmDepartures(ms.Life.InCluster()) })
}

// Handle adds the control calls that any node answers.
func (ms *Membership) Handle(mux *http.ServeMux) {
	mux.Handle(joining.AnnounceCall.Pattern(), joining.AnnounceCall.Serve(ms.serveAnnounce))
	mux.Handle(raftnode.ProcessCall.Pattern(), raftnode.ProcessCall.Serve(ms.serveProcess))
}

// serveAnnounce sends an error in the response, with its code.
func (ms *Membership) serveAnnounce(ctx context.Context, req joining.AnnounceRequest) (joining.AnnounceResponse, error) {
	resp, err := ms.HandleAnnouncement(ctx, req)
	if err != nil {
		resp = joining.AnnounceResponse{Code: fault.CodeOf(err), Message: err.Error()}
	}
	return resp, nil
}

func (ms *Membership) serveProcess(context.Context, peer.None) (string, error) {
	return ms.Process, nil
}

// Admit answers the join request of another node.
func (ms *Membership) Admit(ctx context.Context, req joining.JoinRequest) (joining.JoinResponse, error) {
	if ms.ClusterUUID() == "" {
		return joining.JoinResponse{}, ms.founder.asked(req)
	}
	return ms.Controller.Admit(ctx, req)
}

// awaitsSurvivors reports whether the node has had no session since its recovery. It then votes
// only when all survivors have said where their logs end, so that the newest map wins.
func (ms *Membership) awaitsSurvivors() bool {
	return slices.Contains(ms.Dir.Identity().Processes, state.RecoveredProcess)
}

// Fail marks this node as unable to be part of the cluster, and closes Done. It does
// not block, because the state machine calls it.
func (ms *Membership) Fail(err error) {
	switch turnedAway := errors.Is(err, fault.ErrJoinRefused) && !errors.Is(err, fault.ErrNodeIDInUse) && !errors.Is(err, fault.ErrProtocol); {
	case turnedAway && ms.departing.Load():
		err = fault.ErrLeft
		ms.Log.Info("this node has left the cluster")
	case turnedAway && ms.Session.Incarnation.Load() != 0 && !strings.Contains(err.Error(), lostReason):
		err = removedError{refusal: err}
		ms.Log.Info("this node was removed from the cluster", "reason", err)
	default:
		ms.Log.Error("this node cannot be part of the cluster", "error", err)
	}
	ms.Life.Fail(err)
}

// removedError ends a node that learns of its removal from a refusal. It matches both ErrLeft and
// the refusal, but does not read like a failure.
type removedError struct{ refusal error }

func (e removedError) Error() string {
	// The text of the refusal may begin with the node that has sent it.
	_, reason, _ := strings.Cut(e.refusal.Error(), fault.ErrJoinRefused.Error())
	return fault.ErrLeft.Error() + reason
}

func (e removedError) Unwrap() []error { return []error{fault.ErrLeft, e.refusal} }

// Warnings reports another cluster that calls for this node, and cannot stop it. The node must have
// joined in the map.
func (ms *Membership) Warnings(m *topology.Map) []string {
	switch {
	case !ms.Ports.Streams.ClaimedByAnotherCluster():
		return nil
	case m.RecoveredFrom != "":
		return []string{"another cluster expects this node at this address, so a node that was lost before the recovery has probably restarted: " +
			"stop that node, because it could re-form the old cluster with other lost nodes (split brain)"}
	default:
		return []string{"another cluster expects this node at this address: stop the nodes of the cluster that you no longer use"}
	}
}
