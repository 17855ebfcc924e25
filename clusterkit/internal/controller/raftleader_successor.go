package controller

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
)

// Healthiest returns the Raft servers whose nodes are not degraded, or all if there is none.
func Healthiest[ID ~string](servers []ID, set degraded.Set) []ID {
	healthy := slices.DeleteFunc(slices.Clone(servers), func(server ID) bool { return set.Has(raftnode.NodeIDOf(string(server))) })
	if len(healthy) == 0 {
		return servers
	}
	return healthy
}

// TransferTo transfers the Raft leadership to a voter.
func (l *Leadership) TransferTo(ctx context.Context, book *raftnode.AddressBook, to raft.ServerID) error {
	addr, err := book.ServerAddr(to)
	if err != nil {
		return err
	}
	r := book.Raft.Load()
	begin := func() raft.Future { return r.LeadershipTransferToServer(to, addr) }
	if err := l.Await(ctx, r, begin); err != nil {
		return fmt.Errorf("transfer the Raft leadership to %s: %w", to, err)
	}
	return nil
}
