package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// copyStates are the names of the states in the API.
var copyStates = [...]api.CopyState{
	engine.CopyOK: api.CopyOK, engine.CopyDiffers: api.CopyDiffers,
	engine.CopyDamaged: api.CopyDamaged, engine.CopyNotReachable: api.CopyNotReachable,
}

// Verify compares the in-sync copies of a partition, see [engine.Node.Verify].
// Other nodes than the primary forward the request, or refuse it if noForward is
// set. Errors are those of package api.
func (rt *Router) Verify(ctx context.Context, id string, noForward bool) (api.Verification, error) {
	m := rt.node.cluster.Map()
	if m == nil {
		return api.Verification{}, ErrNoMap(rt.node.cluster)
	}
	i := slices.IndexFunc(m.Partitions, func(p clusterkit.Partition) bool { return p.ID == id })
	if i < 0 {
		return api.Verification{}, api.Errorf(api.CodeNotFound, "there is no partition %q: use partition-0 to partition-%d", id, len(m.Partitions)-1)
	}
	primary := m.Node(m.Partitions[i].Primary)
	switch {
	case primary == nil:
		return api.Verification{}, api.Errorf(api.CodeUnavailable, "%s has no primary", id)
	case primary.ID == rt.node.id:
		return rt.verifyHere(ctx, id, uint32(i))
	case noForward:
		return api.Verification{}, api.ErrNotPrimary.With("primary", primary.ID).With("address", primary.IP)
	default:
		return rt.forward.verify(ctx, primary.IP, id)
	}
}

func (rt *Router) verifyHere(ctx context.Context, id string, part uint32) (api.Verification, error) {
	select {
	case rt.verifying <- struct{}{}:
		defer func() { <-rt.verifying }()
	case <-ctx.Done():
		return api.Verification{}, api.Errorf(api.CodeUnavailable, "%s: this node verifies other partitions: %v", id, ctx.Err())
	}
	found, err := rt.node.Verify(ctx, part)
	if errors.Is(err, engine.ErrNotServing) {
		return api.Verification{}, api.Errorf(api.CodeUnavailable, "%s: its primary accepts no requests now", id)
	}
	if err != nil {
		return api.Verification{}, api.Errorf(api.CodeUnavailable, "%s: %v", id, err)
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

// maxVerification limits the size of another node's answer.
const maxVerification = 1 << 20

// verify sends the request to the primary. It has no timeout of its own, because
// reading all data may take minutes.
func (f *forwarder) verify(ctx context.Context, addr, id string) (v api.Verification, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+api.PathPartitions+id+api.Verify, http.NoBody)
	if err != nil {
		return v, api.Errorf(api.CodeUnavailable, "%s: %v", id, err)
	}
	req.Header.Set(api.HeaderAPIVersion, api.Version)
	req.Header.Set(api.HeaderNoForward, "1")
	resp, body, err := f.client.Do(req, maxVerification)
	if err != nil {
		return v, api.Errorf(api.CodeUnavailable, "%s: its primary does not answer: %v", id, err)
	}
	if resp.StatusCode == http.StatusOK {
		err = json.Unmarshal(body, &v)
	} else {
		var refused api.ErrorBody
		if err = json.Unmarshal(body, &refused); err == nil && refused.Error != nil {
			return v, refused.Error
		}
	}
	if err != nil {
		return v, api.Errorf(api.CodeUnavailable, "%s: its primary at %s answered %s: %v", id, addr, resp.Status, err)
	}
	return v, nil
}
