package backup

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// readTimeout is how long a node waits for the logs of one primary, or for more of a long answer.
	readTimeout = 1500 * time.Millisecond
	// maxBody is more than any question or answer between nodes takes. The largest is a [reading] that
	// ends with the largest log entry.
	maxBody = limits.MaxEntry + 8<<20
)

// cutEndpoint asks the primary of the first partition for a cut. The question is always true. The
// call waits for the [pacer], so it stays out of the lane for short calls.
var cutEndpoint = &peer.Endpoint[bool, api.Cut]{
	Method:           http.MethodPost,
	Path:             engine.Path + "backup/cut",
	Question:         peer.Gob[bool](),
	Answer:           peer.Gob[api.Cut](),
	EncodeError:      refuse,
	MaxQuestionBytes: maxBody,
	MaxAnswerBytes:   maxBody,
	Timeout:          cutTimeout,
	Lane:             peer.Bulk,
	ReadOnly:         true,
}

// logsEndpoint asks a primary for the changes in some ranges of its logs.
type logsEndpoint = peer.Endpoint[[]api.LogRange, reading]

var (
	// bulkLogs is for the calls that a backup may repeat as often as it likes.
	bulkLogs = newLogsEndpoint(peer.Bulk)
	// urgentLogs is for the calls of a cut. They must not queue behind the calls of clients.
	// The pacer allows only one at a time.
	urgentLogs = newLogsEndpoint(peer.Control)
	// binaryLogs is like bulkLogs, but is much cheaper and leaves out the versions of the changes.
	binaryLogs = inBinary(*bulkLogs)
)

// inBinary returns an endpoint that requests [kvwire.ChangesType]. Nodes of release 0.6.0 still respond in gob.
func inBinary(e logsEndpoint) *logsEndpoint {
	decodeGob := e.Answer.Decode
	e.Accept = kvwire.ChangesType
	e.Answer.Encode = func(r reading) ([]byte, error) { return message.EncodeChanges(r.Logs), nil }
	e.Answer.Decode = func(body []byte) (reading, error) {
		if logs, err := message.DecodeChanges(body); err == nil {
			return reading{Logs: logs}, nil
		}
		return decodeGob(body)
	}
	return &e
}

// logsFor returns the endpoint with the encoding that a request accepts.
func logsFor(r *http.Request) *logsEndpoint {
	if r.Header.Get("Accept") == kvwire.ChangesType {
		return binaryLogs
	}
	return bulkLogs
}

func newLogsEndpoint(lane peer.Lane) *logsEndpoint {
	return &logsEndpoint{
		Method:           http.MethodPost,
		Path:             engine.Path + "backup/logs",
		Question:         peer.Gob[[]api.LogRange](),
		Answer:           peer.Gob[reading](),
		EncodeError:      refuse,
		MaxQuestionBytes: maxBody,
		MaxAnswerBytes:   maxBody,
		Timeout:          readTimeout,
		LongAnswer:       true,
		Lane:             lane,
		ReadOnly:         true,
	}
}

// PeerRoutes adds the routes on which other nodes ask for cuts and logs.
func (s *Service) PeerRoutes(mux *http.ServeMux) {
	mux.Handle(cutEndpoint.Pattern(), cutEndpoint.Serve(s.serveCut))
	mux.Handle(leaseEndpoint.Pattern(), leaseEndpoint.Serve(s.serveLease))
	mux.Handle(followerLogs.Pattern(), followerLogs.Serve(s.serveFollowerLogs))
	mux.Handle(freezeEndpoint.Pattern(), freezeEndpoint.Serve(s.serveFreeze))
	mux.HandleFunc(bulkLogs.Pattern(), func(w http.ResponseWriter, r *http.Request) {
		logsFor(r).Serve(s.serveLogs).ServeHTTP(w, r)
	})
}

func (s *Service) serveCut(ctx context.Context, _ bool) (api.Cut, error) {
	if s.core.Cluster.Map() == nil {
		return api.Cut{}, errNoMap
	}
	return s.localCut(ctx)
}

func (s *Service) serveLogs(ctx context.Context, ranges []api.LogRange) (reading, error) {
	if s.core.Cluster.Map() == nil {
		return reading{}, errNoMap
	}
	return s.readLocal(ctx, ranges)
}

// refuse answers with the status 423 for [txn.ErrBehindLarge], and with 503 for every other error.
func refuse(w http.ResponseWriter, err error) {
	status := http.StatusServiceUnavailable
	if txn.IsBehindLarge(err) {
		status = http.StatusLocked
	}
	http.Error(w, err.Error(), status)
}

// remoteCut asks another node for a cut.
func (s *Service) remoteCut(ctx context.Context, primary *clusterkit.Node) (api.Cut, error) {
	cut, err := cutEndpoint.Call(ctx, s.core.Engine.Peers(), primary.IP, true)
	if peer.StatusOf(err) == http.StatusLocked {
		return cut, txn.ErrBehindLarge
	}
	return cut, nameNode(primary, err)
}

// share has the ranges of the partitions that one node leads.
type share = peer.Share[api.LogRange]

// byPrimary groups ranges, and leaves out those whose partitions have no primary.
func byPrimary(m *clusterkit.Map, ranges []api.LogRange) []share {
	shares, _ := peer.ByPrimary(m, ranges, func(r api.LogRange) int { return r.Partition })
	return shares
}

// readShares reads the shares on all their primaries at once. It returns the readings of the
// primaries that have answered, together with the errors of the others.
func (s *Service) readShares(ctx context.Context, endpoint *logsEndpoint, shares []share) ([]reading, error) {
	results := peer.AskPrimaries(ctx, shares, func(ctx context.Context, sh share) (reading, error) {
		if sh.Primary.ID == s.core.ID {
			ctx, cancel := context.WithTimeout(ctx, readTimeout)
			defer cancel()
			return s.readLocal(ctx, sh.Items)
		}
		answer, err := endpoint.Call(ctx, s.core.Engine.Peers(), sh.Primary.IP, sh.Items)
		return answer, nameNode(sh.Primary, err)
	})

	var readings []reading
	var failures []error
	for _, result := range results {
		if result.Err != nil {
			failures = append(failures, result.Err)
			continue
		}
		readings = append(readings, result.Answer)
	}
	return readings, errors.Join(failures...)
}

// nameNode adds the node to the error of a call, which may be nil.
func nameNode(node *clusterkit.Node, err error) error {
	switch {
	case err == nil:
		return nil
	case peer.StatusOf(err) != 0, errors.Is(err, peer.ErrMalformed):
		return fmt.Errorf("the node %s: %w", node.ID, err)
	default:
		return fmt.Errorf("the node %s does not answer", node.ID)
	}
}
