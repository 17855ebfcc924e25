// Package lostwrites lets operators list, export and dismiss the replicas that the engine has put into
// its quarantine, because the cluster has continued without some of their writes.
package lostwrites

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine/quarantine"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
)

// nodeSeparator joins the ID of a replica on its node with the ID of that node.
const nodeSeparator = "@"

// Service serves the quarantine of its own node, and forwards requests for those of the others.
type Service struct {
	feature.Base
	core *core.Core
}

// New returns the service of a node.
func New(c *core.Core) *Service { return &Service{core: c} }

// list returns the quarantined replicas of all nodes.
func (s *Service) list(ctx context.Context) (api.Quarantine, error) {
	m, err := s.core.Map()
	if err != nil {
		return api.Quarantine{}, err
	}
	results := peer.AskAll(ctx, m.Nodes, func(ctx context.Context, n *clusterkit.Node) ([]api.QuarantinedReplica, error) {
		if n.ID == s.core.ID {
			return s.listLocal(ctx, peer.None{})
		}
		return listEndpoint.Call(ctx, s.core.Engine.Peers(), n.IP, peer.None{})
	})
	all := api.Quarantine{Replicas: []api.QuarantinedReplica{}}
	for _, result := range results {
		if result.Err != nil {
			all.Unreachable = append(all.Unreachable, result.Node.ID)
		}
		all.Replicas = append(all.Replicas, result.Answer...)
	}
	slices.SortStableFunc(all.Replicas, func(a, b api.QuarantinedReplica) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Last.Epoch, b.Last.Epoch), cmp.Compare(a.Last.LSN, b.Last.LSN))
	})
	return all, nil
}

func (s *Service) listLocal(context.Context, peer.None) (replicas []api.QuarantinedReplica, _ error) {
	for _, r := range s.core.Engine.Quarantine().List() {
		replicas = append(replicas, api.QuarantinedReplica{
			ID:        r.ID + nodeSeparator + s.core.ID,
			Node:      s.core.ID,
			Partition: int(r.Partition),
			Loss:      kvwire.Loss(r.Loss),
			Time:      r.Time,
			After:     api.LogPosition(r.After),
			Last:      api.LogPosition(r.Last),
			Bytes:     r.Bytes,
			Problem:   r.Problem,
		})
	}
	return replicas, nil
}

// locate returns the node of a replica, and the ID that the replica has there.
func (s *Service) locate(id string) (node *clusterkit.Node, localID string, err error) {
	m, err := s.core.Map()
	if err != nil {
		return nil, "", err
	}
	localID, nodeID, _ := strings.Cut(id, nodeSeparator)
	node = m.Node(nodeID)
	if node == nil {
		return nil, "", errNotFound(id)
	}
	return node, localID, nil
}

func errNotFound(id string) error {
	return api.Errorf(api.CodeNotFound, "there is no quarantined replica %.100q: use an ID from %s", id, kvwire.PathQuarantine)
}

// page reads a page of a replica on any node.
func (s *Service) page(ctx context.Context, request pageRequest) (api.QuarantinePage, error) {
	node, localID, err := s.locate(request.ID)
	if err != nil {
		return api.QuarantinePage{}, err
	}
	request.ID = localID
	if node.ID == s.core.ID {
		return s.pageLocal(ctx, request)
	}
	page, err := pageEndpoint.Call(ctx, s.core.Engine.Peers(), node.IP, request)
	return page, remoteError(node, err)
}

// dismiss deletes a replica on any node.
func (s *Service) dismiss(ctx context.Context, id string) error {
	node, localID, err := s.locate(id)
	if err != nil {
		return err
	}
	if node.ID == s.core.ID {
		_, err = s.dismissLocal(ctx, localID)
		return err
	}
	_, err = dismissEndpoint.Call(ctx, s.core.Engine.Peers(), node.IP, localID)
	return remoteError(node, err)
}

func (s *Service) dismissLocal(_ context.Context, id string) (peer.None, error) {
	err := s.core.Engine.Quarantine().Dismiss(id)
	if err != nil && !errors.Is(err, quarantine.ErrNotFound) {
		return peer.None{}, api.Errorf(api.CodeUnavailable, "%s cannot delete the replica: %v", s.core.ID, err)
	}
	return peer.None{}, nil
}
