package status

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// copyStates are the names of the states in the API.
var copyStates = [...]api.CopyState{
	engine.CopyOK: api.CopyOK, engine.CopyDiffers: api.CopyDiffers,
	engine.CopyDamaged: api.CopyDamaged, engine.CopyNotReachable: api.CopyNotReachable,
}

// Verify compares the in-sync copies of a partition, see [engine.Node.Verify], and checks its collections.
// Other nodes than the primary forward the request, or refuse it if noForward is
// set. Errors are those of package api.
func (s *Service) Verify(ctx context.Context, id string, noForward bool) (api.Verification, error) {
	partition, primary, err := s.primaryOf(id, noForward)
	if err != nil {
		return api.Verification{}, err
	}
	if primary.ID == s.core.ID {
		return s.verifyHere(ctx, id, partition)
	}
	v, err := verifyEndpoint.Call(ctx, s.core.Engine.Peers(), primary.IP, id)
	return v, forwardingError(id, err)
}

// primaryOf returns the number and the primary of a partition. With noForward, that must be this node.
func (s *Service) primaryOf(id string, noForward bool) (uint32, *clusterkit.Node, error) {
	m := s.core.Cluster.Map()
	if m == nil {
		return 0, nil, route.ErrNoMap(s.core.Cluster)
	}
	i := slices.IndexFunc(m.Partitions, func(p clusterkit.Partition) bool { return p.ID == id })
	if i < 0 {
		return 0, nil, api.Errorf(api.CodeNotFound, "there is no partition %q: use partition-0 to partition-%d", id, len(m.Partitions)-1)
	}
	primary := m.Node(m.Partitions[i].Primary)
	switch {
	case primary == nil:
		return 0, nil, api.Errorf(api.CodeUnavailable, "%s has no primary", id)
	case primary.ID != s.core.ID && noForward:
		return 0, nil, route.ErrNotPrimary(primary)
	default:
		return uint32(i), primary, nil
	}
}

func (s *Service) verifyHere(ctx context.Context, id string, part uint32) (api.Verification, error) {
	select {
	case s.verifying <- struct{}{}:
		defer func() { <-s.verifying }()
	case <-ctx.Done():
		return api.Verification{}, api.Errorf(api.CodeUnavailable, "%s: this node is busy verifying other partitions: %v", id, ctx.Err())
	}
	v, err := s.verifyCopies(ctx, id, part)
	isIntactPrimary := func(c api.VerifiedCopy) bool { return c.Primary && c.State == api.CopyOK }
	if err == nil && slices.ContainsFunc(v.Copies, isIntactPrimary) {
		err = s.verifyCollections(ctx, part, &v)
	}
	if errors.Is(err, engine.ErrNotServing) {
		return api.Verification{}, api.Errorf(api.CodeUnavailable, "%s: its primary is not accepting requests", id)
	}
	if err != nil {
		return api.Verification{}, api.Errorf(api.CodeUnavailable, "%s: %v", id, err)
	}
	return v, nil
}

func (s *Service) verifyCopies(ctx context.Context, id string, part uint32) (api.Verification, error) {
	found, err := s.core.Engine.Verify(ctx, part)
	if err != nil {
		return api.Verification{}, err
	}
	v := api.Verification{Partition: id, Position: command.Version(found.Position), OK: found.OK}
	for _, c := range found.Copies {
		copied := api.VerifiedCopy{
			Node: c.Node, Primary: c.Primary, State: copyStates[c.State], Items: c.Sum.Count, Bytes: c.Bytes, Remade: c.Replaced, Detail: c.Detail,
		}
		if c.State != engine.CopyNotReachable {
			copied.Digest = fmt.Sprintf("%016x", c.Sum.Digest)
		}
		v.Copies = append(v.Copies, copied)
	}
	return v, nil
}

// verifyEndpoint has no timeout of its own, because reading all data may take minutes.
var verifyEndpoint = newVerifyEndpoint()

func newVerifyEndpoint() *peer.Endpoint[string, api.Verification] {
	e := route.Forwarding(peer.Endpoint[string, api.Verification]{
		Method:         http.MethodPost,
		Path:           kvwire.PathPartitions + "{id}" + api.Verify,
		URL:            func(id string) string { return kvwire.PathPartitions + id + api.Verify },
		Answer:         peer.JSON[api.Verification](),
		MaxAnswerBytes: 1 << 20,
		Lane:           peer.Long,
	})
	e.DecodeError = errorOfPrimary
	return e
}

// errorOfPrimary returns the error of package api that a refusal has, or else the refusal.
func errorOfPrimary(r *peer.Refusal) error {
	var body api.ErrorBody
	if json.Unmarshal(r.Body, &body) != nil || body.Error == nil {
		return r
	}
	return body.Error
}

// forwardingError converts the error of a request to the primary, and passes on the primary's own unchanged.
func forwardingError(id string, err error) error {
	if err == nil {
		return nil
	}
	if refused, ok := errors.AsType[*api.Error](err); ok {
		return refused
	}
	return api.Errorf(api.CodeUnavailable, "%s: its primary is not responding: %v", id, err)
}
