package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

type words struct {
	ck *clusterkit.ClusterKit
	// partitionIDs has the partition of each word on this node.
	partitionIDs sync.Map
	// The nodes call these on each other.
	add  *clusterkit.Endpoint[word, struct{}]
	list *clusterkit.Endpoint[string, []string]
}

type word struct{ Text, PartitionID string }

// serveWords adds an empty set to a node that is not started yet.
func serveWords(ck *clusterkit.ClusterKit) {
	w := &words{ck: ck}
	w.add = clusterkit.NewEndpoint(ck, "add", func(_ context.Context, added word) (struct{}, error) {
		w.partitionIDs.Store(added.Text, added.PartitionID)
		return struct{}{}, nil
	})
	w.list = clusterkit.NewEndpoint(ck, "list", w.listPartition)
	ck.HandleFunc("/words/{word}", w.serve)
	ck.OnPartitionChange(func(partitionID string, copyFrom, copyTo *clusterkit.Node) {
		if copyTo.ID == ck.GetMyNodeID() && copyFrom != nil {
			go w.copyPartitionData(partitionID, copyFrom) // the copy is complete when this ends
		}
	})
}

// copyPartitionData retries only while its source has a complete copy. If it gives up for that
// reason, the hook is called again with another source.
func (w *words) copyPartitionData(partitionID string, from *clusterkit.Node) {
	for w.ck.Err() == nil && !w.hasLost(partitionID, from) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		texts, err := w.list.Call(ctx, from, partitionID)
		cancel()
		if err == nil {
			for _, text := range texts {
				w.partitionIDs.Store(text, partitionID)
			}
			return
		}
		<-time.After(200 * time.Millisecond)
	}
}

// hasLost is true only if it is certain that the node has no complete copy any more.
func (w *words) hasLost(partitionID string, node *clusterkit.Node) bool {
	partition, err := w.ck.GetPartitionByID(partitionID)
	return err == nil && !w.ck.IsComplete(partition, node.ID)
}

// listPartition answers only from a complete copy. This program deletes nothing, so one check is enough.
func (w *words) listPartition(_ context.Context, partitionID string) (texts []string, err error) {
	partition, err := w.ck.GetPartitionByID(partitionID)
	if err != nil || !w.ck.IsComplete(partition, w.ck.GetMyNodeID()) {
		return nil, errors.New("this node has no complete copy of " + partitionID)
	}
	for text, id := range w.partitionIDs.Range {
		if id == partitionID {
			texts = append(texts, text.(string))
		}
	}
	return texts, nil
}

// serve adds the word for PUT, and otherwise says whether the set has it.
func (w *words) serve(response http.ResponseWriter, r *http.Request) {
	text := r.PathValue("word")
	_, found := w.partitionIDs.Load(text)
	partition, err := w.ck.GetPartition(text)
	switch {
	case err != nil:
	case !w.ck.IsPrimary(partition):
		w.ck.Forward(response, r, partition)
	case r.Method == http.MethodPut:
		err = w.ck.Replicate(r.Context(), partition, func(ctx context.Context, node *clusterkit.Node, _ clusterkit.Version) error {
			_, err := w.add.Call(ctx, node, word{text, partition.ID})
			return err
		})
	default:
		fmt.Fprintln(response, found)
	}
	if err != nil {
		http.Error(response, err.Error(), http.StatusServiceUnavailable)
	}
}
