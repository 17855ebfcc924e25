package db

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
)

// pageRequest asks the primary of a partition for the first page of a span. The primary keeps no state
// between two requests.
type pageRequest struct {
	Partition int
	Span      appdata.Span
	Limits    appdata.ScanLimits
	// Wait limits the time on the primary.
	Wait time.Duration

	// expectedBytes is the most that the page probably has. It is not sent.
	expectedBytes int
}

var pageRoute = peer.Endpoint[pageRequest, appdata.ScanPage]{
	Method:           http.MethodPost,
	Path:             "/clusterkit/scan",
	Question:         follower.Encoding[pageRequest](),
	Answer:           follower.Encoding[appdata.ScanPage](),
	MaxQuestionBytes: 2*maxItemBytes + appdata.BatchBytes, // both ends of the span may be as long as a key
	MaxAnswerBytes:   appdata.MaxItemBytes + maxItemBytes + appdata.BatchBytes,
	EncodeError:      encodeError,
	DecodeError:      decodeError,
	Lane:             peer.Bulk, // for large pages: no read or write waits for these connections
	ReadOnly:         true,
}

// requestPage is like [DB.send], for a page. Each page has the full [retryTime].
func (db *DB) requestPage(ctx context.Context, req pageRequest) (page appdata.ScanPage, err error) {
	err = db.retry(ctx, func(left time.Duration) (err error) {
		req.Wait = left * 9 / 10 // the caller still learns why the primary has given up
		page, err = db.requestPageOnce(ctx, req)
		return err
	})
	return page, err
}

func (db *DB) requestPageOnce(ctx context.Context, req pageRequest) (appdata.ScanPage, error) {
	m, p, err := db.locate(req.Partition)
	if err != nil {
		return appdata.ScanPage{}, err
	}
	var page appdata.ScanPage
	if p.Primary == db.host.ID {
		page, err = db.servePage(ctx, req)
	} else {
		page, err = db.forwardPage(ctx, m.Node(p.Primary), req)
	}
	if err != nil {
		return appdata.ScanPage{}, fmt.Errorf("%s on %s: %w", p.ID, p.Primary, err)
	}
	return page, nil
}

func (db *DB) forwardPage(ctx context.Context, primary *topology.Node, req pageRequest) (appdata.ScanPage, error) {
	ctx, cancel := db.untilSilent(ctx, primary.ID, req.Wait+roundTimeout)
	defer cancel()
	isSmall := max(req.expectedBytes, len(req.Span.Start)+len(req.Span.End)) <= follower.SharedBytes
	return callRead(ctx, db, pageRoute, primary.IP, req, isSmall)
}

// servePage executes the request of any node on the primary.
func (db *DB) servePage(ctx context.Context, req pageRequest) (appdata.ScanPage, error) {
	t := db.term(req.Partition)
	if t == nil {
		return appdata.ScanPage{}, errNotPrimary
	}
	req.Limits.MaxItems = min(max(req.Limits.MaxItems, 1), appdata.MaxItems)
	req.Limits.MaxBytes = min(max(req.Limits.MaxBytes, 1), appdata.BatchBytes)
	return t.readPage(ctx, req)
}
