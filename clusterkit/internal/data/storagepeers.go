package data

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/db/ledger"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// This file exchanges witnesses between the ledgers of the nodes, before they have sessions.

// evidenceCall returns a node's witnesses after the caller's positions.
var evidenceCall = raftnode.NewControlCall[ledger.Positions, ledger.Evidence]("/evidence")

// evidenceTimeout is how long a node that does not respond delays a registration.
const evidenceTimeout = 500 * time.Millisecond

// serveEvidence responds once this node has checked its own witnesses.
func (d *Data) serveEvidence(ctx context.Context, positions ledger.Positions) (ledger.Evidence, error) {
	l := d.ledger.Load()
	if l == nil {
		return nil, peer.Refuse(http.StatusNotFound, "this node has no ledger")
	}
	select {
	case <-l.Attempted():
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return follower.Detached(ctx, d.host.Load(), func() (ledger.Evidence, error) {
		return l.EvidenceAfter(ctx, positions), nil
	})
}

// behindPeers returns the IDs of the partitions in which another node has a confirmed write that this
// one lacks. It first waits for a Raft leader, so that a quorum can respond.
func (c *storageCheck) behindPeers(ctx context.Context, positions ledger.Positions) []string {
	if len(positions) == 0 || !c.awaitLeader(ctx) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, follower.StallTime)
	defer cancel()

	var mu sync.Mutex
	behind := map[string]bool{}
	report := func(partitionID string) {
		mu.Lock()
		defer mu.Unlock()
		behind[partitionID] = true
	}
	var checks wait.Group
	for _, server := range c.d.AddressBook.Servers() {
		if string(server.ID) != c.d.ServerID() {
			checks.Go(func() { c.ledger.Behind(ctx, c.fetchEvidence(ctx, server.ID, positions), report) })
		}
	}
	c.d.storageCalls.Go(func() { _ = checks.Wait(context.Background()) })
	_ = checks.Wait(ctx) // a read that hangs may outlast it

	mu.Lock()
	defer mu.Unlock()
	return slices.Sorted(maps.Keys(behind))
}

// awaitLeader returns false if the context ends first.
func (c *storageCheck) awaitLeader(ctx context.Context) bool {
	for {
		if id, _ := c.d.Leader(); id != "" {
			return true
		}
		if sleep.For(ctx, wait.MinRetry) != nil {
			return false
		}
	}
}

// fetchEvidence returns nil if the node is down or has no ledger.
func (c *storageCheck) fetchEvidence(ctx context.Context, server raft.ServerID, positions ledger.Positions) ledger.Evidence {
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	address, err := c.d.AddressBook.ServerAddr(server)
	if err != nil {
		return nil
	}
	evidence, _ := evidenceCall.Call(ctx, c.d.Ports.Client, string(address), positions)
	return evidence
}
