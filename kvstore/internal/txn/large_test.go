package txn

import (
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

func largeCoordinator(t *testing.T, cluster Cluster) *coordinator {
	t.Helper()
	request := new(command.Request)
	if err := request.Parse(message.Request{Large: true, Commands: []message.Args{{[]byte("DEL"), []byte("q")}}}, nil); err != nil {
		t.Fatal(err)
	}
	return &coordinator{cluster: cluster, requests: command.NewGroup(request)}
}

// A script fills a list and deletes it. The purge may begin as soon as the marker is applied.
func TestAMarkerIsStagedAfterThePagesThatItAbandons(t *testing.T) {
	head := command.UserKey([]byte("q"))
	s := writeSet{effects: []effect.Effect{{Kind: effect.Set, Key: pagekey.Marker(head, 7), Value: []byte(pagekey.Abandoned)}}}
	for number := range uint64(3) {
		page := pagekey.Page(head, collection.PageID{Generation: 7, Number: number})
		s.effects = append(s.effects, effect.Effect{Kind: effect.Set, Key: page, Value: make([]byte, limits.Large.Piece)})
	}
	var spaces []byte
	for _, step := range largeCoordinator(t, nil).stageSteps(ID{}, &s) {
		spaces = append(spaces, step.effects[0].Key[0])
	}
	if want := []byte{pagekey.PageSpace, pagekey.PageSpace, pagekey.PageSpace, pagekey.MarkerSpace}; !slices.Equal(spaces, want) {
		t.Errorf("the pieces begin in the spaces %v, want %v", spaces, want)
	}
}

// stagingCluster confirms every step, and records the most bytes of pieces that it has got at once.
type stagingCluster struct {
	Cluster
	most   int
	staged map[uint32][]int
}

func (c *stagingCluster) Do(steps ...*Step) {
	bytes := 0
	for _, s := range steps {
		bytes += s.pieceBytes
		s.confirmed = true
		c.staged[s.Partition] = append(c.staged[s.Partition], s.pieceIndex)
	}
	c.most = max(c.most, bytes)
}

func TestOnlyAFewPiecesAreUnderWayHoweverManyPartitionsGetSome(t *testing.T) {
	piece := effect.Effect{Kind: effect.Set, Key: command.UserKey([]byte("q")), Value: make([]byte, limits.Large.Piece)}
	writeSets := make([]writeSet, 8)
	for i := range writeSets {
		writeSets[i] = writeSet{partition: uint32(i), effects: []effect.Effect{piece, piece}}
	}
	cluster := &stagingCluster{staged: map[uint32][]int{}}
	if failed := largeCoordinator(t, cluster).stage(ID{}, writeSets); failed != nil {
		t.Fatal(failed.Err)
	}
	if cluster.most > windowBytes+limits.Large.Piece {
		t.Errorf("%d bytes were under way at once", cluster.most)
	}
	for i := range uint32(len(writeSets)) {
		if !slices.Equal(cluster.staged[i], []int{0, 1}) {
			t.Errorf("partition %d has got the pieces %v", i, cluster.staged[i])
		}
	}
}
