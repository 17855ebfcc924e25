package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

// Type returns the type of key, such as [api.TypeString] or [api.TypeHash], or [api.ErrNotFound].
func (c *Client) Type(ctx context.Context, key string) (string, error) {
	head, err := c.Do(ctx, api.Command{Op: api.OpHead, Key: []byte(key)})
	if err != nil {
		return "", err
	}
	if !head.Found {
		return "", fmt.Errorf("type of %s: %w", quote(key), api.ErrNotFound)
	}
	return cmp.Or(head.Type, api.TypeString), nil
}

// Elements yields the elements of a collection of any type and size. An error is the last thing that
// it yields. It reads them with [Client.ElementPages], so they are no snapshot.
func (c *Client) Elements(ctx context.Context, key string) iter.Seq2[api.Element, error] {
	return func(yield func(api.Element, error) bool) {
		for page, err := range c.ElementPages(ctx, key, api.MaxElements) {
			if err != nil {
				yield(api.Element{}, err)
				return
			}
			for _, element := range page.Elements {
				if !yield(element, nil) {
					return
				}
			}
		}
	}
}

// ElementPages yields the pages of a collection, each with about limit elements, from 1 to
// [api.MaxElements]. An error is the last thing that it yields: [api.ErrNotFound] if key does not
// exist, and one for which [api.IsWrongType] is true if it holds a string.
func (c *Client) ElementPages(ctx context.Context, key string, limit int) iter.Seq2[api.ElementPage, error] {
	return func(yield func(api.ElementPage, error) bool) {
		ctx := clusterview.Pin(ctx)
		cursor := ""
		for {
			page, err := c.elementPage(ctx, key, cursor, limit)
			if err != nil {
				yield(api.ElementPage{}, fmt.Errorf("elements of %s: %w", quote(key), err))
				return
			}
			if !yield(page, nil) || page.Cursor == "" {
				return
			}
			cursor = page.Cursor
		}
	}
}

func (c *Client) elementPage(ctx context.Context, key, cursor string, limit int) (api.ElementPage, error) {
	var page api.ElementPage
	if err := CheckKey(key); err != nil {
		return page, err
	}
	query := url.Values{kvwire.QueryLimit: {strconv.Itoa(limit)}, kvwire.QueryCursor: {cursor}}
	path := kvwire.PathElements + strings.TrimPrefix(keyPath(key), kvwire.PathKV) + "?" + query.Encode()
	decode := func(body []byte) error {
		page = api.ElementPage{}
		return json.Unmarshal(body, &page)
	}
	op := &operation{want: wantBody, maxAnswer: api.MaxLargeReplyJSON, decode: decode}
	op.near = c.binary.nearAddress(key)
	_, err := c.do(ctx, c.reads, http.MethodGet, path, nil, op)
	return page, err
}
