package workload

import (
	"context"
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

const slotCount = 16384

// layout is how a queue keeps its jobs.
type layout int

const (
	// lists has several lists. A producer chooses one.
	lists layout = iota
	// sortedSets is like lists. The score of a job is its number.
	sortedSets
	// twoStages has two lists. Jobs move from the first to the second, and are taken from there.
	twoStages
	// indexed has each job in a list, a hash and a sorted set.
	indexed
)

// way is one way in which a consumer takes jobs.
type way func(c *jobClient, ctx context.Context, q *queue)

// queue is a few keys with their own jobs. So a call with an unknown outcome excuses no job of
// another queue.
type queue struct {
	layout layout
	keys   []string
	// batch is the most jobs of one push.
	batch     int
	consumers int
	ways      []way
	ledger    *jobLedger
}

// newQueues returns the queues of a run. The first three are usually empty, so that their
// consumers wait. The others grow until they have pages, and are then deleted whole.
func newQueues(prefix string) []*queue {
	queues := []*queue{
		{
			layout: lists, keys: spreadKeys(prefix+"lists", 3), batch: 2, consumers: 2,
			ways: []way{(*jobClient).awaitAny, (*jobClient).awaitAny, (*jobClient).awaitAny, (*jobClient).popOne},
		},
		{
			layout: twoStages, keys: spreadKeys(prefix+"stages", 2), batch: 1, consumers: 2,
			ways: []way{(*jobClient).awaitMove, (*jobClient).awaitMove, (*jobClient).popMoved},
		},
		{
			layout: sortedSets, keys: spreadKeys(prefix+"sorted", 2), batch: 1, consumers: 1,
			ways: []way{(*jobClient).awaitLowest},
		},
		{
			layout: lists, keys: spreadKeys(prefix+"backlog", 1), batch: 80, consumers: 1,
			ways: []way{(*jobClient).awaitAny, (*jobClient).popSeveral, (*jobClient).deleteIfLong},
		},
		{
			layout: indexed, keys: spreadKeys(prefix+"indexed", 3), batch: 50, consumers: 1,
			ways: []way{(*jobClient).popIndexed, (*jobClient).popIndexed, (*jobClient).deleteIfLong},
		},
	}
	for _, q := range queues {
		q.ledger = newLedger(q.keys[0])
	}
	return queues
}

// spreadKeys returns count keys, each in its own share of the hash slots. So they are in
// different partitions, if there are enough.
func spreadKeys(name string, count int) []string {
	var keys []string
	for i := 0; len(keys) < count; i++ {
		key := fmt.Sprint(name, "/", i)
		if topology.Slot(key)*count/slotCount == len(keys) {
			keys = append(keys, key)
		}
	}
	return keys
}

// entrances returns the keys to which producers push.
func (q *queue) entrances() []string {
	if q.layout == twoStages || q.layout == indexed {
		return q.keys[:1]
	}
	return q.keys
}
