package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Load writes collections or their parts atomically, as a restore does. The request has an ID, so
// the client retries it across a failover.
func (c *Client) Load(ctx context.Context, parts ...api.LoadPart) error {
	body, err := api.Marshal(api.LoadRequest{Parts: parts})
	if err != nil {
		return err
	}
	op := &operation{want: wantBody, maxAnswer: maxErrorBytes, id: c.ids.next()}
	if _, err := c.write(ctx, http.MethodPost, kvwire.PathLoad, body, op); err != nil {
		return fmt.Errorf("load collections: %w", err)
	}
	return nil
}

// Digests returns a digest for each query, so that an import can compare collections without reading them.
func (c *Client) Digests(ctx context.Context, queries ...api.DigestQuery) ([]api.Digest, error) {
	body, err := api.Marshal(api.DigestRequest{Queries: queries})
	if err != nil {
		return nil, err
	}
	var answer api.DigestAnswer
	op := &operation{want: wantBody, maxAnswer: api.MaxLargeAnswerJSON, decode: func(body []byte) error {
		answer = api.DigestAnswer{}
		if err := json.Unmarshal(body, &answer); err != nil {
			return err
		}
		if len(answer.Digests) != len(queries) {
			return fmt.Errorf("%d digests, want %d", len(answer.Digests), len(queries))
		}
		return nil
	}}
	if _, err := c.do(ctx, c.reads, http.MethodPost, kvwire.PathDigests, body, op); err != nil {
		return nil, fmt.Errorf("compare collections: %w", err)
	}
	return answer.Digests, nil
}

// DecodeChanges decodes the binary form of an [api.ChangesAnswer], for backups. The result shares memory with body.
func DecodeChanges(body []byte) ([]api.LogChanges, error) { return message.DecodeChanges(body) }
