package client

import (
	"context"
	"errors"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Busy returns the requests per second of each partition, and of the busiest keys in all databases
// that the user may read. It also ranks the clients by their cost. limit is the number of keys and clients, from 1 to [api.MaxBusyKeys].
//
// A node that is down or runs an earlier release causes no error, but is listed in [api.Busy.Missing].
// If all endpoints run an earlier release, the result has only their addresses in that list.
func (c *Client) Busy(ctx context.Context, limit int) (api.Busy, error) {
	path := api.PathBusy + "?" + api.QueryLimit + "=" + strconv.Itoa(limit)
	for range c.view.Ring.All() {
		addr := c.view.Ring.Pick()
		var busy api.Busy
		err := c.getJSON(ctx, path, &busy)
		if !errors.Is(err, api.ErrNotFound) {
			return busy, err
		}
		c.view.Ring.Skip(addr)
	}
	empty := api.Busy{Partitions: []api.BusyPartition{}, Keys: []api.BusyKey{}, Clients: []api.BusyClient{}}
	for _, addr := range c.view.Ring.All() {
		empty.Missing = append(empty.Missing, api.MissingNode{Node: addr, Reason: api.ReasonEarlierRelease})
	}
	return empty, nil
}
