package controller

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// programTimeout is how long a server has to say which protocol version its program knows.
const programTimeout = 2 * time.Second

// serverProgram is a Raft server with its program.
type serverProgram struct {
	raft.Server
	program raftnode.Program
}

// skipOldProtocol brings a cluster whose protocol version is older than [protocol.OldestPeer]
// to the latest one. That happens after all nodes were stopped, and have returned with this
// program. The leader calls it before it grants any session.
//
// While an older program runs, the version stays, so that the older nodes can continue. Package
// membership then ends this node.
func (c *Controller) skipOldProtocol(ctx context.Context) error {
	from := c.State.Map().Protocol
	if from >= protocol.OldestPeer {
		return nil
	}
	if err := checkPrograms(c.askPrograms(ctx)); err != nil {
		return fmt.Errorf("leave protocol version %d: %w", from, err)
	}
	if _, err := c.Proposer.Apply(ctx, state.SkipToProtocol{Protocol: protocol.Latest}); err != nil {
		return fmt.Errorf("leave protocol version %d: %w", from, err)
	}
	c.Log.Info("the cluster has skipped to the latest protocol version, so no node can return to an older program", "old_protocol", from, "protocol", protocol.Latest)
	return nil
}

// checkPrograms returns an error if a server runs an older program, or if a quorum of the voters
// could still do so.
func checkPrograms(servers []serverProgram) error {
	var voters, current int
	for _, s := range servers {
		if s.program == raftnode.ProgramOlder {
			return fmt.Errorf("%s runs an older program", raftnode.NodeIDOf(string(s.ID)))
		}
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if s.program == raftnode.ProgramCurrent {
			current++
		}
	}
	if current <= voters/2 {
		return fmt.Errorf("only %d of %d voters are known to run this program", current, voters)
	}
	return nil
}

// askPrograms asks all Raft servers at once.
func (c *Controller) askPrograms(ctx context.Context) []serverProgram {
	ctx, cancel := context.WithTimeout(ctx, programTimeout)
	defer cancel()
	servers := c.AddressBook.Servers()
	answers := make([]serverProgram, len(servers))
	var asking sync.WaitGroup
	for i, s := range servers {
		asking.Go(func() { answers[i] = serverProgram{s, c.askProgram(ctx, s.ID)} })
	}
	asking.Wait()
	return answers
}

func (c *Controller) askProgram(ctx context.Context, id raft.ServerID) raftnode.Program {
	if id == c.serverID {
		return raftnode.ProgramCurrent
	}
	addr, err := c.AddressBook.ServerAddr(id)
	if err != nil {
		return raftnode.ProgramUnknown
	}
	return raftnode.ProgramAt(ctx, c.Ports.Client, string(addr))
}
