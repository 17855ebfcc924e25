package clusterkit

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/offline"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
)

// Check is like [Options.Validate], and also compares the options with the data directory. It
// writes and locks nothing, so the node may be running. It does not read the Raft log or ask
// other nodes. The errors match [ErrOptions], [ErrDataDir] or [ErrNoCluster].
func (o Options) Check() error {
	s, err := o.resolve()
	if err != nil {
		return err
	}
	id, err := datadir.Inspect(s.DataDir, s.NodeID)
	if err != nil {
		return err
	}
	if _, err := hooks.OpenCursor(s.DataDir, id.Store, s.Logger); err != nil {
		return err
	}
	return s.checkPurpose(id)
}

// checkPurpose checks that the node has a cluster to return to, to create or to join,
// and that the options match it.
func (s *settings) checkPurpose(id datadir.Identity) error {
	if err := offline.CheckFinished(s.DataDir, id); err != nil {
		return err
	}
	if id.ClusterUUID == "" && !s.Bootstrap && len(s.joinAddrs) == 0 {
		return errNoCluster(s.DataDir)
	}
	if id.Config != nil {
		if reason := state.ConfigContradiction(s.wanted, *id.Config); reason != "" {
			return fmt.Errorf("%w %s", ErrOptions, reason)
		}
	}
	return nil
}
