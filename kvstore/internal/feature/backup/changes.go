package backup

import (
	"context"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

const (
	// changesTimeout limits a request for changes. kvctl gives each attempt six seconds.
	changesTimeout = 5 * time.Second
	// maxPrimaries limits the primaries that contribute to one answer.
	maxPrimaries = 4
	// maxAnswerBytes limits the changes in an answer that has those of several primaries. Each of them may
	// send a large value, and kvctl reads at most 64 MiB of JSON.
	maxAnswerBytes = limits.MaxEntry
)

// changes returns the first changes in some of the ranges. It reads those of other nodes from the endpoint.
func (s *Service) changes(ctx context.Context, endpoint *logsEndpoint, req api.ChangesRequest) (answer api.ChangesAnswer, err error) {
	m := s.core.Cluster.Map()
	if m == nil {
		return answer, errNoMap
	}
	if err := checkRanges(req.Logs, len(m.Partitions)); err != nil {
		return answer, err
	}
	ctx, cancel := context.WithTimeout(ctx, changesTimeout)
	defer cancel()
	retries := s.core.Engine.Retries(ctx)
	for retries.Next() {
		reason := errNoPrimary(m, req.Logs[0].Partition)
		shares := byPrimary(s.core.Cluster.Map(), req.Logs)
		for some := range slices.Chunk(shares, maxPrimaries) {
			answers, err := s.readShares(ctx, endpoint, some)
			answer.Logs = s.replaceGone(ctx, logsThatFit(answers), req.Logs)
			keepSelected(answer.Logs, req)
			if len(answer.Logs) > 0 && !req.Pieces {
				return withoutPieces(answer)
			}
			if len(answer.Logs) > 0 {
				return answer, nil
			}
			if err != nil {
				reason = err
			}
		}
		retries.Again(&peer.NotExecuted{Cause: reason})
	}
	return answer, api.Errorf(api.CodeUnavailable, "%v", retries.Err())
}

// logsThatFit returns the logs of the first reading, and of the others for which an answer has room. The
// client asks again for the rest.
func logsThatFit(readings []reading) (logs []api.LogChanges) {
	total := 0
	for _, r := range readings {
		size := r.size()
		if total == 0 || total+size <= maxAnswerBytes {
			logs = append(logs, r.Logs...)
			total += size
		}
	}
	return logs
}

// withoutPieces returns the answer for a client that knows only strings. Pages alone are no loss to
// it, because a collection changes only together with its head.
func withoutPieces(answer api.ChangesAnswer) (api.ChangesAnswer, error) {
	for i := range answer.Logs {
		log := &answer.Logs[i]
		for _, c := range log.Changes {
			if c.Type != "" {
				return api.ChangesAnswer{}, api.Errorf(api.CodeConflict,
					"pieces: it is not set, and the key %.100q is a %s, which the backup would lose: repeat it with the kvctl of the cluster's release", c.Key, c.Type)
			}
		}
		log.Changes = slices.DeleteFunc(log.Changes, func(c api.Change) bool { return c.Piece != nil })
	}
	return answer, nil
}

func checkRanges(ranges []api.LogRange, partitions int) error {
	if len(ranges) == 0 {
		return api.Errorf(api.CodeBadRequest, "logs: it is empty: name at least one partition")
	}
	named := make([]bool, partitions)
	for i, r := range ranges {
		switch {
		case r.Partition < 0 || r.Partition >= partitions:
			return api.Errorf(api.CodeBadRequest, "logs[%d].partition: %d is out of range, use 0 to %d", i, r.Partition, partitions-1)
		case named[r.Partition]:
			return api.Errorf(api.CodeBadRequest, "logs[%d].partition: %d is named twice: use one range for each partition", i, r.Partition)
		case r.After == api.LogPosition{} && r.Through != api.LogPosition{}:
			return api.Errorf(api.CodeBadRequest, "logs[%d].after: it is missing: set it, or leave out through", i)
		}
		named[r.Partition] = true
	}
	return nil
}
