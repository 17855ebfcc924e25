package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file finds the positions that all logs had at one moment. It freezes the logs, reads their ends
// twice, and then waits until these are committed.

// A freeze ends by itself after freezeRoundTrips times the last round trip to the primaries, within these
// bounds. The upper one is well below the two seconds of a pause.
const (
	freezeRoundTrips = 4
	minFreezeLimit   = 100 * time.Millisecond
	maxFreezeLimit   = time.Second
)

func freezeLimit(roundTrip time.Duration) time.Duration {
	return min(max(minFreezeLimit, freezeRoundTrips*roundTrip), maxFreezeLimit)
}

// freezeRequest freezes or thaws the logs of a node.
type freezeRequest struct {
	// Partitions are those whose log ends the response has.
	Partitions []int
	// Limit is the longest time of the freeze. 0 thaws the node.
	Limit time.Duration
}

// appendedEnds has the position of the last entry, committed or not, by partition.
type appendedEnds map[int]api.LogPosition

// freezeEndpoint uses the lane for short calls, because writes wait for it. The [pacer] limits its rate.
var freezeEndpoint = &peer.Endpoint[freezeRequest, appendedEnds]{
	Method:           http.MethodPost,
	Path:             engine.Path + "backup/freeze",
	Question:         peer.Gob[freezeRequest](),
	Answer:           peer.Gob[appendedEnds](),
	EncodeError:      refuse,
	MaxQuestionBytes: maxBody,
	MaxAnswerBytes:   maxBody,
	Timeout:          maxFreezeLimit,
	Lane:             peer.Control,
	ReadOnly:         true,
}

// serveFreeze reads the ends of the logs while the node is frozen. It leaves out the partitions that the
// node does not serve.
func (s *Service) serveFreeze(_ context.Context, req freezeRequest) (appendedEnds, error) {
	if s.core.Cluster.Map() == nil {
		return nil, errNoMap
	}
	if req.Limit > 0 {
		s.core.Replicas.Freeze(min(req.Limit, maxFreezeLimit))
	} else {
		defer s.core.Replicas.Thaw()
	}
	ends := appendedEnds{}
	for _, partition := range req.Partitions {
		r := s.core.Replicas.Replica(partition)
		if r == nil {
			continue
		}
		if end, serves := r.LogEnd(); serves {
			ends[partition] = api.LogPosition{Epoch: end.Epoch, LSN: end.Last}
		}
	}
	return ends, nil
}

// endsAtOneMoment returns one moment during the call, and where each log ended. The entries may not be
// committed, and a primary may be deposed without knowing it: [Service.awaitCommit] rules both out.
//
// Each log is read twice, and all first reads end before any second one begins. If no log has grown, all
// had these ends in between. The freeze only makes that likely.
func (s *Service) endsAtOneMoment(ctx context.Context, limit time.Duration) (api.Cut, error) {
	m := s.core.Cluster.Map()
	partitions := make([]int, len(m.Partitions))
	for i := range partitions {
		partitions[i] = i
	}
	shares, _ := peer.ByPrimary(m, partitions, func(partition int) int { return partition })

	ctx = context.WithoutCancel(ctx) // the thaw must follow, even if the client is gone
	before, freezeErr := s.sendFreeze(ctx, shares, limit, limit)
	moment := s.core.Engine.TimeOfDay().UTC()
	after, thawErr := s.sendFreeze(ctx, shares, 0, limit)
	if freezeErr != nil {
		return api.Cut{}, freezeErr
	}
	if thawErr != nil {
		return api.Cut{}, thawErr
	}

	positions := make([]api.LogPosition, len(partitions))
	for i := range positions {
		end, served := before[i]
		if !served {
			return api.Cut{}, errNoPrimary(m, i)
		}
		if end != after[i] {
			return api.Cut{}, fmt.Errorf("%s has changed during the cut", m.Partitions[i].ID)
		}
		positions[i] = end
	}
	return api.Cut{Positions: positions, Ordered: true, Time: moment}, nil
}

// sendFreeze sends a [freezeRequest] with a limit to all primaries at once.
func (s *Service) sendFreeze(ctx context.Context, shares []peer.Share[int], limit, timeout time.Duration) (appendedEnds, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	results := peer.AskPrimaries(ctx, shares, func(ctx context.Context, sh peer.Share[int]) (appendedEnds, error) {
		req := freezeRequest{Partitions: sh.Items, Limit: limit}
		if sh.Primary.ID == s.core.ID {
			return s.serveFreeze(ctx, req)
		}
		ends, err := freezeEndpoint.Call(ctx, s.core.Engine.Peers(), sh.Primary.IP, req)
		return ends, nameNode(sh.Primary, err)
	})
	all := appendedEnds{}
	var failures []error
	for _, result := range results {
		maps.Copy(all, result.Answer)
		failures = append(failures, result.Err)
	}
	return all, errors.Join(failures...)
}

// awaitCommit waits until each log is committed through its end, in the same epoch. That also proves that
// its primary had no successor when the end was read. It returns the positions of the cut.
func (s *Service) awaitCommit(ctx context.Context, ends []api.LogPosition) ([]api.LogPosition, error) {
	began := time.Now()
	retries := s.core.Engine.Retries(ctx)
	for retries.Next() {
		committed, err := s.logEnds(ctx, urgentLogs)
		if err != nil {
			return nil, err
		}
		positions, err := committedCut(s.core.Cluster.Map(), ends, committed, time.Since(began))
		if !errors.Is(err, errUncommitted) {
			return positions, err
		}
		retries.Again(&peer.NotExecuted{Cause: err})
	}
	return nil, retries.Err()
}

// stuckAfter is how long a cut waits for the commits of a partition with too few replicas. Some commit
// anyway, such as those of a cluster with one node.
const stuckAfter = time.Second

var errUncommitted = errors.New("its last writes are not committed yet")

// committedCut returns the cut for the ends of one moment, given the committed positions after some wait.
//
// A partition with too few replicas may never commit its last entries. The cut leaves those out, so that
// such a cluster can be backed up. No client has seen them, or got their acknowledgement.
func committedCut(m *clusterkit.Map, ends, committed []api.LogPosition, waited time.Duration) ([]api.LogPosition, error) {
	positions := make([]api.LogPosition, len(ends))
	for i, end := range ends {
		p := &m.Partitions[i]
		switch {
		case committed[i].Epoch != end.Epoch:
			return nil, fmt.Errorf("%s has changed its primary during the cut", p.ID)
		case committed[i].LSN >= end.LSN:
			positions[i] = end
		case waited >= stuckAfter && hasTooFewReplicas(m, p):
			positions[i] = committed[i]
		default:
			return nil, fmt.Errorf("%s: %w", p.ID, errUncommitted)
		}
	}
	return positions, nil
}

// hasTooFewReplicas reports whether fewer in-sync replicas of a partition are alive than its writes need.
func hasTooFewReplicas(m *clusterkit.Map, p *clusterkit.Partition) bool {
	alive := 0
	for _, member := range p.InSync {
		if node := m.Node(member.Node); node != nil && node.Alive {
			alive++
		}
	}
	return alive < m.Config.MinInSync
}
