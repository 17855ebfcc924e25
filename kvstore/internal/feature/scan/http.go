package scan

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"net/url"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// sortedStreamItems is the size of the pages of a sorted stream. Each page opens all partitions.
const sortedStreamItems = 4 * api.MaxScanItems

// Routes returns the routes that scan, count and delete the keys in a range.
func (sc *Scanner) Routes() []rest.Route {
	return []rest.Route{
		scanHandler{readPage: sc.scanForUser}.route(),
		{
			Path:    kvwire.PathCount,
			Methods: []rest.Method{rest.Get(serveRange(sc.getCount), rangeParameters()...)},
		},
		{
			Path:    kvwire.PathKeys,
			Methods: []rest.Method{rest.Delete(serveRange(sc.deleteKeys), rangeParameters(kvwire.QueryDryRun)...)},
			Role:    api.RoleReadOnly, // DeleteRange checks the rights for the range
		},
	}
}

// scanForUser reads one page with the rights of the user whose request has this context.
func (sc *Scanner) scanForUser(ctx context.Context, query Query) (api.ScanAnswer, error) {
	return scanAs(ctx, access.From(ctx), sc, query)
}

// scanHandler serves [kvwire.PathScan].
type scanHandler struct {
	readPage func(ctx context.Context, query Query) (api.ScanAnswer, error)
}

func (h scanHandler) route() rest.Route {
	parameters := rangeParameters(kvwire.QuerySorted, kvwire.QueryReverse, kvwire.QueryPartition, kvwire.QueryNewer, kvwire.QueryValues, kvwire.QueryStream)
	return rest.Route{
		Path:       kvwire.PathScan,
		Methods:    []rest.Method{rest.Get(h.scan, parameters...)},
		ResetIfCut: true,
	}
}

func (h scanHandler) scan(w http.ResponseWriter, r *http.Request) {
	query, stream, err := scanRequest(r.URL.Query())
	if err != nil {
		rest.Fail(w, err)
		return
	}
	query.NoForward = rest.NoForward(r)
	knows := r.Header.Get(kvwire.HeaderCollections)
	query.Pieces = knows == kvwire.CollectionPieces
	if stream {
		h.stream(w, r, query)
		return
	}
	answer, err := h.readPage(r.Context(), query)
	copiesPartition := query.Partition >= 0 && !query.KeysOnly
	if err == nil && copiesPartition && knows == "" {
		err = refuseCollections(answer)
	}
	if err != nil {
		rest.Fail(w, err)
		return
	}
	writePage(w, r, answer)
}

// writePage responds with a page, in the encoding that the request accepts.
func writePage(w http.ResponseWriter, r *http.Request, page api.ScanAnswer) {
	w.Header().Add("Vary", "Accept")
	if r.Header.Get("Accept") != message.ScanPageType {
		rest.WriteJSON(w, page)
		return
	}
	body := message.EncodeScanPage(page)
	w.Header().Set("Content-Type", message.ScanPageType)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	_, _ = w.Write(body) // it fails only if the client has disconnected
}

// stream sends the items of all pages, one in each line. The limit is that of a page, but in a
// sorted scan that of all pages.
func (h scanHandler) stream(w http.ResponseWriter, r *http.Request, query Query) {
	pageItems := cmp.Or(query.Limit, api.MaxScanItems)
	left := math.MaxInt
	if query.Sorted {
		pageItems = sortedStreamItems
		left = cmp.Or(query.Limit, left)
	}
	begun := false
	for {
		query.Limit = min(pageItems, left)
		page, err := h.readPage(r.Context(), query)
		if err != nil && !begun {
			rest.Fail(w, err)
			return
		}
		if !begun {
			begun = true
			w.Header().Set("Content-Type", "application/x-ndjson")
		}
		if httpkit.RenewDeadline(w, 0) != nil {
			return // the connection is closed
		}
		if err != nil {
			e := (*api.Error)(nil)
			if !errors.As(err, &e) {
				e = api.Errorf(api.CodeUnavailable, "%v", err)
			}
			_, _ = w.Write(appendLine(nil, api.ErrorBody{Error: e})) // it fails only if the client has disconnected
			return
		}
		var lines []byte
		for _, item := range page.Items {
			lines = appendLine(lines, item)
		}
		left -= len(page.Items)
		page.Items = nil // only the lines count towards the memory of the request while its client reads
		if _, err := w.Write(lines); err != nil {
			return // the client has disconnected
		}
		if page.Cursor == "" || left == 0 {
			return
		}
		// The cursor contains the prefix and the partition.
		query.Cursor = page.Cursor
		query.Prefix = nil
		query.Partition = -1
	}
}

func appendLine(lines []byte, v any) []byte {
	line, _ := api.Marshal(v) // plain data can always be encoded
	lines = append(lines, line...)
	return append(lines, '\n')
}

// scanRequest reads the query of a scan.
func scanRequest(params url.Values) (query Query, stream bool, err error) {
	query, stream, err = scanOptions(params)
	if err != nil {
		return query, stream, err
	}
	maxLimit := api.MaxScanItems
	if query.Sorted && stream {
		maxLimit = math.MaxInt
	}
	allDatabases := params.Get(kvwire.QueryDatabase) == kvwire.QueryAllDatabases
	if allDatabases {
		params.Del(kvwire.QueryDatabase)
	}
	keys, err := rangeRequest(params, maxLimit)
	query.Database = keys.Database
	if allDatabases {
		query.Database = kvwire.AllDatabases
	}
	query.Prefix = keys.Prefix
	query.Start = keys.Start
	query.End = keys.End
	query.Limit = keys.Limit
	return query, stream, err
}

// scanOptions reads the parameters that only a scan has. The error is that of the first bad one.
func scanOptions(params url.Values) (query Query, stream bool, err error) {
	flag := func(name string, ifAbsent bool) bool {
		value, invalid := rest.Boolean(params, name, ifAbsent)
		err = cmp.Or(err, invalid)
		return value
	}
	hasKey := func(name string) bool { return params.Has(name) || params.Has(name+kvwire.Base64Suffix) }

	query = Query{Partition: -1, Cursor: params.Get(kvwire.QueryCursor)}
	query.Newer = flag(kvwire.QueryNewer, false)
	query.KeysOnly = !flag(kvwire.QueryValues, true)
	query.Reverse = flag(kvwire.QueryReverse, false)
	needsOrder := query.Reverse || IsSorted(query.Cursor) || hasKey(kvwire.QueryStart) || hasKey(kvwire.QueryEnd)
	query.Sorted = flag(kvwire.QuerySorted, needsOrder || params.Has(kvwire.QueryReverse))
	stream = flag(kvwire.QueryStream, false)
	if err == nil && needsOrder && !query.Sorted {
		err = api.Errorf(api.CodeBadRequest, "query %s: a scan with %s, %s, %s or the cursor of a sorted scan is always sorted: leave it out", kvwire.QuerySorted, kvwire.QueryStart, kvwire.QueryEnd, kvwire.QueryReverse)
	}
	if err == nil && params.Has(kvwire.QueryPartition) {
		query.Partition, err = rest.Number(kvwire.QueryPartition, params.Get(kvwire.QueryPartition), 0, 1<<31-1)
	}
	return query, stream, err
}
