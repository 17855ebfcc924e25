package client

import (
	"context"
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// MGet is not atomic, so it can read large values in several batches, each of which fits a binary
// connection. It expects values of the size that the client's last MGet has found.

const (
	// mgetBatchBytes is the expected size of one response, well below the limit of 4 MiB.
	mgetBatchBytes = 1 << 20
	// mgetRoundBytes is the expected size of the responses that are awaited together.
	mgetRoundBytes = 8 << 20
	// After maxMisjudged rounds with responses that were too large, MGet turns to HTTP.
	maxMisjudged = 3
)

// binaryMGet is the progress of one MGet.
type binaryMGet struct {
	results []api.Result
	// done is the number of keys from the start that have their results, whose values have size bytes.
	done, size int
	// valueBytes is the expected size of a value, at least 1.
	valueBytes int
	misjudged  int
}

// mgetOverBinary reads the keys of each partition in batches. It returns nil if anything fails.
func (c *Client) mgetOverBinary(ctx context.Context, op *operation, keys []string) []api.Result {
	op.begin()
	if op.large {
		return nil
	}
	m := binaryMGet{results: make([]api.Result, len(keys)), valueBytes: max(1, int(c.binary.mgetValueBytes.Load()))}
	for m.done < len(keys) {
		if !c.mgetRound(ctx, op, keys, &m) {
			op.large = m.size > limits.Small.Batch.Answer
			return nil
		}
	}
	c.binary.mgetValueBytes.Store(int64(m.size / len(keys)))
	op.cluster.Bind(ctx)
	return m.results
}

// mgetRound reads the next keys, or learns that they need smaller batches. It returns false if MGet
// must continue over HTTP.
func (c *Client) mgetRound(ctx context.Context, op *operation, keys []string, m *binaryMGet) bool {
	keys = keys[m.done:]
	keys = keys[:min(len(keys), max(1, mgetRoundBytes/m.valueBytes))]
	var all, ofKey []*exchange
	connect := func() bool {
		all, ofKey = c.splitByPartition(keys, max(1, mgetBatchBytes/m.valueBytes))
		return len(all) > 0 && c.mayUse(ctx, op, all[0].conn)
	}
	if !c.chooseBinary(ctx, op, connect) {
		return false
	}
	c.binary.run(ctx, c.attemptEnd(ctx, op), true, all...)
	before := m.size
	for _, x := range ofKey {
		if x.err != nil {
			return m.learnFrom(x)
		}
		m.results[m.done] = x.results[0]
		m.size += len(x.results[0].Value)
		m.done++
		x.results = x.results[1:]
	}
	m.valueBytes = max(1, (m.size-before)/len(keys))
	return m.size <= limits.Large.Batch.Answer
}

// learnFrom reports whether smaller batches may succeed after a failed one, and then expects larger values.
func (m *binaryMGet) learnFrom(failed *exchange) bool {
	e, isAPI := errors.AsType[*api.Error](failed.err)
	keys := len(failed.batch.Commands)
	if !isAPI || e.Details["reason"] != kvwire.ReasonLarge || keys == 1 || m.misjudged == maxMisjudged {
		return false
	}
	m.misjudged++
	m.valueBytes = 2 * limits.Small.Batch.Answer / keys
	return true
}

// splitByPartition returns exchanges that each read up to batchKeys keys of one partition, and the exchange
// of each key. It returns nil unless all can use binary connections to one cluster.
func (c *Client) splitByPartition(keys []string, batchKeys int) (all, ofKey []*exchange) {
	byPartition := map[int]*exchange{}
	ofKey = make([]*exchange, len(keys))
	for i, key := range keys {
		conn, partition := c.binary.toRead(key)
		if conn == nil || partition < 0 {
			return nil, nil
		}
		x := byPartition[partition]
		if x == nil || len(x.batch.Commands) == batchKeys {
			x = &exchange{conn: conn, database: c.database}
			byPartition[partition] = x
			all = append(all, x)
		}
		ofKey[i] = x
		x.batch.Commands = append(x.batch.Commands, api.Command{Op: api.OpGet, Key: []byte(key)})
	}
	isUnfit := func(x *exchange) bool { return !fitsBinary(x.batch.Commands) || x.conn.Cluster != all[0].conn.Cluster }
	if slices.ContainsFunc(all, isUnfit) {
		return nil, nil
	}
	return all, ofKey
}
