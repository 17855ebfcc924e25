package command

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command/datatype"
)

// typeRows are the commands of package datatype. They begin with [protocol.Collections].
var typeRows = []Spec{}

// on makes a function of package datatype fit the last column.
func on(run func(datatype.Tx, args) (reply, error)) func(*Tx, args) (reply, error) {
	return func(tx *Tx, a args) (reply, error) { return run(tx, a) }
}

// ErrBeforeCollections is returned for a request that [Plan.NeedsCollections] in an older cluster.
var ErrBeforeCollections = api.Errorf(api.CodeConflict,
	"commands: the cluster has this command only when it uses protocol version %d: upgrade all nodes first", protocol.Collections)

// typeNames has the names of typeRows.
var typeNames = map[string]bool{}

func init() {
	for i := range typeRows {
		typeNames[typeRows[i].Name] = true
	}
}

func (s *Spec) needsCollections() bool { return typeNames[s.Name] }

// NeedsCollections reports whether only a cluster with [protocol.Collections] can execute the request.
func (p *Plan) NeedsCollections() bool {
	isNew := func(a args) bool { return Lookup(a[0]).needsCollections() }
	return p.ID != nil && !p.Operations || slices.ContainsFunc(p.Commands, isNew)
}
