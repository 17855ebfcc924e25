package node

import (
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// admit returns an error if the batch writes and the partition accepts no such write now.
func (r *replica) admit(b api.Batch) error {
	need, writes := roomFor(b)
	if !writes {
		return nil
	}
	if err := r.node.CheckRoom(r.ID(), need); err != nil {
		return api.Errorf(api.CodeUnavailable, "%v", err)
	}
	if r.node.applier.overloaded() {
		return engine.ErrNotServing
	}
	return nil
}

// roomFor returns whether a batch writes, and what disk space it needs for that.
func roomFor(b api.Batch) (need engine.Room, writes bool) {
	need = engine.ForDeletions
	for i := range b.Commands {
		c := &b.Commands[i]
		writes = writes || c.Op != api.OpGet
		switch c.Op {
		case api.OpGet, api.OpCheck, api.OpDelete:
			if b.ID != nil && (c.Op == api.OpGet || c.Report) {
				need = engine.ForRewrites // the remembered answer contains the value
			}
		case api.OpExpire:
			need = engine.ForRewrites
		default:
			return engine.ForData, true
		}
	}
	return need, writes
}
