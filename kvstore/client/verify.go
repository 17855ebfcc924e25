package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const maxVerificationBytes = 1 << 20

// Verify compares the in-sync copies of a partition, such as "partition-5", with
// each other, and checks the data on their disks. The partition stays available.
// Verify reads all copies at a limited rate, so set [Config.Timeout] high enough.
// Bad copies are replaced. It retries every transient failure, and returns
// [api.ErrNotFound] for a partition that does not exist.
func (c *Client) Verify(ctx context.Context, partition string) (api.Verification, error) {
	var v api.Verification
	op := &operation{class: slowRequest, probe: true, maxAnswer: maxVerificationBytes, decode: func(body []byte) error { return json.Unmarshal(body, &v) }}
	if _, err := c.do(ctx, c.writes, http.MethodPost, kvwire.PathPartitions+url.PathEscape(partition)+api.Verify, nil, op); err != nil {
		return api.Verification{}, fmt.Errorf("verify %s: %w", quote(partition), err)
	}
	return v, nil
}
