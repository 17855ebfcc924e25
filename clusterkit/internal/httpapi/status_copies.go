package httpapi

import (
	"cmp"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// CopyStats is how far the hooks of this node are with a copy on it.
type CopyStats struct {
	Partition string `json:"partition"`
	Phase     string `json:"phase"`
	// Since is when the phase began.
	Since time.Time `json:"since"`
	// Attempt counts the calls so far.
	Attempt int `json:"attempt"`
	// Error is why the last call failed.
	Error string `json:"error,omitempty"`
	// Waiting is as in clusterkit.ClusterKit.Moves.
	Waiting string           `json:"waiting,omitempty"`
	Report  migration.Report `json:"report,omitzero"`
}

// Complete adds to the move of this copy what only its node knows.
func (c CopyStats) Complete(move *topology.Move) {
	move.From = cmp.Or(c.Report.Source, move.From)
	// A hook that still runs matters more than a source that is missing in the map.
	if c.Waiting != "" && (move.Waiting == "" || c.Report.Phase == string(migration.InHook)) {
		move.Waiting = c.Waiting
	}
}
