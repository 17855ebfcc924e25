package client

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

// Range selects the keys that meet all of its conditions. Keys are compared byte by byte, and an
// empty field selects all.
type Range struct {
	Prefix string
	// Start is the lowest key of the range, and End the lowest key above it.
	Start, End string
}

// query returns the parameters for the range.
func (r Range) query() (url.Values, error) {
	query := url.Values{}
	for name, key := range map[string]string{kvwire.QueryPrefix: r.Prefix, kvwire.QueryStart: r.Start, kvwire.QueryEnd: r.End} {
		switch {
		case len(key) > api.MaxKeyBytes:
			return nil, tooLarge(name, api.MaxKeyBytes)
		case key == "":
			continue
		case name == kvwire.QueryPrefix:
			query.Set(name, key)
		default: // three percent-encoded keys could exceed the limit of a request
			query.Set(name+kvwire.Base64Suffix, base64.RawURLEncoding.EncodeToString([]byte(key)))
		}
	}
	return query, nil
}

// stepKeys is the most keys that one request counts or deletes. A node stops earlier if the timeout
// is near.
const stepKeys = "1000000"

// Count returns the number of keys in a range. It sees what a sorted [Client.Scan] sees, and its
// time follows the number of keys. [Config.Timeout] limits each request, not the whole count.
func (c *Client) Count(ctx context.Context, r Range) (int64, error) {
	ctx = clusterview.Pin(ctx)
	count := int64(0)
	err := inSteps(r, func(query url.Values) (string, error) {
		var answer api.CountAnswer
		_, err := c.do(ctx, c.reads, http.MethodGet, kvwire.PathCount+"?"+query.Encode(), nil, rangeOperation(&answer))
		count += answer.Count
		return answer.Cursor, err
	})
	if err != nil {
		return 0, fmt.Errorf("count %s: %w", quote(r.Prefix), err)
	}
	return count, nil
}

// DeleteRangeOptions are the options of [Client.DeleteRange].
type DeleteRangeOptions struct {
	// DryRun deletes nothing, and returns the number of keys that would be deleted.
	DryRun bool
}

// DeleteRange deletes the keys in a range, and returns their number. The range needs a Prefix, or
// both Start and End, so that an empty one cannot delete everything. The deletion is not atomic,
// and keys that are written meanwhile may stay. [Config.Timeout] limits each request, not the whole
// deletion.
//
// If the deletion fails after it has begun, the error is [api.ErrOutcomeUnknown], and the number is
// that of the keys that are known to be deleted. Call DeleteRange again to delete the rest.
func (c *Client) DeleteRange(ctx context.Context, r Range, o DeleteRangeOptions) (int64, error) {
	ctx = clusterview.Pin(ctx)
	var total api.DeleteAnswer
	err := inSteps(r, func(query url.Values) (_ string, err error) {
		var answer api.DeleteAnswer
		if o.DryRun {
			query.Set(kvwire.QueryDryRun, "true")
			_, err = c.do(ctx, c.reads, http.MethodDelete, kvwire.PathKeys+"?"+query.Encode(), nil, rangeOperation(&answer))
		} else {
			_, err = c.write(ctx, http.MethodDelete, kvwire.PathKeys+"?"+query.Encode(), nil, rangeOperation(&answer))
		}
		if e, ok := errors.AsType[*api.Error](err); ok {
			answer.Deleted, _ = strconv.ParseInt(e.Details[kvwire.DetailDeleted], 10, 64) // 0 without the detail
		}
		total.Matched += answer.Matched
		total.Deleted += answer.Deleted
		return answer.Cursor, err
	})
	if total.Deleted > 0 && IsCertain(err) { // but only about the last request
		err = api.Errorf(api.CodeOutcomeUnknown, "the deletion is incomplete, repeat it to delete the rest: %v", err)
		if ctx.Err() != nil {
			err = because{err, ctx.Err()}
		}
	}
	switch {
	case err != nil:
		return total.Deleted, fmt.Errorf("delete range %s: %w", quote(r.Prefix), err)
	case o.DryRun:
		return total.Matched, nil
	default:
		return total.Deleted, nil
	}
}

// maxPlainPrefix is the longest prefix that a query has as text. A longer one is sent as base64.
const maxPlainPrefix = 64

// inSteps calls step with the query of each request, until it returns no cursor.
func inSteps(r Range, step func(url.Values) (cursor string, err error)) error {
	query, err := r.query()
	if err != nil {
		return err
	}
	query.Set(kvwire.QueryLimit, stepKeys)
	if len(r.Prefix) > maxPlainPrefix { // the cursor needs room, too
		query.Del(kvwire.QueryPrefix)
		query.Set(kvwire.QueryPrefix+kvwire.Base64Suffix, base64.RawURLEncoding.EncodeToString([]byte(r.Prefix)))
	}
	for {
		cursor, err := step(query)
		if err != nil || cursor == "" {
			return err
		}
		query.Set(kvwire.QueryCursor, cursor)
	}
}

func rangeOperation(answer any) *operation {
	return &operation{
		want:      wantBody,
		maxAnswer: 2 * kvwire.MaxCursorBytes,
		decode:    func(body []byte) error { return json.Unmarshal(body, answer) },
	}
}
