// Package overhttp lets HTTP clients use the Redis features. One route runs Redis commands. Another
// serves the elements of a collection in pages, which it reads with the commands of that type.
package overhttp

import (
	"context"
	"errors"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// shrink is the factor by which a page gets fewer elements after it was too large.
const shrink = 4

// Elements reads pages of collections.
type Elements struct {
	feature.Base
	router  *route.Router
	batches *route.Runner
}

// NewElements returns the reader of a node.
func NewElements(c *core.Core) *Elements { return &Elements{router: c.Router, batches: c.Batches} }

// cursor says where a page begins. The form of the position depends on the type.
type cursor struct{ kind, position string }

func (c cursor) String() string { return c.kind + ":" + c.position }

var errCursor = api.Errorf(api.CodeBadRequest, "query %s is not valid: use the cursor of the previous page", kvwire.QueryCursor)

func parseCursor(text string) (cursor, error) {
	kind, position, _ := strings.Cut(text, ":")
	reader, known := readers[kind]
	if !known || !reader.positions.MatchString(position) {
		return cursor{}, errCursor
	}
	return cursor{kind, position}, nil
}

// firstPage returns the first page of a collection, or [api.ErrNotFound].
func (s *Elements) firstPage(ctx context.Context, client route.Client, key []byte, limit int) (api.ElementPage, error) {
	results, err := s.batches.Execute(ctx, client, headOf(key))
	if err != nil {
		return api.ElementPage{}, err
	}
	head := results[0]
	if !head.Found {
		return api.ElementPage{}, api.ErrNotFound
	}
	if head.Type == "" {
		err := api.Errorf(api.CodeBadRequest, "the key %s holds a string, which has no elements: read its value with a get", message.QuoteKey(key))
		return api.ElementPage{}, err.With("reason", api.ReasonWrongType).With("type", api.TypeString)
	}
	page, err := s.page(ctx, client, key, cursor{head.Type, readers[head.Type].first}, limit)
	if err == nil && page.Version == "" {
		return api.ElementPage{}, api.ErrNotFound
	}
	return page, err
}

func headOf(key []byte) api.Batch {
	return api.Batch{Commands: []api.Command{{Op: api.OpHead, Key: key}}}
}

// page returns the page at a cursor. It has fewer elements if those of the limit do not fit into the reply
// to a small request. Only a page with a single element becomes a large request.
func (s *Elements) page(ctx context.Context, client route.Client, key []byte, at cursor, limit int) (api.ElementPage, error) {
	small := client
	small.BeforeLarge = route.StaySmall
	for ; limit > 1; limit /= shrink {
		page, err := s.read(ctx, small, key, at, limit)
		if !errors.Is(err, api.ErrTooLarge) {
			return page, err
		}
	}
	return s.read(ctx, client, key, at, 1)
}

// read reads the head, the length and some elements of a collection in one request.
func (s *Elements) read(ctx context.Context, client route.Client, key []byte, at cursor, limit int) (api.ElementPage, error) {
	reader := readers[at.kind]
	request := message.FromBatch(headOf(key))
	request.Commands = append(request.Commands, commandOn(key, reader.length), commandOn(key, reader.command(at.position, limit)...))

	caller := client.NewCaller(ctx)
	defer caller.Task.Close()
	caller.ReportsRejections = limit > 1 // a smaller page follows
	replies, err := s.router.Do(caller, request)
	if err != nil {
		return api.ElementPage{}, err
	}
	head := replies[0].Result
	page := api.ElementPage{Type: at.kind, Length: replies[1].Int, Version: head.Version, TTL: head.TTL}
	var next string
	page.Elements, next = reader.decode(replies[2], at.position, limit)
	if next != "" {
		page.Cursor = cursor{at.kind, next}.String()
	}
	return page, nil
}

// commandOn returns a command that has the key after its name.
func commandOn(key []byte, words ...string) message.Args {
	args := message.Args{[]byte(words[0]), key}
	for _, word := range words[1:] {
		args = append(args, []byte(word))
	}
	return args
}
