package node

import (
	"context"
	"net"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// This file connects the node with package lock.

// OnLockWritten sets a function that receives each committed write of a lock, as soon as reads
// see it. The function must not block.
func (n *Node) OnLockWritten(f func(name string, deleted bool)) { n.lockWritten.Store(&f) }

// reportLocks reports the writes of locks in a committed entry.
func (n *Node) reportLocks(effects []effect.Effect) {
	for i := range effects {
		key, _ := command.ClientKey(effects[i].Key)
		if name, ok := command.LockName(key); ok {
			if f := n.lockWritten.Load(); f != nil {
				(*f)(string(name), effects[i].Kind == effect.Delete)
			}
		}
	}
}

// Remembers reports whether a replica has committed the answer to a request. The zero ID has none.
func (n *Node) Remembers(r *engine.Replica, id api.RequestID) (bool, error) {
	if id.Client == "" {
		return false, nil
	}
	state := committed{replica: own(r), task: task.New()}
	defer state.task.Close()
	item, err := state.Item(command.RememberedKey(id), command.Want{Latest: true})
	return item.Found && !item.Expired(n.clock.Now()), err
}

// Dial connects to another node.
func (n *Node) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return n.dial(ctx, network, address)
}
