package target

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// scanPage is the number of keys on a page of a ScanPrefix. It is small, so
// that a scan consists of several requests.
const scanPage = 2

// scanned collects the results of a ScanPrefix.
type scanned struct {
	keys map[string]Result
	// again has the further results for keys that were already found.
	again []Result
}

func (s *scanned) add(key string, value []byte, version string) {
	r := Result{Found: true, Value: value, Version: version}
	if _, ok := s.keys[key]; ok {
		s.again = append(s.again, r)
		return
	}
	if s.keys == nil {
		s.keys = map[string]Result{}
	}
	s.keys[key] = r
}

// result returns one result for each expected key, followed by the results for
// all other keys.
func (s *scanned) result(op Op) Result {
	rest := maps.Clone(s.keys)
	var r Result
	for _, expected := range op.Ops {
		r.Results = append(r.Results, rest[expected.Key])
		delete(rest, expected.Key)
	}
	for _, key := range slices.Sorted(maps.Keys(rest)) {
		r.Results = append(r.Results, rest[key])
	}
	r.Results = append(r.Results, s.again...)
	return r
}

// scan executes a [ScanPrefix].
func (t *httpTarget) scan(ctx context.Context, op Op) (Result, error) {
	var s scanned
	query := url.Values{kvwire.QueryPrefix: {op.Key}, kvwire.QueryLimit: {strconv.Itoa(scanPage)}}
	for {
		page, err := t.nextPage(ctx, query)
		if err != nil {
			return Result{}, failed(err)
		}
		for _, item := range page.Items {
			s.add(string(item.Key), item.Value, item.Version)
		}
		if page.Cursor == "" {
			return s.result(op), nil
		}
	}
}

// scanRange executes a [Scan]. It needs several pages only for large values.
func (t *httpTarget) scanRange(ctx context.Context, op Op) (Result, error) {
	var r Result
	query := url.Values{kvwire.QueryPrefix: {op.Prefix}, kvwire.QueryStart: {op.Key}}
	for {
		query.Set(kvwire.QueryLimit, strconv.Itoa(op.Limit-len(r.Results)))
		page, err := t.nextPage(ctx, query)
		if err != nil {
			return Result{}, failed(err)
		}
		for _, item := range page.Items {
			r.Results = append(r.Results, Result{Found: true, Value: item.Value, Version: item.Version})
		}
		if page.Cursor == "" || len(r.Results) >= op.Limit {
			return r, nil
		}
	}
}

// nextPage reads a page from the next node, and advances the query to the page after it.
func (t *httpTarget) nextPage(ctx context.Context, query url.Values) (page api.ScanAnswer, err error) {
	answer, err := t.send(ctx, httpRequest{method: http.MethodGet, path: kvwire.PathScan + "?" + query.Encode()})
	if err != nil {
		return page, err
	}
	if answer.status != http.StatusOK {
		return page, answer.failure()
	}
	if err := json.Unmarshal(answer.body, &page); err != nil {
		return page, fmt.Errorf("the answer is not a page of a scan: %w", err)
	}
	query.Del(kvwire.QueryPrefix) // the cursor includes it
	query.Set(kvwire.QueryCursor, page.Cursor)
	return page, nil
}

// scanRange executes a [Scan].
func (t *goClient) scanRange(ctx context.Context, op Op) (Result, error) {
	var r Result
	for item, err := range t.client.Scan(ctx, op.Prefix, client.ScanOptions{Start: op.Key, Limit: op.Limit}) {
		if err != nil {
			return Result{}, err
		}
		r.Results = append(r.Results, Result{Found: true, Value: item.Data, Version: item.Version})
	}
	return r, nil
}

func scanClient(ctx context.Context, c *client.Client, op Op) (Result, error) {
	var s scanned
	for item, err := range c.Scan(ctx, op.Key, client.ScanOptions{PageItems: scanPage}) {
		if err != nil {
			return Result{}, fmt.Errorf("scan: %w", err)
		}
		s.add(item.Key, item.Data, item.Version)
	}
	return s.result(op), nil
}
