package client

import (
	"context"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Busy returns the requests per second of each partition, and of the busiest keys in all databases
// that the user may read. It also ranks the clients by their cost. limit is the number of keys and clients, from 1 to [api.MaxBusyKeys].
//
// A node that is down causes no error, but is listed in [api.Busy.Missing].
func (c *Client) Busy(ctx context.Context, limit int) (api.Busy, error) {
	var busy api.Busy
	err := c.getJSON(ctx, kvwire.PathBusy+"?"+kvwire.QueryLimit+"="+strconv.Itoa(limit), &busy)
	return busy, err
}
