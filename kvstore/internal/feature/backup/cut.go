// Package backup lets a backup have the store at one moment. A cut is the position that the log of each
// partition had at a moment when no transaction was half done. A backup copies each partition at another
// time, and then applies the changes in its log up to one cut.
//
// The nodes store nothing for a backup, so any node serves any of its requests, also after a failover.
// The lease of a continuous backup is only in memory, and its writer acquires it again from a new primary.
package backup

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// Service serves the cuts and changes of one node. Its errors are those of package api.
type Service struct {
	feature.Base

	core   *core.Core
	pacer  *pacer
	leases leaseTable
}

// New returns the service of a node.
func New(c *core.Core) *Service {
	return &Service{core: c, pacer: newPacer()}
}

const (
	// cutTimeout is how long a request waits for a cut.
	cutTimeout = 5 * time.Second
	// largeTimeout is how long it waits for large requests. That ends earlier, so that the client learns
	// the reason, and asks again.
	largeTimeout = 3 * time.Second
)

var errNoMap = api.Errorf(api.CodeUnavailable, "this node has no cluster map yet: retry, or use another node")

var errLargeRuns = api.Errorf(api.CodeUnavailable, "no cut between transactions was taken, because a large request is running: retry at once").
	With("reason", api.ReasonBehindLarge)

func errNoPrimary(m *clusterkit.Map, partition int) error {
	return fmt.Errorf("%s has no primary that serves", m.Partitions[partition].ID)
}

// Cut returns a cut that was taken during the call. The primary of the first partition takes all
// cuts, so that one [pacer] limits the pauses of the whole cluster.
func (s *Service) Cut(ctx context.Context) (c api.Cut, err error) {
	ctx, cancel := context.WithTimeout(ctx, cutTimeout)
	defer cancel()
	if s.core.Cluster.Map() == nil {
		return c, errNoMap
	}
	wait := feature.NewLargeWait(largeTimeout)
	route := s.core.Engine.Route(ctx, 0)
	for route.Next() {
		if route.Replica != nil {
			c, err = s.localCut(ctx)
		} else {
			c, err = s.remoteCut(ctx, route.Primary)
		}
		if err == nil {
			return c, nil
		}
		if txn.IsBehindLarge(err) && wait.Ended() {
			return api.Cut{}, errLargeRuns
		}
		route.Again(&peer.NotExecuted{Cause: err})
	}
	return api.Cut{}, api.Errorf(api.CodeUnavailable, "no cut was taken: %v", route.Err())
}

// localCut takes a cut, or shares one with other callers.
func (s *Service) localCut(ctx context.Context) (api.Cut, error) {
	// Writes must not wait for a primary that is already known to be missing.
	began := time.Now()
	if _, err := s.logEnds(ctx, bulkLogs); err != nil {
		return api.Cut{}, err
	}
	limit := freezeLimit(time.Since(began))
	return s.pacer.do(ctx, s.core.Router.HoldLarge, func() (api.Cut, error) {
		if s.core.Cluster.Map().Protocol < protocol.OrderedCuts {
			return s.takeUnorderedCut(ctx)
		}
		return s.takeCut(ctx, limit)
	})
}

// takeCut pauses transactions, and meanwhile freezes the logs for at most limit.
func (s *Service) takeCut(ctx context.Context, limit time.Duration) (api.Cut, error) {
	var cut api.Cut
	err := s.core.Router.BetweenTransactions(ctx, func(ctx context.Context) (err error) {
		cut, err = s.endsAtOneMoment(ctx, limit)
		return err
	})
	if err != nil {
		return api.Cut{}, err
	}
	cut.Positions, err = s.awaitCommit(ctx, cut.Positions)
	if err != nil {
		return api.Cut{}, err
	}
	cut.Mark = rand.Text()
	return cut, nil
}

// logEnds returns the last committed position of each partition.
func (s *Service) logEnds(ctx context.Context, endpoint *logsEndpoint) ([]api.LogPosition, error) {
	m := s.core.Cluster.Map()
	ranges := make([]api.LogRange, len(m.Partitions))
	for i := range ranges {
		ranges[i].Partition = i
	}
	answers, err := s.readShares(ctx, endpoint, byPrimary(m, ranges))
	positions := make([]api.LogPosition, len(ranges))
	for _, a := range answers {
		for _, l := range a.Logs {
			positions[l.Partition] = l.Reached
		}
	}
	missing := slices.Index(positions, api.LogPosition{})
	if missing >= 0 && err == nil {
		err = errNoPrimary(m, missing)
	}
	return positions, err
}
