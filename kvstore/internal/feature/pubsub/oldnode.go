package pubsub

import (
	"context"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
)

// A node of release 0.3.0 knows neither permits nor fences. This file has what the other nodes do for it
// during an upgrade.

// isOld reports whether a node runs such a release.
func isOld(n *clusterkit.Node) bool { return n.Protocol < protocol.Permits }

// oldLogs is the part of the answer to [oldLogsEndpoint] that a fence needs.
type oldLogs struct{ Logs []api.LogChanges }

// oldLogsEndpoint is the route on which release 0.3.0 reads logs for a backup. Asked for no position, the
// primary waits until its whole log is committed, and returns the end.
var oldLogsEndpoint = peer.Endpoint[[]api.LogRange, oldLogs]{
	Method:           http.MethodPost,
	Path:             engine.Path + "backup/logs",
	Question:         peer.Gob[[]api.LogRange](),
	Answer:           peer.Gob[oldLogs](),
	MaxQuestionBytes: maxFenceBytes,
	MaxAnswerBytes:   maxFenceBytes,
	// The primary gives up after 1.5 s, and then answers for the other partitions.
	Timeout:  deliverTimeout,
	Lane:     peer.Bulk,
	ReadOnly: true,
}

// askOldPrimary takes step 2 of a [fence] on an old node. It returns only logs that are committed.
func askOldPrimary(ctx context.Context, c *core.Core, share peer.Share[int]) (logEnds, error) {
	var ranges []api.LogRange
	for _, partition := range share.Items {
		ranges = append(ranges, api.LogRange{Partition: partition})
	}
	ctx, cancel := whileAlive(ctx, c, share.Primary)
	defer cancel()
	answer, err := oldLogsEndpoint.Call(ctx, c.Engine.Peers(), share.Primary.IP, ranges)
	ends := logEnds{}
	for _, log := range answer.Logs {
		ends[log.Partition] = replica.LogEnd{Epoch: log.Reached.Epoch, Last: log.Reached.LSN, Committed: log.Reached.LSN}
	}
	return ends, err
}

// forOldNode returns the announcement for an old node. That node runs no fence for the unknown outcomes
// of this one. So each progress of this node's fence reaches it as another loss, which closes its subscribers.
func (a *announced) forOldNode(current announcement) announcement {
	return announcement{Number: current.Number, Channels: current.Channels, LostAt: max(a.lostAt, a.fencedAt)}
}
