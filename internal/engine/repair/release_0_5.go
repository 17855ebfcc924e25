package repair

import (
	"context"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

// askOldNode replaces the health request for releases up to 0.5.0. They report only corruption that
// they have already found, and repair nothing in place.
func (m *Manager) askOldNode(ctx context.Context, id uint32, member clusterkit.Member) (response healthResponse, err error) {
	corrupt, err := m.opts.IsCorruptOnOldNode(ctx, id, member)
	if corrupt {
		response.Health = Discarded
	}
	if p := &m.opts.Map().Partitions[id]; p.Primary == member.Node {
		response.Serving = p.Epoch
	}
	return response, err
}
