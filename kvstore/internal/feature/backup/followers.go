package backup

import (
	"context"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file reads changes that a primary lacks from its followers. After a migration, the log of the primary
// may begin at a recent snapshot. Committed entries are the same on all in-sync replicas.

// followerLogs asks any replica for the committed changes in its log.
var followerLogs = func() *logsEndpoint {
	e := *bulkLogs
	e.Path = engine.Path + "backup/follower-logs"
	return &e
}()

// replaceGone returns logs, unless a follower has changes of a range that is gone. It then returns only
// those, because the response may have no space for more. The client asks again for the rest.
func (s *Service) replaceGone(ctx context.Context, logs []api.LogChanges, ranges []api.LogRange) []api.LogChanges {
	gone := map[int]bool{}
	for _, l := range logs {
		gone[l.Partition] = l.Gone
	}
	for _, want := range ranges {
		if !gone[want.Partition] {
			continue
		}
		if found := s.askFollowers(ctx, want); len(found) > 0 {
			return found
		}
	}
	return logs
}

// askFollowers returns the first changes of a range from the first follower that has any.
func (s *Service) askFollowers(ctx context.Context, want api.LogRange) []api.LogChanges {
	m := s.core.Cluster.Map()
	partition := &m.Partitions[want.Partition]
	for _, member := range partition.InSync {
		node := m.Node(member.Node)
		if node == nil || !node.Alive || node.ID == partition.Primary {
			continue
		}
		var answer reading
		var err error
		if node.ID == s.core.ID {
			answer, err = s.serveFollowerLogs(ctx, []api.LogRange{want})
		} else {
			answer, err = followerLogs.Call(ctx, s.core.Engine.Peers(), node.IP, []api.LogRange{want})
		}
		if err == nil && len(answer.Logs) > 0 {
			return answer.Logs
		}
	}
	return nil
}

// serveFollowerLogs leaves out the ranges in which this node has no entries. Only the primary knows where a
// range ends, so each result says that there is more.
func (s *Service) serveFollowerLogs(_ context.Context, ranges []api.LogRange) (answer reading, err error) {
	if s.core.Cluster.Map() == nil {
		return answer, errNoMap
	}
	room := maxReadBytes
	for _, want := range ranges {
		r := s.core.Replicas.Replica(want.Partition)
		if r == nil || r.Head().LSN <= want.After.LSN {
			continue
		}
		if head := r.Head(); head.LSN < want.Through.LSN {
			want.Through = api.LogPosition(head) // the follower has not heard of that commit yet
		}
		log, err := readLog(r, want, s.core.Replicas.Clock().Now(), &room)
		if err == nil && log.Reached.LSN > want.After.LSN {
			log.More = true
			answer.Logs = append(answer.Logs, log)
		}
	}
	return answer, nil
}
