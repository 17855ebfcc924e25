package clusterkit

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/companion"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

const (
	// briefingInterval is how often the node checks whether its companion has to know
	// something new.
	briefingInterval = 100 * time.Millisecond
	// companionRetry is the time until a companion that has ended is replaced.
	companionRetry = 10 * time.Second
)

// RunCompanion makes [Options.Companion] possible. Call it in the first line of main,
// because a companion is a process of the same program: there, RunCompanion does the work
// of the companion, and never returns. In all other processes it returns at once.
//
// In a container, the program would be process 1, and the container would end with it. So
// RunCompanion starts the program a second time, as a child that receives all signals. The
// first process becomes the companion, and ends with the exit code of the child.
func RunCompanion() { companion.Main() }

// runCompanion keeps a companion running and informed until this node stops.
func (ck *ClusterKit) runCompanion() {
	for ck.ctx.Err() == nil {
		c, err := companion.Start()
		if err == nil {
			err = ck.inform(c)
			c.Stop()
		}
		if ck.ctx.Err() == nil {
			ck.log.Warn("there is no companion process for now: if this node crashes, others take over only when its lease has expired", "error", err)
			_ = sleep.For(ck.ctx, companionRetry)
		}
	}
}

// inform sends briefings to the companion until it fails or this node stops.
func (ck *ClusterKit) inform(c *companion.Companion) error {
	ticker := time.NewTicker(briefingInterval)
	defer ticker.Stop()
	for {
		if err := c.Tell(ck.briefing()); err != nil {
			return err
		}
		select {
		case <-ticker.C:
		case <-c.Ended():
			return errors.New("it has ended")
		case <-ck.ctx.Done():
			return nil
		}
	}
}

func (ck *ClusterKit) briefing() companion.Briefing {
	b := companion.Briefing{Proof: companion.Proof{Node: ck.opts.NodeID, Secret: ck.secret}, Cluster: ck.greetingName()}
	if ck.identity != nil {
		b.Tokens = ck.identity.Tokens()
	}
	if sm := ck.controller.sessionManager.Load(); sm != nil {
		b.Proof.Term = sm.Term
	}
	for _, id := range ck.addressBook.Voters() {
		if addr, err := ck.addressBook.ServerAddr(id); err == nil && string(id) != ck.serverID() {
			// With an IP address, the report of a crash does not depend on DNS.
			server, hostPort := raftnode.SplitPeerAddr(string(addr))
			b.Voters = append(b.Voters, raftnode.PeerAddr(server, ck.names.LastConnected(hostPort)))
		}
	}
	slices.Sort(b.Voters)
	return b
}

// processEnded handles the proof that a process of another node has ended. The Raft leader
// ends its session. If the process itself was the leader, this node says whether it could
// replace it, and stands for election if it is asked to. A proof for another term or
// another process has no effect, so no late report disturbs a leader that is alive.
func (ck *ClusterKit) processEnded(ctx context.Context, report companion.Report) companion.Answer {
	proof := report.Proof
	process := companion.ProcessID(proof.Secret)
	if sm := ck.controller.sessionManager.Load(); sm != nil {
		err := sm.EndProcess(ctx, proof.Node, process)
		return companion.Answer{Settled: err == nil}
	}
	r := ck.addressBook.Raft.Load()
	if _, open := state.SessionOf(ck.Map(), proof.Node, process); !open || r == nil || r.State() != raft.Follower || r.CurrentTerm() != proof.Term || !ck.net.raft.MayStand() {
		return companion.Answer{}
	}
	if report.Stand {
		ck.log.Info("the process of the Raft leader has ended, standing for election", "leader", proof.Node)
		ck.net.raft.Stand(ctx)
		return companion.Answer{}
	}
	end := raftnode.LogEndOf(r, true)
	return companion.Answer{Log: &end}
}
