package watch

import (
	"context"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// start sets the positions at which the watch begins.
func (w *watch) start(ctx context.Context, cursor string) error {
	tagged, err := w.core.Router.PartitionOfPrefix(w.prefix)
	if err != nil {
		return err
	}
	m := w.core.Cluster.Map()
	w.scope = append([]byte(m.ClusterUUID), w.prefix...)
	if w.database != 0 {
		w.scope = append([]byte{byte(w.database)}, w.scope...)
	}
	if cursor != "" {
		if w.number, w.read, err = decodeWatch(cursor, w.scope); err != nil || w.read[len(w.read)-1].Partition >= len(m.Partitions) {
			return errCursor
		}
		return nil
	}
	if tagged >= 0 {
		w.read = []progress{{Partition: tagged}}
	} else if len(m.Partitions) > maxWatched {
		return api.Errorf(api.CodeBadRequest, "prefix: the cluster has more than %d partitions, so use a prefix with a complete {tag}", maxWatched)
	} else {
		for i := range m.Partitions {
			w.read = append(w.read, progress{Partition: i})
		}
	}
	for retries := w.core.Engine.Retries(ctx); retries.Next(); {
		err := w.locate(ctx)
		if !retries.Again(err) {
			return err
		}
	}
	return api.Errorf(api.CodeUnavailable, "some partitions have no primary that serves: retry")
}

// locate asks for the current positions of the partitions that have none yet.
func (w *watch) locate(ctx context.Context) error {
	var unknown []int
	for i := range w.read {
		if w.read[i].At == (partition.Position{}) {
			unknown = append(unknown, i)
		}
	}
	for primary, of := range w.primaries(unknown) {
		answers, err := w.readOwn(ctx, primary, of)
		if err != nil {
			return &peer.NotExecuted{Cause: err}
		}
		if len(answers) < len(of) {
			return engine.ErrNotServing
		}
		for k, a := range answers {
			w.read[of[k]].At = a.To
		}
	}
	return nil
}
