package virtual

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// compoundFaults returns the faults that hit several nodes. One of them begins each episode of a
// compound campaign, so it finds a healthy cluster.
func compoundFaults() []fault {
	return []fault{
		{weight: 5, begin: hitReplicas, alone: true},
		{weight: 3, begin: pauseAcrossEpochs},
		{weight: 4, begin: stopCluster, alone: true},
		{weight: 5, begin: corruptKeys, movesData: true},
		{weight: 2, begin: rollBackDisk, movesData: true},
	}
}

// replicasOf returns the nodes with an in-sync replica of a partition, in random order.
func (e *episode) replicasOf(partition int) []string {
	return e.shuffled(clustertest.Nodes(e.cluster.Map().Partitions[partition].InSync))
}

func (e *episode) shuffled(ids []string) []string {
	ids = slices.Sorted(slices.Values(ids))
	e.rng.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return ids
}

// hitReplicas begins a basic fault on each of two or three replicas of a partition, without a gap.
func hitReplicas(e *episode) {
	replicas := e.replicasOf(e.rng.IntN(e.shape.partitions))
	for _, id := range replicas[:oneOf(e.rng, 2, len(replicas))] {
		e.target = id
		e.inject(e.chooseFault(faults(), false))
	}
}

// pauseAcrossEpochs pauses a primary, and restarts each of its successors. Its delayed messages
// then arrive several epochs late.
func pauseAcrossEpochs(e *episode) {
	partition := e.rng.IntN(e.shape.partitions)
	current := e.cluster.Map().Partitions[partition]
	e.target = current.Primary
	e.strikeUntilEnd("pause", e.take())
	for range oneOf(e.rng, 2, 3) {
		epoch := current.Epoch
		hasSuccessor := func() bool {
			current = e.cluster.Map().Partitions[partition]
			return current.Epoch > epoch && slices.Contains(e.free(), current.Primary)
		}
		if await.Poll(servedWithin, await.Check(hasSuccessor)) != nil {
			return
		}
		id := current.Primary
		e.story.tell("%s leads %s in epoch %d", id, current.ID, current.Epoch)
		<-time.After(between(e.rng, 0, 300*time.Millisecond))
		e.bounce("kill", id)
	}
}
