package node

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Stored returns the number of items that the node's storage has for a
// partition.
func (n *Node) Stored(partition uint32) uint64 {
	c, _ := n.storage.Checkpoint(partition)
	return c.Sum.Count
}

// SlowStorage makes the node assume that reads of its storage are slow.
func (n *Node) SlowStorage() { n.readLatency.average.Store(int64(slowestRead)) }

// OpenScans returns the number of snapshots that the node keeps open for scans.
func (n *Node) OpenScans() int { return n.scans.Len() }

// Scrubbed reports whether the storage has verified all its data once.
func (n *Node) Scrubbed() bool {
	_, passes := n.storage.Scrubbed()
	return passes > 0
}

// Set writes the value of a key and returns its version.
func (rt *Router) Set(ctx context.Context, req Request, value []byte) (string, error) {
	results, err := rt.Execute(ctx, req, api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: req.Key, Value: value}}})
	if err != nil {
		return "", err
	}
	return results[0].Version, nil
}

// Delete removes a key.
func (rt *Router) Delete(ctx context.Context, req Request) error {
	_, err := rt.Execute(ctx, req, api.Batch{Commands: []api.Command{{Op: api.OpDelete, Key: req.Key}}})
	return err
}
