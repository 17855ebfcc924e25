package httpapi

import (
	"cmp"
	"errors"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
)

// sortedStreamItems is the size of the pages of a sorted stream. Each page opens all partitions.
const sortedStreamItems = 4 * api.MaxScanItems

func (s server) scan(w http.ResponseWriter, r *http.Request) {
	req, stream, err := scanRequest(r.URL.Query())
	if err != nil {
		Fail(w, err)
		return
	}
	req.NoForward = noForward(r)
	if stream {
		s.stream(w, r, req)
		return
	}
	answer, err := s.store.Scan(r.Context(), req)
	respond(w, inVersionOf(r, answer), err)
}

// stream sends the items of all pages, one in each line. The limit is that of a page, but in a
// sorted scan that of all pages.
func (s server) stream(w http.ResponseWriter, r *http.Request, req scan.Query) {
	pageItems, left := cmp.Or(req.Limit, api.MaxScanItems), math.MaxInt
	if req.Sorted {
		pageItems, left = sortedStreamItems, cmp.Or(req.Limit, left)
	}
	out, begun := http.NewResponseController(w), false
	for {
		req.Limit = min(pageItems, left)
		page, err := s.store.Scan(r.Context(), req)
		if err != nil && !begun {
			Fail(w, err)
			return
		}
		if !begun {
			begun = true
			w.Header().Set("Content-Type", "application/x-ndjson")
		}
		if ignoreUnsupported(out.SetWriteDeadline(time.Now().Add(answerTimeout))) != nil {
			return // the connection is closed
		}
		if err != nil {
			e := (*api.Error)(nil)
			if !errors.As(err, &e) {
				e = api.Errorf(api.CodeUnavailable, "%v", err)
			}
			writeLine(w, api.ErrorBody{Error: e})
			return
		}
		for _, item := range page.Items {
			writeLine(w, inVersionOf(r, item))
		}
		if left -= len(page.Items); page.Cursor == "" || left == 0 {
			return
		}
		req.Prefix, req.Partition, req.Cursor = nil, -1, page.Cursor
	}
}

func writeLine(w http.ResponseWriter, v any) {
	line, _ := api.Marshal(v)          // plain data can always be encoded
	_, _ = w.Write(append(line, '\n')) // it fails only if the client has disconnected
}

// scanRequest reads the query of a scan.
func scanRequest(query url.Values) (req scan.Query, stream bool, err error) {
	flag := func(name string, ifAbsent bool) bool {
		value, invalid := boolean(query, name, ifAbsent)
		err = cmp.Or(err, invalid)
		return value
	}
	req = scan.Query{Partition: -1, Cursor: query.Get(api.QueryCursor), Newer: flag(api.QueryNewer, false), KeysOnly: !flag(api.QueryValues, true), Reverse: flag(api.QueryReverse, false)}
	needsOrder := req.Reverse || scan.IsSorted(req.Cursor) ||
		slices.ContainsFunc([]string{api.QueryStart, api.QueryEnd}, func(name string) bool { return query.Has(name) || query.Has(name+api.Base64Suffix) })
	req.Sorted, stream = flag(api.QuerySorted, needsOrder || query.Has(api.QueryReverse)), flag(api.QueryStream, false)
	if err == nil && needsOrder && !req.Sorted {
		err = api.Errorf(api.CodeBadRequest, "query %s: a scan with %s, %s, %s or the cursor of a sorted scan is always sorted: leave it out", api.QuerySorted, api.QueryStart, api.QueryEnd, api.QueryReverse)
	}
	if err == nil && query.Has(api.QueryPartition) {
		req.Partition, err = number(api.QueryPartition, query.Get(api.QueryPartition), 0, 1<<31-1)
	}
	maxLimit := api.MaxScanItems
	if req.Sorted && stream {
		maxLimit = math.MaxInt
	}
	all := query.Get(api.QueryDatabase) == api.QueryAllDatabases
	if all {
		query.Del(api.QueryDatabase)
	}
	keys, invalid := rangeRequest(query, maxLimit)
	if req.Database = keys.Database; all {
		req.Database = api.AllDatabases
	}
	req.Prefix, req.Start, req.End, req.Limit = keys.Prefix, keys.Start, keys.End, keys.Limit
	return req, stream, cmp.Or(err, invalid)
}

// number parses a query parameter that is a whole number from least to most.
func number(name, value string, least, most int) (int, error) {
	n, err := strconv.Atoi(value)
	if err != nil || n < least || n > most {
		return 0, api.Errorf(api.CodeBadRequest, "query %s: %q is not a whole number from %d to %d", name, value, least, most)
	}
	return n, nil
}
