package companion

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// briefingInterval is how often the node checks whether its companion has to know
	// something new.
	briefingInterval = 100 * time.Millisecond
	// companionRetry is the time until a companion that has ended is replaced.
	companionRetry = 10 * time.Second
)

// Keeper is a node's side of the companions: it runs its own, and receives the reports of the others.
type Keeper struct {
	*local.Node
	Dialer *transport.Dialer
	Ports  *transport.Ports
	// Sessions returns nil while this node is not the Raft leader.
	Sessions func() *lease.Manager
	// Secret is known only to this process and its companion. Node.Process is its hash.
	Secret string
}

// Handle adds the control call for the reports.
func (k *Keeper) Handle(mux *http.ServeMux) {
	mux.Handle(ReportCall.Pattern(), ReportCall.Serve(func(ctx context.Context, report Report) (Answer, error) {
		return k.ProcessEnded(ctx, report), nil
	}))
}

// Run keeps a companion running and informed until this node stops.
func (k *Keeper) Run() {
	if parent.err != nil {
		k.Log.Warn("no companion process outlives this node in its container, so other nodes take over later after a crash", "error", parent.err)
	}
	for k.Life.Running().Err() == nil {
		c, err := Start()
		if err == nil {
			err = k.inform(c)
			c.Stop()
		}
		if k.Life.Running().Err() == nil {
			k.Log.Warn("there is no companion process for now: if this node crashes, others take over only when its lease has expired", "error", err)
			_ = sleep.For(k.Life.Running(), companionRetry)
		}
	}
}

// inform sends briefings to the companion until it fails or this node stops.
func (k *Keeper) inform(c *Companion) error {
	ticker := time.NewTicker(briefingInterval)
	defer ticker.Stop()
	for {
		if err := c.Tell(k.Briefing()); err != nil {
			return err
		}
		select {
		case <-ticker.C:
		case <-c.Ended():
			return errors.New("it has ended")
		case <-k.Life.Running().Done():
			return nil
		}
	}
}

// Briefing returns what the companion has to know now.
func (k *Keeper) Briefing() Briefing {
	b := Briefing{Proof: Proof{Node: k.ID, Secret: k.Secret}, Cluster: k.GreetingName()}
	if k.Dialer.Keyring != nil {
		b.Tokens = k.Dialer.Keyring.Tokens()
	}
	if sm := k.Sessions(); sm != nil {
		b.Proof.Term = sm.Term
	}
	for _, id := range k.AddressBook.Voters() {
		if addr, err := k.AddressBook.ServerAddr(id); err == nil && string(id) != k.ServerID() {
			// With an IP address, the report of a crash does not depend on DNS.
			server, hostPort := raftnode.SplitPeerAddr(string(addr))
			b.Voters = append(b.Voters, raftnode.PeerAddr(server, k.Dialer.Names.LastConnected(hostPort)))
		}
	}
	slices.Sort(b.Voters)
	return b
}

// ProcessEnded handles the proof that a process of another node has ended. The Raft leader
// ends its session. If the process itself was the leader, this node says whether it could
// replace it, and stands for election if it is asked to. A proof for another term or
// another process has no effect, so no late report disturbs a leader that is alive.
func (k *Keeper) ProcessEnded(ctx context.Context, report Report) Answer {
	proof := report.Proof
	process := ProcessID(proof.Secret)
	if sm := k.Sessions(); sm != nil {
		err := sm.EndProcess(ctx, proof.Node, process)
		return Answer{Settled: err == nil}
	}
	r := k.Raft()
	if _, open := state.SessionOf(k.Map(), proof.Node, process); !open || r == nil || r.State() != raft.Follower || r.CurrentTerm() != proof.Term || !k.Ports.Transport.MayStand() {
		return Answer{}
	}
	if report.Stand {
		k.Log.Info("the process of the Raft leader has ended, standing for election", "leader", proof.Node)
		k.Ports.Transport.Stand(ctx)
		return Answer{}
	}
	end := raftnode.LogEndOf(r, true)
	return Answer{Log: &end}
}
