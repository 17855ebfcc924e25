package scan

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// After these timeouts the call is retried, perhaps with another primary.
const (
	// forwardTimeout is how long a page of a snapshot waits for one node.
	forwardTimeout = time.Second
	// runTimeout is how long a sorted page waits for a run.
	runTimeout = 2 * time.Second
)

const (
	runPath = engine.Path + "scan/run"
	// maxPartitionDigits is enough for the most partitions that a cluster can have.
	maxPartitionDigits = 16384 / 4
)

// pageEndpoint is the scan route of the HTTP API, as a node calls it to forward a page. Its
// question is a query with a cursor.
var pageEndpoint = askingForClient(route.Forwarding(peer.Endpoint[Query, api.ScanAnswer]{
	Method:         http.MethodGet,
	Path:           kvwire.PathScan,
	URL:            pageURL,
	Accept:         message.ScanPageType,
	Answer:         peer.Encoding[api.ScanAnswer]{Decode: message.DecodeScanPage},
	MaxAnswerBytes: maxPageBytes,
	Timeout:        forwardTimeout,
	LongAnswer:     true,
}))

// runEndpoint asks a primary for a run.
var runEndpoint = route.Forwarding(peer.Endpoint[runQuery, run]{
	Method:         http.MethodGet,
	Path:           runPath,
	URL:            runURL,
	ParseURL:       parseRunURL,
	Answer:         peer.Gob[run](),
	EncodeError:    refuseRun,
	MaxAnswerBytes: maxPageBytes,
	Timeout:        runTimeout,
	LongAnswer:     true,
})

// PeerRoutes adds the route on which other nodes ask for runs.
func (sc *Scanner) PeerRoutes(mux *http.ServeMux) {
	mux.Handle(runEndpoint.Pattern(), runEndpoint.Serve(sc.serveRun))
}

// serveRun reads a run for another node. It gives up before that node does, so that its error arrives.
func (sc *Scanner) serveRun(ctx context.Context, q runQuery) (run, error) {
	ctx, cancel := context.WithTimeout(ctx, rest.WithoutMargin(runTimeout))
	defer cancel()
	return sc.localRun(ctx, q)
}

// forward requests the page at the cursor from another node.
func (sc *Scanner) forward(ctx context.Context, node *clusterkit.Node, query Query, c cursor) (api.ScanAnswer, error) {
	defer trace.From(ctx).SinceOn(trace.Scan, node.ID, time.Now())
	query.Cursor = c.encode()
	answer, err := pageEndpoint.Call(ctx, sc.core.Engine.Peers(), node.IP, query)
	if errors.Is(err, peer.ErrMalformed) {
		err = &peer.NotExecuted{Cause: fmt.Errorf("unexpected answer of %s: %w", node.IP, err)}
	}
	if route.IsRetryAsLarge(err) {
		err = cmp.Or(rest.TicketOf(ctx).CheckClient(), errNeedsSpace)
	}
	return answer, err
}

func pageURL(query Query) string {
	values := url.Values{
		kvwire.QueryCursor: {query.Cursor},
		kvwire.QueryLimit:  {strconv.Itoa(query.Limit)},
		kvwire.QueryNewer:  {strconv.FormatBool(query.Newer)},
	}
	if query.KeysOnly {
		values.Set(kvwire.QueryValues, "false")
	}
	return kvwire.PathScan + "?" + values.Encode()
}

// readRun reads a run on a primary, which may be this node.
func (sc *Scanner) readRun(ctx context.Context, primary *clusterkit.Node, q runQuery) (run, error) {
	if primary.ID != sc.core.ID {
		return sc.remoteRun(ctx, primary, q)
	}
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	r, err := sc.localRun(ctx, q)
	if err != nil && ctx.Err() != nil && !txn.IsBehindLarge(err) {
		return run{}, &peer.NotExecuted{Cause: err}
	}
	return r, err
}

// remoteRun reads a run on another node. Each of its errors allows a retry, here or in [outlastLarge].
func (sc *Scanner) remoteRun(ctx context.Context, primary *clusterkit.Node, q runQuery) (run, error) {
	defer trace.From(ctx).SinceOn(trace.Scan, primary.ID, time.Now())
	r, err := runEndpoint.Call(ctx, sc.core.Engine.Peers(), primary.IP, q)
	if txn.IsBehindLarge(err) {
		return run{}, err
	}
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err // the URL is long
	}
	if err != nil {
		return run{}, &peer.NotExecuted{Cause: fmt.Errorf("the primary %s returns no keys: %w", primary.ID, err)}
	}
	return r, nil
}

// refuseRun answers with an error in the format of the HTTP API.
func refuseRun(w http.ResponseWriter, err error) {
	body := api.ErrorBody{Error: api.Errorf(api.CodeUnavailable, "%v", err)}
	if txn.IsBehindLarge(err) {
		body.Error = txn.ErrBehindLarge
	}
	w.WriteHeader(http.StatusServiceUnavailable)
	_ = json.NewEncoder(w).Encode(body) // it fails only if the node has disconnected
}

// runURL encodes the partitions as the bits of a hexadecimal number.
func runURL(q runQuery) string {
	var partitions big.Int
	for _, id := range q.partitions {
		partitions.SetBit(&partitions, id, 1)
	}
	values := url.Values{
		"span":       {q.span.encode()},
		"partitions": {partitions.Text(16)},
		"keys_only":  {strconv.FormatBool(q.keysOnly)},
		"items":      {strconv.Itoa(q.room.items)},
		"bytes":      {strconv.Itoa(q.room.bytes)},
		"empty":      {strconv.FormatBool(q.room.empty)},
	}
	return runPath + "?" + values.Encode()
}

var errRunQuery = errors.New("the query for a run is malformed")

func parseRunURL(r *http.Request) (runQuery, error) {
	values := r.URL.Query()
	var q runQuery
	q.keysOnly = values.Get("keys_only") == "true"
	q.room.empty = values.Get("empty") == "true"

	// After an error, the result of Atoi is out of range.
	q.room.items, _ = strconv.Atoi(values.Get("items"))
	q.room.bytes, _ = strconv.Atoi(values.Get("bytes"))
	if q.room.items < 1 || q.room.items > MaxSortedItems || q.room.bytes < 1 || q.room.bytes > kvwire.MaxScanBytes {
		return runQuery{}, errRunQuery
	}

	var err error
	q.partitions, err = parsePartitions(values.Get("partitions"))
	if err != nil {
		return runQuery{}, err
	}
	q.span, err = decodeSpan(values.Get("span"))
	return q, err
}

func parsePartitions(digits string) ([]int, error) {
	if len(digits) > maxPartitionDigits {
		return nil, errRunQuery
	}
	bits, ok := new(big.Int).SetString(digits, 16)
	if !ok {
		return nil, errRunQuery
	}
	var partitions []int
	for id := range bits.BitLen() {
		if bits.Bit(id) == 1 {
			partitions = append(partitions, id)
		}
	}
	return partitions, nil
}
