package watch

import (
	"context"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// maxWatched limits the partitions of a watch, and so the size of its cursors.
const maxWatched = 2048

// start sets the positions at which the watch begins.
func (w *watch) start(ctx context.Context, cursor string) error {
	tagged, err := w.core.Router.PartitionOfPrefix(w.prefix)
	if err != nil {
		return err
	}
	m := w.core.Cluster.Map()
	w.scope = cursorScope(m.ClusterUUID, w.database, w.prefix)
	if cursor != "" {
		return w.resume(cursor, len(m.Partitions))
	}

	switch {
	case tagged >= 0:
		w.positions = []progress{{Partition: tagged}}
	case len(m.Partitions) > maxWatched:
		return api.Errorf(api.CodeBadRequest,
			"prefix: the cluster has more than %d partitions, so use a prefix with a complete {tag}", maxWatched)
	default:
		for id := range m.Partitions {
			w.positions = append(w.positions, progress{Partition: id})
		}
	}

	retries := w.core.Engine.Retries(ctx)
	for retries.Next() {
		err := w.locate(ctx)
		if !retries.Again(err) {
			return err
		}
	}
	return api.Errorf(api.CodeUnavailable, "some partitions have no primary that serves: retry")
}

// resume takes the positions from a cursor.
func (w *watch) resume(cursor string, partitions int) error {
	number, positions, err := decodeCursor(cursor, w.scope)
	if err != nil {
		return err
	}
	if positions[len(positions)-1].Partition >= partitions {
		return errCursor
	}
	w.number = number
	w.positions = positions
	return nil
}

// locate asks for the current positions of the partitions that have none yet.
func (w *watch) locate(ctx context.Context) error {
	var unknown []int
	for i, p := range w.positions {
		if isUnknown(p.At) {
			unknown = append(unknown, i)
		}
	}
	for primary, indexes := range w.byPrimary(unknown) {
		answers, err := w.fetchAlone(ctx, primary, w.questionAbout(indexes))
		if err != nil {
			return &peer.NotExecuted{Cause: err}
		}
		if len(answers) < len(indexes) {
			return engine.ErrNotServing
		}
		for k, a := range answers {
			w.positions[indexes[k]].At = a.To
		}
	}
	return nil
}
