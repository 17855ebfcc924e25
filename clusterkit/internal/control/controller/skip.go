package controller

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/control/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/control/state"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
)

// programTimeout is how long a server has to say which protocol version its program knows.
const programTimeout = 2 * time.Second

// program is what a Raft server runs, compared with this node.
type program int

const (
	programUnknown program = iota // the server does not answer
	programOlder
	programCurrent // this node's protocol version, or a later one
)

// serverProgram is a Raft server with its program.
type serverProgram struct {
	raft.Server
	program program
}

// skipOldProtocol brings a cluster whose protocol version is older than [protocol.OldestPeer]
// to the latest one. That happens after all nodes were stopped, and have returned with this
// program. The leader calls it before it grants any session.
//
// While an older program runs, the version stays. The state machine then refuses to register
// this node, which ends it, and the older nodes continue.
func (c *Controller) skipOldProtocol(ctx context.Context) error {
	from := c.Map().Protocol
	if from >= protocol.OldestPeer {
		return nil
	}
	older, err := olderServers(c.askPrograms(ctx))
	if err != nil {
		return fmt.Errorf("leave protocol version %d: %w", from, err)
	}
	if len(older) > 0 {
		c.Log.Error("the cluster keeps its old protocol version, because other nodes run an older program", "protocol", from, "older_nodes", older)
		return nil
	}
	if _, err := c.Proposer.Apply(ctx, state.SkipToProtocol{Protocol: protocol.Latest}); err != nil {
		return fmt.Errorf("leave protocol version %d: %w", from, err)
	}
	c.Log.Info("the cluster has skipped to the latest protocol version, so no node can return to an older program", "old_protocol", from, "protocol", protocol.Latest)
	return nil
}

// maySkipProtocol reports whether this leader has yet to finish [Controller.skipOldProtocol].
// A registration must wait for that, because its refusal would end the node.
func (c *Controller) maySkipProtocol() bool {
	m := c.Map()
	return c.sessionManager.Load() == nil && (m == nil || m.Protocol < protocol.OldestPeer)
}

// olderServers returns the nodes that run an older program. It returns an error if it finds
// none, but a majority of the voters could still be such nodes.
func olderServers(servers []serverProgram) ([]string, error) {
	var older []string
	var voters, current int
	for _, s := range servers {
		if s.program == programOlder {
			older = append(older, raftnode.NodeIDOf(string(s.ID)))
		}
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if s.program == programCurrent {
			current++
		}
	}
	if len(older) == 0 && current <= voters/2 {
		return nil, fmt.Errorf("only %d of %d voters are known to run this program", current, voters)
	}
	return older, nil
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

func (c *Controller) askProgram(ctx context.Context, id raft.ServerID) program {
	if id == c.serverID {
		return programCurrent
	}
	addr, err := c.AddressBook.ServerAddr(id)
	if err != nil {
		return programUnknown
	}
	var latest int
	err = c.Ports.Client.Call(ctx, string(addr), raftnode.PathProtocol, struct{}{}, &latest)
	switch {
	case errors.Is(err, raftnode.ErrNoSuchCall): // releases up to 0.2.0
		return programOlder
	case err != nil:
		return programUnknown
	case latest < protocol.Latest:
		return programOlder
	default:
		return programCurrent
	}
}
