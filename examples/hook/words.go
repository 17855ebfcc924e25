package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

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
	ck.HandlePartitionChange(w.copyPartition)
}

// copyPartition returns an error unless this node has the whole partition. The library then calls it
// again, with another source if the first one is lost.
func (w *words) copyPartition(ctx context.Context, change clusterkit.PartitionChange) error {
	if change.CopyTo.ID != w.ck.GetMyNodeID() || change.CopyFrom == nil {
		return nil // this node is not the target, or there is nothing to copy
	}
	texts, err := w.list.Call(ctx, change.CopyFrom, change.PartitionID)
	if err != nil {
		return err
	}
	for _, text := range texts {
		w.partitionIDs.Store(text, change.PartitionID)
	}
	return nil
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
