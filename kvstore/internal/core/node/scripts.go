package node

import (
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// scripts is a call as the [command.Scripts] of its request.
type scripts call

func (c *scripts) Run(s *command.Script) (message.Reply, error) {
	if len(c.request.Commands) > 1 {
		c.by.Task.Yield() // many short scripts make a long request
	}
	return c.router.node.scripts.Run(c.by.Task, c.deadline, s)
}

// Admit is asked for each write of a script. So on a full disk, scripts can still read and delete.
func (c *scripts) Admit(o api.Op, key []byte) error {
	need := engine.ForData
	if o == api.OpExpire {
		need = engine.ForRewrites
	}
	part, err := c.router.Partition(key)
	if err != nil {
		return err
	}
	if err := c.router.node.CheckRoom(uint32(part), need); err != nil {
		return unavailable(err)
	}
	return nil
}
